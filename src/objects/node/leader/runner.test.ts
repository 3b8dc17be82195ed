// The runner on a real replica, with races that the searches seldom bring about.
import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../../../../test/support/until.js";
import { checkReplica } from "../../../library/check-replica.js";
import { startReplica } from "../../../library/create-replica.js";
import { OutcomeUnknown } from "../../../library/for-products/errors.js";
import { driver } from "../../../sqlite/machines-for-tests.js";
import type { Operation } from "../../machine/operations.js";
import { objectMachine } from "../../object-machine.js";
import { cart, clusterOf } from "../../objects-for-tests.js";
import { GroupLog } from "../calls/group-log.js";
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

test("objects reservation unused: an alarm is not blamed for a reservation that its leader has survived", async (t) => {
  const { start, faults } = await clusterOf(t);
  const node = start({ cart });
  await node.ready();
  const { commands, queries } = node.objects.cart.get("ada");
  await commands.add("early");

  // On a stalled machine, a proposal times out although it is chosen.
  const { propose } = GroupLog.prototype;
  let timeouts = 0;
  t.mock.method(GroupLog.prototype, "propose", async function (this: GroupLog, operation: Operation) {
    const result = await propose.call(this, operation);
    if (operation.kind !== "batch" || timeouts === 3) return result;
    const isFirstAttempt = timeouts === 0 && operation.batch.endings.length === 0;
    if (!isFirstAttempt && !operation.batch.isReservation) return result;
    timeouts += 1;
    throw new OutcomeUnknown("timed out");
  });
  await commands.addAt(0);
  await until(async () => faults.length > 0 || (await queries.items()).includes("late"));
  assert.deepEqual(faults, []);
  assert.equal(timeouts, 3);
});
