// What the application needs of its database, on Synod and on PostgreSQL.
import { createRequire } from "node:module";
import { openDatabase, type ReplicatedDatabase } from "../../../src/database/index.js";
import { IDS, ownPlace } from "../../../test/support/member-processes.js";
import { clientOn, type Executor } from "../libsql-client.js";
import { PRIMARY } from "./places.js";

/** Parameters are written as `$1`, which both understand. */
export type Statement = [sql: string, ...args: number[]];
type Query = (...statement: Statement) => Promise<unknown>;

export interface Store {
  /** The type of a primary key that counts up. */
  readonly serial: string;
  readonly query: Query;
  /** Afterwards, queries see all that was committed before. */
  beginRequest(): Promise<void>;
  /** Sends each statement when the one before has been answered, as code that looks at the answers must. */
  transact(statements: readonly Statement[]): Promise<void>;
  /** The process in the zone of the leader or primary, and a number that changes with every election. */
  leadership(): Promise<{ leader: number; ballot: number }>;
}

interface Site {
  readonly packages: string;
  readonly port: number;
  /** Added to the ports in other zones. */
  readonly distance: number;
}

export const STORES = {
  PostgreSQL: postgresStore,
  Synod: (site: Site): Promise<Store> => synodStore(site, {}),
  "Synod with `maxAgeMs` and `catchUp`": (site: Site): Promise<Store> => synodStore(site, { maxAgeMs: 1000 }),
  "Synod with `connectSync`": (site: Site): Promise<Store> => syncStore(site, { sharesRounds: false }),
  "Synod with `async`": (site: Site): Promise<Store> => syncStore(site, { sharesRounds: true }),
};
export type StoreName = keyof typeof STORES;

async function replicaAt(
  { port, distance }: Site,
  options: { maxAgeMs?: number },
): Promise<ReplicatedDatabase> {
  const place = ownPlace();
  const members = Object.fromEntries(IDS.map((id) => [id, `127.0.0.1:${port + id + distance}`]));
  const database = openDatabase({ ...place, members, listen: place.members[place.id], ...options });
  await database.ready();
  return database;
}

async function leadershipOf(database: ReplicatedDatabase): ReturnType<Store["leadership"]> {
  // A replica that was blocked may not have heard of the last election yet.
  await database.catchUp();
  const { leader, ballot } = database.status();
  return { leader, ballot };
}

async function synodStore(site: Site, options: { maxAgeMs?: number }): Promise<Store> {
  const database = await replicaAt(site, options);
  const client = clientOn(site.packages, database.fetch);
  const queryOn =
    (executor: Executor): Query =>
    (sql, ...args) =>
      executor.execute({ sql, args });
  return {
    serial: "INTEGER",
    query: queryOn(client),
    async beginRequest() {
      if (options.maxAgeMs !== undefined) await database.catchUp();
    },
    async transact(statements) {
      const transaction = await client.transaction("write");
      for (const statement of statements) await queryOn(transaction)(...statement);
      await transaction.commit();
    },
    leadership: () => leadershipOf(database),
  };
}

/** Like an ORM, and like the other stores, it prepares a statement for each query. */
async function syncStore(site: Site, { sharesRounds }: { sharesRounds: boolean }): Promise<Store> {
  const database = await replicaAt(site, sharesRounds ? { maxAgeMs: 1000 } : {});
  const db = database.connectSync();
  const run = ([sql, ...args]: Statement): unknown => {
    const prepared = db.prepare(sql);
    // For better-sqlite3, `$1` is a parameter with the name "1".
    const values = Object.fromEntries(args.map((value, i) => [i + 1, value]));
    return prepared.reader ? prepared.all(values) : prepared.run(values);
  };
  const runAll = db.transaction((statements: readonly Statement[]) => {
    for (const statement of statements) run(statement);
  });
  return {
    serial: "INTEGER",
    query: async (...statement) =>
      sharesRounds && !statement[0].startsWith("SELECT") ? runAll.async([statement]) : run(statement),
    async beginRequest() {
      if (sharesRounds) await database.catchUp();
    },
    transact: async (statements) => (sharesRounds ? runAll.async(statements) : runAll(statements)),
    leadership: () => leadershipOf(database),
  };
}

/** The primary is in the zone of the first process. */
async function postgresStore({ packages, port, distance }: Site): Promise<Store> {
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
    async transact(statements) {
      const connection = await pool.connect();
      await connection.query("BEGIN");
      for (const [sql, ...args] of statements) await connection.query(sql, args);
      await connection.query("COMMIT");
      connection.release();
    },
    leadership: async () => ({ leader: 1, ballot: 0 }),
  };
}
