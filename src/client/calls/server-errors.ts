// What the errors of servers mean for a call: whether it may be repeated, and what its caller is told. Servers are told
// apart by etcd's texts, as all its clients do, because the codes are too coarse.
import { GrpcCode, type GrpcError } from "../../transport/grpc/codes.js";
import {
  AccessDenied,
  type ClientError,
  Compacted,
  LeaseNotFound,
  NoSpace,
  Overloaded,
  Refused,
  TimedOut,
  Unavailable,
} from "../api/errors.js";

const OF_SERVER = "etcdserver: ";
/** The check for a leader comes before everything else. */
const NO_LEADER = "etcdserver: no leader";
/** The server has no vote yet. Others have one. */
export const LEARNER = "etcdserver: rpc not supported for learner";
const SESSION_FULL = "synod: session has too many unconfirmed answers";
const SESSION_CLOSED = "synod: session not found";

/** The session of a write was closed, because it was unused for a long time. */
export class SessionClosed extends Refused {}

/** With these codes a server says no, and has done nothing. */
const REFUSALS: readonly number[] = [
  GrpcCode.invalidArgument,
  GrpcCode.notFound,
  GrpcCode.alreadyExists,
  GrpcCode.permissionDenied,
  GrpcCode.failedPrecondition,
  GrpcCode.outOfRange,
  GrpcCode.unimplemented,
  GrpcCode.unauthenticated,
];

/** With these a member refuses because it lacks something, or because its data is damaged. */
const OF_ONE_MEMBER: readonly number[] = [GrpcCode.resourceExhausted, GrpcCode.dataLoss];

/** The call was certainly not executed, and another server may take it. */
export function isHarmless(error: GrpcError): boolean {
  return error.isUnseen || [NO_LEADER, LEARNER, SESSION_FULL].includes(error.message);
}

/** The time of the call was over. Some servers notice it first, and do not always give it its code. */
export function isLate({ code, message }: GrpcError): boolean {
  return code === GrpcCode.deadlineExceeded || message === "context deadline exceeded";
}

/** Another server, or the same one later, may answer. */
export function isPassing(error: GrpcError): boolean {
  const { code } = error;
  const isOfServer = code === GrpcCode.unavailable || code === GrpcCode.canceled;
  return isOfServer || isHarmless(error) || isLate(error);
}

/** A message exceeds the limit of the server or of this client, and would do so again. */
export function isTooLarge({ code, message }: GrpcError): boolean {
  return code === GrpcCode.resourceExhausted && message.includes("larger than max");
}

/** The login has expired, or users have changed since. Logging in again may help. */
export function isLoggedOut(text: string): boolean {
  return /invalid auth token|revision of auth store is old|user name is empty/.test(text);
}

/** The server's own "no", after which nothing was executed; null for all other errors. */
export function refusalIn(error: GrpcError): ClientError | null {
  const { code, message } = error;
  if (message === LEARNER) return null;
  const isOfServer = message.startsWith(OF_SERVER);
  const isRefusal =
    REFUSALS.includes(code) ||
    (isOfServer && (code === GrpcCode.resourceExhausted || code === GrpcCode.dataLoss));
  return isRefusal ? refusalOf(message, code, error) : null;
}

/**
 * Whether another server, or the same one later, may still say yes. Such a refusal comes from the state of one member,
 * such as its memory, so it says nothing about an earlier attempt of the same write.
 */
export function isPassingRefusal(refusal: ClientError | null): boolean {
  if (refusal instanceof NoSpace || refusal instanceof Overloaded || refusal instanceof AccessDenied)
    return true;
  return refusal instanceof Refused && OF_ONE_MEMBER.includes(refusal.grpcCode);
}

/** For what a client keeps alive by itself: a call that failed with this error is worth making again. */
export function isWorthRepeating(error: unknown): boolean {
  return error instanceof Unavailable || error instanceof TimedOut || error instanceof Overloaded;
}

/** The error for a text that a server gave, also as the reason why it ended a watch. */
export function refusalOf(message: string, code: number, cause?: GrpcError): ClientError {
  const text = message.replace(/^rpc error: code = \w+ desc = /, "").replace(OF_SERVER, "");
  switch (text) {
    case "mvcc: required revision has been compacted":
      return new Compacted("the revision that was asked for has been compacted", 0, { cause });
    case "mvcc: database space exceeded":
      return new NoSpace("the store is full: delete keys, or raise the quota", code, { cause });
    case SESSION_CLOSED:
      return new SessionClosed(text, code, { cause });
    case "too many requests":
      return new Overloaded(text, code, { cause });
    case "requested lease not found":
      return new LeaseNotFound("there is no lease with this ID: it has expired or was revoked", code, {
        cause,
      });
    case "permission denied":
    case "user name is empty":
    case "invalid auth token":
    case "revision of auth store is old":
    case "authentication failed, invalid user ID or password":
      return new AccessDenied(text, code, { cause });
    default:
      return new Refused(text, code, { cause });
  }
}
