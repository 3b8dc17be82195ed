// SQLite's result codes, and the errors that they become.
import { SqlError } from "../../sql/queries/sql-error.js";

export const Code = {
  OK: 0,
  ERROR: 1,
  INTERNAL: 2,
  PERM: 3,
  ABORT: 4,
  BUSY: 5,
  LOCKED: 6,
  NOMEM: 7,
  READONLY: 8,
  INTERRUPT: 9,
  IOERR: 10,
  CORRUPT: 11,
  NOTFOUND: 12,
  FULL: 13,
  CANTOPEN: 14,
  SCHEMA: 17,
  TOOBIG: 18,
  CONSTRAINT: 19,
  MISMATCH: 20,
  MISUSE: 21,
  AUTH: 23,
  RANGE: 25,
  NOTADB: 26,
  ROW: 100,
  DONE: 101,
  IOERR_SHORT_READ: 522,
} as const;

const NAMES = new Map<number, string>(Object.entries(Code).map(([name, code]) => [code, `SQLITE_${name}`]));
/** In the order of their extended codes. */
const CONSTRAINTS =
  "CHECK COMMITHOOK FOREIGNKEY FUNCTION NOTNULL PRIMARYKEY TRIGGER UNIQUE VTAB ROWID PINNED DATATYPE".split(
    " ",
  );
/** SQLite repeats names and values in its messages, however long they are. */
const LONGEST_MESSAGE = 2000;

/** `code` may be an extended one. */
export function sqliteError(code: number, message: string): SqlError {
  return new SqlError(NAMES.get(code % 256) ?? "SQLITE_ERROR", message.slice(0, LONGEST_MESSAGE), code);
}

/** Undefined unless the code says which kind of constraint has failed. */
export function extendedNameOf(code: number): string | undefined {
  const kind = code % 256 === Code.CONSTRAINT ? CONSTRAINTS[(code >> 8) - 1] : undefined;
  return kind && `SQLITE_CONSTRAINT_${kind}`;
}

/** The error that has this code in an answer of Hrana. */
export function errorNamed(name: string, message: string): SqlError {
  const constraint = CONSTRAINTS.findIndex((kind) => name === `SQLITE_CONSTRAINT_${kind}`);
  if (constraint >= 0)
    return Object.assign(sqliteError(Code.CONSTRAINT + ((constraint + 1) << 8), message), {
      extendedCode: name,
    });
  return new SqlError(name, message, [...NAMES].find(([, each]) => each === name)?.[0]);
}

export function outOfMemory(): SqlError {
  return sqliteError(Code.NOMEM, "out of memory");
}
