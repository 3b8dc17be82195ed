// Most clients close their stream after each call. These are the refusals for what that would silently drop.
import { refused, type SqlError } from "../queries/sql-error.js";

export function transactionWouldEnd(): SqlError {
  return refused(
    "a transaction cannot be left open after this request, so it was rolled back: use client.transaction() or client.batch()",
  );
}

export function pragmaWouldEnd(): SqlError {
  return refused(
    "PRAGMA foreign_keys = OFF would last only for this request: pass the statements that need it to client.migrate(), or send them with it to executeMultiple()",
  );
}
