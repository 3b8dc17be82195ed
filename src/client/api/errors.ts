// The errors of the client. Each class has a stable `code` and says whether the request may have been executed.
import { shareErrors } from "../../base/shared-errors.js";

/** What all errors of the client have in common. */
export abstract class ClientError extends Error {
  /** Stable, for programs. The message may change. */
  abstract readonly code: string;
  /** True only for `OutcomeUnknown`: a write may have been executed, or may still be. */
  readonly maybeExecuted: boolean = false;
}

/** An argument or option is invalid. Nothing was sent. */
export class InvalidArgument extends ClientError {
  override readonly name = "InvalidArgument";
  readonly code = "INVALID_ARGUMENT";
}

/**
 * The write may have been executed, or may still be: the connection broke, or the time was over, before its result
 * arrived. Repeat it only in a transaction with a compare. `cause` says what happened.
 */
export class OutcomeUnknown extends ClientError {
  override readonly name = "OutcomeUnknown";
  readonly code = "OUTCOME_UNKNOWN";
  override readonly maybeExecuted = true;
}

/** No endpoint can be reached, or none can serve now, for example without a majority. Retry later. */
export class Unavailable extends ClientError {
  override readonly name = "Unavailable";
  readonly code = "UNAVAILABLE";
}

/** A read took longer than `timeoutMs`, or a write could not be sent within it. */
export class TimedOut extends ClientError {
  override readonly name = "TimedOut";
  readonly code = "TIMED_OUT";
}

/** The client is closed. */
export class Closed extends ClientError {
  override readonly name = "Closed";
  readonly code = "CLOSED";
}

/** The server refused the request. The message is the server's. */
export class Refused extends ClientError {
  override readonly name: string = "Refused";
  readonly code: string = "REFUSED";
  /** The status code of gRPC, such as 3 for an invalid argument. */
  readonly grpcCode: number;

  constructor(text: string, grpcCode: number, options?: { readonly cause: unknown }) {
    super(text, options);
    this.grpcCode = grpcCode;
  }
}

/** The user may not do this, or did not log in. */
export class AccessDenied extends Refused {
  override readonly name = "AccessDenied";
  override readonly code = "ACCESS_DENIED";
}

/** The store is full. Deletions still work. */
export class NoSpace extends Refused {
  override readonly name = "NoSpace";
  override readonly code = "NO_SPACE";
}

/** The server has too many requests. Retry later. */
export class Overloaded extends Refused {
  override readonly name = "Overloaded";
  override readonly code = "OVERLOADED";
}

/** There is no lease with this ID: it has expired or was revoked. */
export class LeaseNotFound extends Refused {
  override readonly name = "LeaseNotFound";
  override readonly code = "LEASE_NOT_FOUND";
}

/**
 * The revision that was asked for has been compacted. A watch that ends with this error has missed changes: read the
 * keys again, and watch from there on.
 */
export class Compacted extends ClientError {
  override readonly name = "Compacted";
  readonly code = "COMPACTED";
  /** The oldest revision that can still be read, as told to a watch; 0 if the server did not say. */
  readonly compactRevision: number;

  constructor(text: string, compactRevision: number, options?: { readonly cause: unknown }) {
    super(text, options);
    this.compactRevision = compactRevision;
  }
}

/**
 * The cluster's id has changed or its revision has gone back, as after a restore from a backup. What was read before
 * may no longer be true: read the keys again, and watch from there on. The client goes on with the new cluster.
 */
export class ClusterChanged extends ClientError {
  override readonly name = "ClusterChanged";
  readonly code = "CLUSTER_CHANGED";
}

/**
 * The lease has expired or was revoked, or the servers could not be reached for as long as it lasts. Or the cluster has
 * changed: then `cause` is a `ClusterChanged`.
 */
export class LeaseLost extends ClientError {
  override readonly name = "LeaseLost";
  readonly code = "LEASE_LOST";
}

/** This lock or leadership is no longer held. A transaction that ends with this error was not executed. */
export class LockLost extends ClientError {
  override readonly name = "LockLost";
  readonly code = "LOCK_LOST";
}

/** Someone else held the lock for as long as this caller wanted to wait. */
export class LockHeld extends ClientError {
  override readonly name = "LockHeld";
  readonly code = "LOCK_HELD";
}

shareErrors("client", {
  ClientError,
  InvalidArgument,
  OutcomeUnknown,
  Unavailable,
  TimedOut,
  Closed,
  Refused,
  AccessDenied,
  NoSpace,
  Overloaded,
  LeaseNotFound,
  Compacted,
  ClusterChanged,
  LeaseLost,
  LockLost,
  LockHeld,
});
