// The replica of `createDatabase` with which `record.ts` creates data, and the tests open it.

import { TestClient } from "../../src/sql/hrana/client-for-tests.js";
import type { DatabaseFetch } from "../../src/sql/hrana/fetch-type.js";
import { createDatabase } from "../../src/sqlite/index.js";
import { freePort } from "../support/free-port.js";

const CONTENT = [
  "SELECT name, sql FROM sqlite_schema WHERE name NOT LIKE 'sqlite_%' ORDER BY name",
  "SELECT * FROM sqlite_sequence",
  "PRAGMA user_version",
  "SELECT * FROM shelves ORDER BY id",
  "SELECT id, shelf, quote(value), at, token, note FROM things ORDER BY id",
];

/** A single replica. Resolves when it serves. */
export async function openDatabase(dataDir: string, restore?: string) {
  const listen = `127.0.0.1:${await freePort()}`;
  const database = createDatabase({ id: 1, members: { 1: "localhost:2380" }, listen, dataDir, restore });
  await database.ready();
  return { database, ...clientOf(database) };
}

/** For either form of the database. Its content includes the rows of `moreQueries`. */
export function clientOf(database: { readonly fetch: DatabaseFetch }, moreQueries: readonly string[] = []) {
  const client = new TestClient(async (path, body) => {
    const response = await database.fetch(new Request(`http://localhost${path}`, { method: "POST", body }));
    return { status: response.status, body: await response.text() };
  });
  /** A line for each part of the schema, and for each row. */
  const content = async (): Promise<string[]> => {
    const tables = await Promise.all([...CONTENT, ...moreQueries].map((query) => client.rows(query)));
    return tables.flat().map((row) => row.map(String).join(" | "));
  };
  return { client, content };
}
