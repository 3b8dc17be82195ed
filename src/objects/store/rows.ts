// What the store has in common with a draft on top of it.
import type { TableName } from "./database.js";
import type { ObjectValue } from "./records.js";
import type { Row } from "./table.js";

export interface Rows {
  /** Valid until the next change. */
  row(table: TableName, id: string): Row | null;
  /** Null if the object does not exist. */
  get(id: string): ObjectValue | null;
}
