// Corrects the two values that drivers get wrong: empty bytes, and a large rowid.
import type { Connection } from "./connection.js";

interface Written {
  readonly changes: number;
  readonly lastInsertRowid: number;
}

/** Unlike other empty arrays it has an address, without which the `node:sqlite` of Node.js 22.16 passes NULL. */
const NO_BYTES = new Uint8Array(new ArrayBuffer(1), 0, 0);

export function withAddress(value: unknown): unknown {
  return ArrayBuffer.isView(value) && value.byteLength === 0 ? NO_BYTES : value;
}

/** Both drivers round a rowid beyond 2^53. */
export function withExactRowid(connection: Connection, result: Written): Written {
  if (Number.isSafeInteger(result.lastInsertRowid)) return result;
  const { rowid } = connection.statement("SELECT last_insert_rowid() AS rowid", { bigints: true }).get() as {
    rowid: number;
  };
  return { changes: result.changes, lastInsertRowid: rowid };
}
