// All errors that clients receive, with their codes. Clients compare the texts, so they are exactly etcd's, except for
// those of sessions, which etcd does not have. Source: etcd's api/v3rpc/rpctypes.

import {
  Closed,
  CommandRefused,
  CommandTooLarge,
  MemberError,
  type MemberErrorCode,
  NoSpace,
  OutcomeUnknown,
  Overloaded,
  Unavailable,
} from "../../../library/for-products/errors.js";
import { GrpcCode, GrpcError } from "../../../transport/grpc/codes.js";
import { ListInterrupted } from "../../kv/reads/range-list.js";
import type { KvRefusal } from "../../kv/state/commands.js";

interface Told {
  readonly code: number;
  readonly text: string;
}

export const REFUSALS: Readonly<Record<KvRefusal, Told>> = {
  emptyKey: { code: GrpcCode.invalidArgument, text: "etcdserver: key is not provided" },
  keyNotFound: { code: GrpcCode.invalidArgument, text: "etcdserver: key not found" },
  valueProvided: { code: GrpcCode.invalidArgument, text: "etcdserver: value is provided" },
  leaseProvided: { code: GrpcCode.invalidArgument, text: "etcdserver: lease is provided" },
  leaseNotFound: { code: GrpcCode.notFound, text: "etcdserver: requested lease not found" },
  leaseExists: { code: GrpcCode.failedPrecondition, text: "etcdserver: lease already exists" },
  leaseTtlTooLarge: { code: GrpcCode.outOfRange, text: "etcdserver: too large lease TTL" },
  tooManyOps: { code: GrpcCode.invalidArgument, text: "etcdserver: too many operations in txn request" },
  duplicateKey: { code: GrpcCode.invalidArgument, text: "etcdserver: duplicate key given in txn request" },
  compacted: { code: GrpcCode.outOfRange, text: "etcdserver: mvcc: required revision has been compacted" },
  futureRevision: {
    code: GrpcCode.outOfRange,
    text: "etcdserver: mvcc: required revision is a future revision",
  },
  invalidSortOption: { code: GrpcCode.invalidArgument, text: "etcdserver: invalid sort option" },
  malformed: { code: GrpcCode.invalidArgument, text: "etcdserver: malformed request" },
  noSpace: { code: GrpcCode.resourceExhausted, text: "etcdserver: mvcc: database space exceeded" },
  corrupt: { code: GrpcCode.dataLoss, text: "etcdserver: corrupt cluster" },
  tooManyLeases: {
    code: GrpcCode.resourceExhausted,
    text: "etcdserver: user has too many leases; see --max-leases-per-user",
  },
  tooManyAlarms: {
    code: GrpcCode.failedPrecondition,
    text: "synod: too many alarms are raised; disarm some",
  },
  migrating: {
    code: GrpcCode.failedPrecondition,
    text: "synod: this cluster takes no writes until its migration ends; see synod migrate --cutover",
  },
  notEmpty: {
    code: GrpcCode.failedPrecondition,
    text: "synod: a migration needs an empty cluster, without keys or leases",
  },
  stepOutOfTurn: { code: GrpcCode.aborted, text: "synod: the migration is at another step" },
  brokenHistory: {
    code: GrpcCode.invalidArgument,
    text: "synod: these changes do not continue those that were copied before",
  },
  userEmpty: { code: GrpcCode.invalidArgument, text: "etcdserver: user name is empty" },
  invalidToken: { code: GrpcCode.unauthenticated, text: "etcdserver: invalid auth token" },
  permissionDenied: { code: GrpcCode.permissionDenied, text: "etcdserver: permission denied" },
  rootUserMissing: { code: GrpcCode.failedPrecondition, text: "etcdserver: root user does not exist" },
  rootRoleMissing: {
    code: GrpcCode.failedPrecondition,
    text: "etcdserver: root user does not have root role",
  },
  userExists: { code: GrpcCode.failedPrecondition, text: "etcdserver: user name already exists" },
  userNotFound: { code: GrpcCode.failedPrecondition, text: "etcdserver: user name not found" },
  roleEmpty: { code: GrpcCode.invalidArgument, text: "etcdserver: role name is empty" },
  roleExists: { code: GrpcCode.failedPrecondition, text: "etcdserver: role name already exists" },
  roleNotFound: { code: GrpcCode.failedPrecondition, text: "etcdserver: role name not found" },
  roleNotGranted: { code: GrpcCode.failedPrecondition, text: "etcdserver: role is not granted to the user" },
  permissionNotGranted: {
    code: GrpcCode.failedPrecondition,
    text: "etcdserver: permission is not granted to the role",
  },
  invalidAuthManagement: { code: GrpcCode.invalidArgument, text: "etcdserver: invalid auth management" },
  sessionClosed: { code: GrpcCode.notFound, text: "synod: session not found" },
  sessionFull: { code: GrpcCode.unavailable, text: "synod: session has too many unconfirmed answers" },
  writeNumber: { code: GrpcCode.outOfRange, text: "synod: write is confirmed already or too far ahead" },
  answerNotKept: {
    code: GrpcCode.dataLoss,
    text: "synod: write was executed, but its answer was too long to keep",
  },
};

