// What the sessions of one replica share, and how its errors look to them.
import { isNoSpace } from "../../../base/no-space.js";
import { messageOf } from "../../../base/thrown.js";
import {
  Closed,
  CommandTooLarge,
  NoSpace,
  OutcomeUnknown,
  Overloaded,
  Unavailable,
} from "../../../library/replica/calls/errors.js";
import { busy, SqlError, tooBig } from "../statements/sql-error.js";
import { Access, type DatabaseReplica } from "./access.js";
import { LockKeeper } from "./lock-keeper.js";
import { answerTrials } from "./mixed-versions.js";
import { answerAboutRoom } from "./room.js";
import { Writers } from "./writers.js";

export interface Timeouts {
  /** How long a writer waits for the others. */
  readonly busyTimeoutMs: number;
  /** A transaction is rolled back when its client has been silent for this long. */
  readonly idleTransactionMs: number;
}

export interface Sessions extends Timeouts {
  readonly access: Access;
  readonly writers: Writers;
}

/** Call this once for a replica. */
export function sessionsOf(replica: DatabaseReplica, timeouts: Timeouts): Sessions {
  const access = new Access(replica);
  new LockKeeper(replica);
  answerTrials(access);
  answerAboutRoom(replica);
  return { ...timeouts, access, writers: new Writers(access, timeouts.busyTimeoutMs) };
}

/** Throws an error again that is not expected. */
export function sqlErrorOf(error: unknown): SqlError {
  if (error instanceof SqlError) return error;
  const message = messageOf(error);
  if (error instanceof OutcomeUnknown)
    return new SqlError(
      error.code,
      `the transaction may or may not be committed, so read before you repeat it: ${message}`,
    );
  if (error instanceof Unavailable || error instanceof Overloaded) return busy(message);
  if (error instanceof NoSpace || isNoSpace(error)) return new SqlError("SQLITE_FULL", message);
  if (error instanceof CommandTooLarge) return tooBig(message);
  if (error instanceof Closed) return new SqlError(error.code, message);
  throw error;
}
