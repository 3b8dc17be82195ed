// How the errors of a replica look to a client of SQL.
import { isNoSpace } from "../../base/no-space.js";
import { messageOf } from "../../base/thrown.js";
import {
  Closed,
  CommandTooLarge,
  NoSpace,
  OutcomeUnknown,
  Overloaded,
  Unavailable,
} from "../../library/for-products/errors.js";
import { busy, SqlError, tooBig } from "./sql-error.js";

/** Throws an error again that is not expected. */
export function sqlErrorOf(error: unknown): SqlError {
  if (error instanceof SqlError) return error;
  const message = messageOf(error);
  if (error instanceof OutcomeUnknown)
    return new SqlError(
      error.code,
      `the transaction may or may not be committed, so it is safe to repeat only with a unique key: ${message}`,
    );
  if (error instanceof Unavailable || error instanceof Overloaded) return busy(message);
  if (error instanceof NoSpace || isNoSpace(error)) return new SqlError("SQLITE_FULL", message);
  if (error instanceof CommandTooLarge) return tooBig(message);
  if (error instanceof Closed) return new SqlError(error.code, message);
  throw error;
}
