// A witness has no client port, but the other members list its alarms.
import assert from "node:assert/strict";
import { test } from "node:test";
import { pino } from "pino";
import { RealCluster } from "../../../../test/support/real-cluster.js";
import { until } from "../../../../test/support/until.js";
import { Replica } from "../../../library/replica/replica.js";
import { planServe } from "./serve-plan.js";
import { gatherSettings } from "./settings-sources.js";
import { startMember } from "./start-member.js";

test("`alarm list` has the alarm of a witness whose disk is full", async (t) => {
  const cluster = await RealCluster.create(3, { flags: ["--witness", "replica-3"] });
  t.after(() => cluster.close());
  for (const i of [0, 1]) cluster.launch(i);
  // The witness runs in this process, so that its status can be changed.
  const flags = {
    name: "replica-3",
    witness: "replica-3",
    "data-dir": cluster.dataDir(2),
    "initial-cluster": cluster.initialCluster(),
  };
  const plan = planServe(gatherSettings(new Map(Object.entries(flags)), {}).now);
  const witness = (await startMember(plan, pino({ enabled: false }), new Promise(() => {})))!;
  try {
    await cluster.ready();
    const { status } = Replica.prototype;
    t.mock.method(Replica.prototype, "status", function (this: typeof Replica.prototype) {
      return { ...status.call(this), isOutOfSpace: true };
    });
    const alarms = await until(async () => {
      const answer = await fetch(`http://${cluster.endpoint(0)}/v3/maintenance/alarm`, { method: "POST" });
      return ((await answer.json()) as { alarms?: { alarm: string }[] }).alarms;
    });
    assert.deepEqual(
      alarms.map(({ alarm }) => alarm),
      ["NOSPACE"],
    );
  } finally {
    await witness.close();
  }
});
