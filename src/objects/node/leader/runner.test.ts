// The runner on a real replica, with a race that the searches seldom bring about.
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkReplica, startReplica } from "../../../library/create-replica.js";
import { driver } from "../../../sqlite/machines-for-tests.js";
import type { Operation } from "../../machine/operations.js";
import { objectMachine } from "../../object-machine.js";
import { cart, clusterOf } from "../../objects-for-tests.js";
import { Group } from "../group.js";

test("objects batch skipped: a task is done only when a batch with it has been applied", async (t) => {
  const { members, folder } = await clusterOf(t);
  const machine = objectMachine({ objects: { cart }, driver });
  const { replica } = startReplica(checkReplica({}, { id: 1, members, dataDir: folder, machine }));
  t.after(() => replica.close());
  await replica.ready();
  await replica.propose({ define: [0, machine.objects.ownEntries] });
  const { log, runner } = new Group(replica, machine.objects);
  const task = { kind: "dropNote", id: "any" } as const;
  await runner.perform(task);

  const propose = log.propose.bind(log);
  const applied: unknown[] = [];
  t.mock.method(log, "propose", async (operation: Operation) => {
    assert.ok(operation.kind === "batch");
    if (applied.length === 0)
      await propose({ kind: "batch", batch: { ...operation.batch, id: "another leader's" } });
    applied.push(await propose(operation));
    return applied.at(-1);
  });
  await runner.perform(task);
  assert.deepEqual(applied, [false, true]);
});
