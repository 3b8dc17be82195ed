// The replica of `openDatabase` with which `record.ts` creates data, and the tests open it.

import { type DatabaseOptions, openDatabase } from "../../src/database/index.js";
import { clientOf } from "./released-database.js";

/** A single replica. Resolves when it serves. */
export async function openPages(options: DatabaseOptions) {
  const database = openDatabase(options);
  await database.ready();
  const files = "SELECT rowid, length(body), length(replace(body, 'x', '')), substr(body, -8) FROM files";
  return { database, ...clientOf(database, [files]) };
}