/** Why the members were not changed. */
const MEMBER_REFUSALS: Readonly<Record<MemberErrorCode, Told>> = {
  MEMBER_NOT_FOUND: { code: GrpcCode.notFound, text: "etcdserver: member not found" },
  MEMBER_EXISTS: { code: GrpcCode.failedPrecondition, text: "etcdserver: Peer URLs already exists" },
  MEMBER_NOT_LEARNER: {
    code: GrpcCode.failedPrecondition,
    text: "etcdserver: can only promote a learner member",
  },
  MEMBER_BEHIND: {
    code: GrpcCode.failedPrecondition,
    text: "etcdserver: can only promote a learner member which is in sync with leader",
  },
  MEMBER_NEEDED: { code: GrpcCode.unavailable, text: "etcdserver: unhealthy cluster" },
  BAD_QUORUMS: { code: GrpcCode.failedPrecondition, text: "synod: the cluster cannot have such quorums" },
  MEMBER_TOO_OLD: {
    code: GrpcCode.failedPrecondition,
    text: "synod: the release of this member is too old for the cluster",
  },
};

export const memberNotFound = (): GrpcError => toldAs(MEMBER_REFUSALS.MEMBER_NOT_FOUND);
export const nameTaken = (): GrpcError =>
  new GrpcError(GrpcCode.failedPrecondition, "synod: another member has this name");
export const badMemberUrls = (): GrpcError =>
  new GrpcError(GrpcCode.invalidArgument, "etcdserver: given member URLs are invalid");
export const notEnoughStarted = (): GrpcError =>
  new GrpcError(
    GrpcCode.failedPrecondition,
    "etcdserver: re-configuration failed due to not enough started members",
  );
export const notLeader = (): GrpcError =>
  new GrpcError(GrpcCode.failedPrecondition, "etcdserver: not leader");
export const badTransferee = (): GrpcError =>
  new GrpcError(GrpcCode.failedPrecondition, "etcdserver: bad leader transferee");
export const notForLearners = (): GrpcError =>
  new GrpcError(GrpcCode.failedPrecondition, "etcdserver: rpc not supported for learner");
export const noLeader = (): GrpcError => new GrpcError(GrpcCode.unavailable, "etcdserver: no leader");
export const stopped = (): GrpcError => new GrpcError(GrpcCode.unavailable, "etcdserver: server stopped");
export const notServing = (): GrpcError =>
  new GrpcError(GrpcCode.unavailable, "etcdserver: this member cannot serve its state now");
export const notCaughtUp = (): GrpcError =>
  new GrpcError(
    GrpcCode.unavailable,
    "etcdserver: this member shows nothing until it has caught up with a majority; ask another one, or stop it and use snapshot save --data-dir",
  );
export const notAllUpgraded = (): GrpcError =>
  new GrpcError(GrpcCode.failedPrecondition, "synod: this needs all members to run Synod 0.5.0 or later");
export const timedOut = (): GrpcError => new GrpcError(GrpcCode.unavailable, "etcdserver: request timed out");
export const tooManyRequests = (): GrpcError =>
  new GrpcError(GrpcCode.resourceExhausted, "etcdserver: too many requests");
export const shortOfMemory = (): GrpcError =>
  new GrpcError(GrpcCode.resourceExhausted, "etcdserver: member is near its memory limit");
export const noSpace = (): GrpcError => refused("noSpace");
export const requestTooLarge = (): GrpcError =>
  new GrpcError(GrpcCode.invalidArgument, "etcdserver: request is too large");

const AUTH_FAILED = "etcdserver: authentication failed, invalid user ID or password";
export const authFailed = (): GrpcError => new GrpcError(GrpcCode.invalidArgument, AUTH_FAILED);
export const authNotEnabled = (): GrpcError =>
  new GrpcError(GrpcCode.failedPrecondition, "etcdserver: authentication is not enabled");
export const permissionNotGiven = (): GrpcError =>
  new GrpcError(GrpcCode.invalidArgument, "etcdserver: permission not given");

/** Whether the caller was turned away for who they are. */
export function isDenial({ message }: GrpcError): boolean {
  const { userEmpty, invalidToken, permissionDenied } = REFUSALS;
  return (
    message === AUTH_FAILED ||
    [userEmpty, invalidToken, permissionDenied].some(({ text }) => text === message)
  );
}

export function refused(refusal: KvRefusal): GrpcError {
  return toldAs(REFUSALS[refusal]);
}

function toldAs({ code, text }: Told): GrpcError {
  return new GrpcError(code, text);
}

/**
 * Translates an error of the replica. A timeout is `Unavailable`, as in etcd, because the put may still take effect.
 * `null`: a replica never returns this error, so it is a bug.
 */
export function failureOf(error: unknown, isCanceled: boolean): GrpcError | null {
  if (error instanceof GrpcError) return error;
  if (error instanceof MemberError) return toldAs(MEMBER_REFUSALS[error.code]);
  if (error instanceof Overloaded) return tooManyRequests();
  if (error instanceof NoSpace) return noSpace();
  if (error instanceof CommandTooLarge) return requestTooLarge();
  if (error instanceof OutcomeUnknown || error instanceof Unavailable) {
    return isCanceled ? new GrpcError(GrpcCode.canceled, "etcdserver: request canceled") : timedOut();
  }
  if (error instanceof Closed) return stopped();
  if (error instanceof ListInterrupted) return notServing();
  if (error instanceof CommandRefused) return new GrpcError(GrpcCode.unknown, `etcdserver: ${error.message}`);
  return null;
}
