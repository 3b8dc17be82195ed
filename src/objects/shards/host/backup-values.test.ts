// The two marks of a backup of one instant, on a real replica.
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { checkReplica } from "../../../library/check-replica.js";
import { startReplica } from "../../../library/create-replica.js";
import { driver } from "../../../sqlite/machines-for-tests.js";
import { Group } from "../../node/group.js";
import { objectMachine } from "../../object-machine.js";
import { cart, clusterOf } from "../../objects-for-tests.js";
import { backupValues } from "./backup-values.js";

const HOUR = 3_600_000;
const ANY_CHANGE = { kind: "amend", amendment: { revision: 0, entries: new Map() } } as const;

async function groupOf(t: TestContext): Promise<Group> {
  const { members, folder } = await clusterOf(t);
  const machine = objectMachine({ objects: { cart }, driver });
  const { replica } = startReplica(checkReplica({}, { id: 1, members, dataDir: folder, machine }));
  t.after(() => replica.close());
  await replica.ready();
  return new Group(replica, machine.objects);
}

test("a command waits for the second mark, and is not in the snapshot", async (t) => {
  const group = await groupOf(t);
  const values = backupValues(group, { kind: "instant", holdMs: HOUR });
  await values.next();
  const { changes } = group.objects;
  const held = group.log.propose(ANY_CHANGE);
  // Another backup's mark is neither held nor a change.
  await group.log.mark();
  assert.equal(group.objects.changes, changes);
  assert.equal((await values.next()).done, false);
  await held;
  await values.return();
});

test("shards backup unchecked: a hold ends by itself, and a change then spoils the attempt", async (t) => {
  const group = await groupOf(t);
  const values = backupValues(group, { kind: "instant", holdMs: 500 });
  await values.next();
  await group.log.propose(ANY_CHANGE);
  await assert.rejects(values.next(), { code: "UNAVAILABLE", message: /has changed while/ });
});

test("a hold ends with its stream", async (t) => {
  const group = await groupOf(t);
  const values = backupValues(group, { kind: "instant", holdMs: HOUR });
  await values.next();
  await Promise.all([group.log.propose(ANY_CHANGE), values.return()]);
});
