// What the application needs of its database, on Synod and on PostgreSQL.
import { createRequire } from "node:module";
import { openDatabase } from "../../../src/database/index.js";
import { IDS, ownPlace } from "../../../test/support/member-processes.js";
import { clientOn, type Executor } from "../libsql-client.js";
import { PRIMARY } from "./places.js";

/** Parameters are written as `$1`, which both understand. */
export type Query = (sql: string, ...args: number[]) => Promise<unknown>;

export interface Store {
  /** The type of a primary key that counts up. */
  readonly serial: string;
  readonly query: Query;
  /** Afterwards, queries see all that was committed before. */
  beginRequest(): Promise<void>;
  transact(work: (query: Query) => Promise<void>): Promise<void>;
}

/** `distance` is added to the ports in other zones. */
export async function synodStore(packages: string, port: number, distance: number): Promise<Store> {
  const place = ownPlace();
  const members = Object.fromEntries(IDS.map((id) => [id, `127.0.0.1:${port + id + distance}`]));
  const database = openDatabase({ ...place, members, listen: place.members[place.id], maxAgeMs: 1000 });
  await database.ready();
  const client = clientOn(packages, database.fetch);
  const queryOn =
    (executor: Executor): Query =>
    (sql, ...args) =>
      executor.execute({ sql, args });
  return {
    serial: "INTEGER",
    query: queryOn(client),
    beginRequest: () => database.catchUp(),
    async transact(work) {
      const transaction = await client.transaction("write");
      await work(queryOn(transaction));
      await transaction.commit();
    },
  };
}

/** The primary is in the zone of the first process. */
export async function postgresStore(packages: string, port: number, distance: number): Promise<Store> {
  const { Pool } = createRequire(`${packages}/`)("pg");
  const primary = port + PRIMARY + (ownPlace().id === 1 ? 0 : distance);
  const pool = new Pool({
    connectionString: `postgresql://postgres@127.0.0.1:${primary}`,
    idleTimeoutMillis: 0,
  });
  return {
    serial: "SERIAL",
    query: (sql, ...args) => pool.query(sql, args),
    async beginRequest() {},
    async transact(work) {
      const connection = await pool.connect();
      await connection.query("BEGIN");
      await work((sql, ...args) => connection.query(sql, args));
      await connection.query("COMMIT");
      connection.release();
    },
  };
}
