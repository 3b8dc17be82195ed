// Three real processes are upgraded from a release that is too old for a rolling upgrade.

import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { test } from "node:test";
import { PROTOCOL_VERSION } from "../../../src/base/protocol-versions.js";
import { PROGRAM } from "../../support/checkout.js";
import { startSynod } from "../../support/process.js";
import { RealCluster } from "../../support/real-cluster.js";
import { until } from "../../support/until.js";
import { releaseAt, released, versionOf } from "./server-releases.js";

const WAIT = { timeoutMs: 300_000, everyMs: 250 };

test("a cluster of 0.4.0 is not rolled, but started whole, and then waits until a lost member is removed", async (t) => {
  const old = released("0.4.0");
  const present = { command: releaseAt(PROGRAM, PROTOCOL_VERSION).command };
  const env = { SYNOD_PEER_SECRET: "a secret that only the members know" };
  const cluster = await RealCluster.start(3, { command: old.command, discovers: true, env });
  t.after(() => cluster.close());
  const synod = (...args: string[]) => startSynod([...args, "--endpoints", cluster.endpoint(0)]).succeeded();
  const logs = (i: number, pattern: RegExp) =>
    until(
      () => pattern.test(cluster.members[i]!.output),
      () => cluster.outputs,
      WAIT,
    );
  await until(() => [0, 1, 2].every((i) => versionOf(cluster, i) === old.version));
  await synod("put", "color", "blue");

  await cluster.signal(0, "SIGTERM");
  cluster.launch(0, present);
  await logs(0, /it runs Synod 0\.4\.0, .* first upgrade all members to Synod 0\.9\.0, or stop all/);
  await cluster.restart(0, { command: old.command });
  await synod("put", "shape", "round");

  const members = await synod("member", "list");
  await cluster.signal(2, "SIGKILL");
  rmSync(cluster.dataDir(2), { recursive: true });
  cluster.launch(2, present);
  await logs(2, /cannot join the member at \S+ it runs Synod 0\.4\.0/);
  assert.equal(await synod("member", "list"), members);

  for (const i of [2, 1, 0]) await cluster.signal(i, "SIGKILL");
  for (const i of [0, 1]) cluster.launch(i, present);
  await cluster.leader();
  await logs(1, /takes no commands until its upgrade is complete, and waits for member replica-3 /);
  assert.match(await synod("get", "shape"), /round/);
  assert.equal(versionOf(cluster, 0), old.version);
  for (const route of ["health", "readyz"]) {
    const answer = await fetch(`http://${cluster.endpoint(0)}/${route}`);
    assert.equal(answer.status, 503);
    assert.match(await answer.text(), /takes no commands until its upgrade is complete/);
  }
  await synod("member", "remove", "replica-3");
  await synod("put", "shape", "square");
  assert.match(await synod("get", "color"), /blue/);
});
