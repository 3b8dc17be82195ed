// The complete table of errors, because clients compare these texts exactly.
import assert from "node:assert/strict";
import test from "node:test";
import {
  Closed,
  CommandRefused,
  CommandTooLarge,
  NoSpace,
  OutcomeUnknown,
  Overloaded,
  Unavailable,
} from "../../../library/replica/calls/errors.js";
import type { KvRefusal } from "../../kv/state/commands.js";
import { failureOf, noLeader, REFUSALS, refused, requestTooLarge } from "./errors.js";

const refusals: Readonly<Record<KvRefusal, readonly [number, string]>> = {
  emptyKey: [3, "etcdserver: key is not provided"],
  keyNotFound: [3, "etcdserver: key not found"],
  valueProvided: [3, "etcdserver: value is provided"],
  leaseProvided: [3, "etcdserver: lease is provided"],
  leaseNotFound: [5, "etcdserver: requested lease not found"],
  leaseExists: [9, "etcdserver: lease already exists"],
  leaseTtlTooLarge: [11, "etcdserver: too large lease TTL"],
  tooManyOps: [3, "etcdserver: too many operations in txn request"],
  duplicateKey: [3, "etcdserver: duplicate key given in txn request"],
  compacted: [11, "etcdserver: mvcc: required revision has been compacted"],
  futureRevision: [11, "etcdserver: mvcc: required revision is a future revision"],
  invalidSortOption: [3, "etcdserver: invalid sort option"],
  malformed: [3, "etcdserver: malformed request"],
  noSpace: [8, "etcdserver: mvcc: database space exceeded"],
  corrupt: [15, "etcdserver: corrupt cluster"],
  tooManyLeases: [8, "etcdserver: user has too many leases; see --max-leases-per-user"],
  tooManyAlarms: [9, "synod: too many alarms are raised; disarm some"],
  migrating: [9, "synod: this cluster takes no writes until its migration ends; see synod migrate --cutover"],
  notEmpty: [9, "synod: a migration needs an empty cluster, without keys or leases"],
  stepOutOfTurn: [10, "synod: the migration is at another step"],
  brokenHistory: [3, "synod: these changes do not continue those that were copied before"],
  userEmpty: [3, "etcdserver: user name is empty"],
  invalidToken: [16, "etcdserver: invalid auth token"],
  permissionDenied: [7, "etcdserver: permission denied"],
  rootUserMissing: [9, "etcdserver: root user does not exist"],
  rootRoleMissing: [9, "etcdserver: root user does not have root role"],
  userExists: [9, "etcdserver: user name already exists"],
  userNotFound: [9, "etcdserver: user name not found"],
  roleEmpty: [3, "etcdserver: role name is empty"],
  roleExists: [9, "etcdserver: role name already exists"],
  roleNotFound: [9, "etcdserver: role name not found"],
  roleNotGranted: [9, "etcdserver: role is not granted to the user"],
  permissionNotGranted: [9, "etcdserver: permission is not granted to the role"],
  invalidAuthManagement: [3, "etcdserver: invalid auth management"],
  sessionClosed: [5, "synod: session not found"],
  sessionFull: [14, "synod: session has too many unconfirmed answers"],
  writeNumber: [11, "synod: write is confirmed already or too far ahead"],
  answerNotKept: [15, "synod: write was executed, but its answer was too long to keep"],
};

test("errors of the store", () => {
  for (const name of Object.keys(REFUSALS) as KvRefusal[]) {
    const { code, message } = refused(name);
    assert.deepEqual([code, message], refusals[name]);
  }
});

test("errors of the replica", () => {
  const table: readonly (readonly [Error, number, string])[] = [
    [new Overloaded("x"), 8, "etcdserver: too many requests"],
    [new NoSpace("x"), 8, "etcdserver: mvcc: database space exceeded"],
    [new CommandTooLarge(9, 8), 3, "etcdserver: request is too large"],
    [new OutcomeUnknown("x"), 14, "etcdserver: request timed out"],
    [new Unavailable("x"), 14, "etcdserver: request timed out"],
    [new Closed("x"), 14, "etcdserver: server stopped"],
    [new CommandRefused("why"), 2, "etcdserver: why"],
    [noLeader(), 14, "etcdserver: no leader"],
    [requestTooLarge(), 3, "etcdserver: request is too large"],
  ];
  for (const [error, code, text] of table) {
    const failure = failureOf(error, false)!;
    assert.deepEqual([failure.code, failure.message], [code, text], error.name);
  }
  assert.equal(failureOf(new OutcomeUnknown("x"), true)!.code, 1, "the client has canceled the call");
  assert.equal(failureOf(new TypeError("bug"), false), null);
});
