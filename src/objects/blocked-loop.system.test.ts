// Real replicas and nodes report a blocked event loop. `library/api/blocked-loop.test.ts` tests when they do not.
import assert from "node:assert/strict";
import { test } from "node:test";
import { scratchFolder } from "../../test/support/scratch-folder.js";
import { until } from "../../test/support/until.js";
import { createReplica } from "../library/create-replica.js";
import { jsonMachine } from "../library/machine/json-machine.js";
import type { ReplicaEvents } from "../library/replica/status.js";
import { cart, clusterOf } from "./objects-for-tests.js";

const IDS = [1, 2];
const electionMs = 500;

test("a replica, a node, and a node with shards each report a blocked event loop once", async (t) => {
  const reports: string[] = [];
  const noting =
    (who: string) =>
    ({ code }: ReplicaEvents["fault"]) =>
      code === "EVENT_LOOP_BLOCKED" && reports.push(who);
  for (const shards of [1, 3]) {
    const { start } = await clusterOf(t, IDS);
    const nodes = IDS.map((id) => start({ cart }, { id, shards, electionMs }));
    await nodes[0]!.on("fault", noting(`shards: ${shards}`)).ready();
  }
  const { members } = await clusterOf(t, IDS);
  const machine = () => jsonMachine({ initial: {}, apply: () => null, query: () => null });
  const replicas = IDS.map((id) =>
    createReplica({ id, members, machine, electionMs, dataDir: scratchFolder() }).on("fault", () => {}),
  );
  for (const replica of replicas) t.after(() => replica.close());
  await replicas[0]!.on("fault", noting("replica")).ready();

  await until(() => {
    if (new Set(reports).size === 3) return true;
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1.2 * electionMs);
    return false;
  });
  assert.deepEqual(reports.sort(), ["replica", "shards: 1", "shards: 3"]);
});
