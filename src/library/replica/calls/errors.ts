// The errors of `propose` and `read`. Each has a stable `code` and says whether the command was executed.
import { shareErrors } from "../../../base/shared-errors.js";

/** Too many commands or reads are pending. The command was not executed; retry later. */
export class Overloaded extends Error {
  override readonly name = "Overloaded";
  readonly code = "OVERLOADED";
}

/** The disk is full, and the command could make the state larger. It was not executed. Deletions still work. */
export class NoSpace extends Error {
  override readonly name = "NoSpace";
  readonly code = "NO_SPACE";
}

/** The command is larger than the limit. It was not executed; split it into smaller ones. */
export class CommandTooLarge extends Error {
  override readonly name = "CommandTooLarge";
  readonly code = "COMMAND_TOO_LARGE";
  /** Size of the encoded command in bytes. */
  readonly size: number;
  /** The largest size allowed in this cluster, in bytes. */
  readonly limit: number;

  constructor(size: number, limit: number) {
    super(`a command of ${size} bytes was not proposed: the limit is ${limit} bytes; split it up`);
    this.size = size;
    this.limit = limit;
  }
}

/**
 * The command may have been executed, or may still be: the wait for its result ended because of a timeout, an abort or
 * a stop. A read that misses it does not rule it out, so retry only with `once`, or an id or a condition of your own.
 */
export class OutcomeUnknown extends Error {
  override readonly name = "OutcomeUnknown";
  readonly code = "OUTCOME_UNKNOWN";
}

/** The replica is closed, closing or has crashed. The command was not executed. */
export class Closed extends Error {
  override readonly name = "Closed";
  readonly code = "CLOSED";
}

/**
 * The replica cannot serve now, for example without a majority. The command was not executed; retry, or use another
 * replica.
 */
export class Unavailable extends Error {
  override readonly name = "Unavailable";
  readonly code = "UNAVAILABLE";
}

/** The command threw `cause`. Named commands are rolled back; what your own `apply` has changed stays changed. */
export class CommandRefused extends Error {
  override readonly name = "CommandRefused";
  readonly code = "COMMAND_REFUSED";
}

/** Whether a call has failed only because the replica cannot serve now, which is reported elsewhere. */
export function isBusy(error: unknown): boolean {
  return [Unavailable, Overloaded, OutcomeUnknown, Closed].some((kind) => error instanceof kind);
}

shareErrors("library", {
  Overloaded,
  NoSpace,
  CommandTooLarge,
  OutcomeUnknown,
  Closed,
  Unavailable,
  CommandRefused,
});

/** For the `catch` of a question that may go unanswered. */
export function nullIfBusy(error: unknown): null {
  if (isBusy(error)) return null;
  throw error;
}
