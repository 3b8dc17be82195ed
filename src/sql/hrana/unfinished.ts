// Most clients close their stream after each call. These are the refusals for what that would silently drop.
import { refused, type SqlError } from "../queries/sql-error.js";

export function transactionWouldEnd(): SqlError {
  return refused(
    "a transaction that is left open would end with this call, so it is rolled back: use client.transaction() or client.batch()",
  );
}

export function pragmaWouldEnd(): SqlError {
  return refused(
    "PRAGMA foreign_keys = OFF would end with this call: pass the statements that need it to client.migrate(), or send them with it to executeMultiple()",
  );
}
