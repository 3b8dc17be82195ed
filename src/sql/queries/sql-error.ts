// Why a statement has failed, with the codes that libSQL's clients and the ORMs on top of them know.
import { messageOf } from "../../base/thrown.js";

export class SqlError extends Error {
  override readonly name = "SqlError";
  /** The name of SQLite's primary result code, such as `SQLITE_CONSTRAINT`, or a code of the protocol or of Synod. */
  readonly code: string;
  /** SQLite's extended result code, which tells the kinds of constraints apart. Prisma reads it by this name. */
  readonly rawCode: number;
  /** Its name. Hrana has one field for a code, and gets this one if it is set. */
  declare readonly extendedCode?: string | undefined;

  constructor(code: string, message: string, rawCode = numberOf(code)) {
    super(message);
    this.code = code;
    this.rawCode = rawCode;
  }
}

/** The primary codes that a statement can have. The others stop the replica. */
const PRIMARY_CODES: Readonly<Record<string, number>> = {
  SQLITE_ERROR: 1,
  SQLITE_ABORT: 4,
  SQLITE_BUSY: 5,
  SQLITE_LOCKED: 6,
  SQLITE_READONLY: 8,
  SQLITE_CORRUPT: 11,
  SQLITE_FULL: 13,
  SQLITE_TOOBIG: 18,
  SQLITE_CONSTRAINT: 19,
  SQLITE_MISMATCH: 20,
  SQLITE_AUTH: 23,
  SQLITE_RANGE: 25,
};

/** better-sqlite3 reports only the names. */
const CONSTRAINT_CODES: Readonly<Record<string, number>> = {
  SQLITE_CONSTRAINT_CHECK: 275,
  SQLITE_CONSTRAINT_FOREIGNKEY: 787,
  SQLITE_CONSTRAINT_NOTNULL: 1299,
  SQLITE_CONSTRAINT_PRIMARYKEY: 1555,
  SQLITE_CONSTRAINT_TRIGGER: 1811,
  SQLITE_CONSTRAINT_UNIQUE: 2067,
};

function numberOf(code: string): number {
  return CONSTRAINT_CODES[code] ?? PRIMARY_CODES[code.split("_", 2).join("_")] ?? 1;
}

/** SQLite repeats names and values in its messages, however long they are. */
const LONGEST_MESSAGE = 2000;

/** For what a driver has thrown, or one of the functions that replace SQLite's. */
export function errorOfDriver(thrown: unknown): SqlError {
  if (thrown instanceof SqlError) return thrown;
  const { code, errcode } = thrown as { readonly code?: unknown; readonly errcode?: number };
  const rawCode = errcode ?? numberOf(String(code));
  const primary = Object.keys(PRIMARY_CODES).find((name) => PRIMARY_CODES[name] === rawCode % 256);
  return new SqlError(primary ?? "SQLITE_ERROR", messageOf(thrown).slice(0, LONGEST_MESSAGE), rawCode);
}

/** For what cannot work on a replicated database. */
export function refused(reason: string): SqlError {
  return new SqlError("SQLITE_AUTH", reason);
}

/** Nothing has changed, and the same may succeed later. */
export function busy(reason: string): SqlError {
  return new SqlError("SQLITE_BUSY", reason);
}

export function clientHasGone(): SqlError {
  return busy("the client cancelled this request");
}

export function idleForTooLong(ms: number): SqlError {
  return busy(
    `the transaction was rolled back after ${ms} ms without a statement: do not wait for slow work or for outside writes while a transaction is open, or raise idleTransactionMs`,
  );
}

export function lostCommit(): SqlError {
  return busy(
    "the transaction has lost the write lock, or read from a commit that was later lost: nothing was written, so run the transaction again",
  );
}

/** For the error of a script that has committed something. `SQLITE_BUSY` would invite the client to repeat it all. */
export function afterPartOfScript(error: SqlError): SqlError {
  if (error.code !== "SQLITE_BUSY") return error;
  return new SqlError(
    "SQLITE_ABORT",
    `the script's first statements are committed, but a later one has failed: ${error.message}`,
  );
}

export function tooBig(reason: string): SqlError {
  return new SqlError("SQLITE_TOOBIG", reason);
}

export function foreignKeyFailed(): SqlError {
  return new SqlError(
    "SQLITE_CONSTRAINT",
    "FOREIGN KEY constraint failed",
    numberOf("SQLITE_CONSTRAINT_FOREIGNKEY"),
  );
}

export function orThrow<T>(outcome: T | SqlError): T {
  if (outcome instanceof SqlError) throw outcome;
  return outcome;
}

export function orError<T>(make: () => T): T | SqlError {
  try {
    return make();
  } catch (error) {
    if (error instanceof SqlError) return error;
    throw error;
  }
}
