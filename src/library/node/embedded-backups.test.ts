// Which replicas take scheduled backups.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { WitnessMachine } from "../replica/state/witness-machine.js";
import { embeddedBackups } from "./embedded-backups.js";

test("a new witness takes none, even before its own roster lists it", async () => {
  const replica = {
    isOpen: true,
    hasMachine: true,
    machine: new WitnessMachine(),
    options: { id: 4 },
    members: () => [{ id: 1 }, { id: 2 }, { id: 3, isWitness: true }],
    firstDiskIds: ["a", "b", "c"],
    status: () => ({ id: 4, appliedUpTo: 7 }),
    waiters: { until: async () => {} },
    crashed: new Promise(() => {}),
  };
  const plan = { directory: "backups", intervalMs: 1000, keep: 1, logEveryMs: 1000 };
  const backups = embeddedBackups(replica as never, plan, () => assert.fail("it has begun"), undefined);
  await nextTurn();
  assert.equal(backups.intervalMs(), undefined);
});
