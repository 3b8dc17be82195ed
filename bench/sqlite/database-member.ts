// A process of the benchmark of the database, which makes its own load through `@libsql/client`. Its argument `form`
// names the function that makes its replica, or is `alone` for the baseline. A folder for an archive may follow.
import { openDatabase } from "../../src/database/index.js";
import { createDatabase } from "../../src/sqlite/index.js";
import { answerParent, ownPlace } from "../../test/support/member-processes.js";
import { clientOn, type Executor } from "./libsql-client.js";
import { plainFetch } from "./plain-fetch.js";
import { anyOf, INSERT, ITEM, READ, SCHEMA } from "./shop.js";

const [packages, form, archive] = process.argv.slice(5);
const place = { ...ownPlace(), ...(archive && { backups: { to: archive, logEveryMs: 1000 } }) };
const database = form === "alone" ? null : (form === "openDatabase" ? openDatabase : createDatabase)(place);
void database?.crashed.then((error) => Promise.reject(error));
await database?.ready();
const client = clientOn(packages!, database?.fetch ?? plainFetch(`${place.dataDir}.db`));

const insert = (into: Executor) => into.execute({ sql: INSERT, args: [ITEM, Date.now()] });
const read = (from: Executor, rows: number) => from.execute({ sql: READ, args: [anyOf(rows)] });
const countRows = async () => (await client.execute("SELECT max(id) AS n FROM orders")).rows[0]!.n!;

async function transact(rows: number): Promise<void> {
  const transaction = await client.transaction("write");
  const [order] = (await read(transaction, rows)).rows;
  await transaction.execute({
    sql: "UPDATE orders SET at = ? WHERE id = ?",
    args: [order!.at! + 1, order!.id],
  });
  await insert(transaction);
  await transaction.commit();
}

const requests = {
  isLeader: async () => database?.status().role === "leader",
  countRows,
  slot: async () => database!.status().appliedUpTo,
  async create() {
    await client.execute(SCHEMA);
    await insert(client);
  },
  /** Resolves with the calls per second. A call that fails ends the process. */
  async load(kind: "insert" | "read" | "transaction", inFlight: number, ms: number): Promise<number> {
    const rows = await countRows();
    const call = {
      insert: () => insert(client),
      read: () => read(client, rows),
      transaction: () => transact(rows),
    }[kind];
    const startedAt = performance.now();
    let done = 0;
    const caller = async (): Promise<void> => {
      for (; performance.now() < startedAt + ms; done += 1) await call();
    };
    await Promise.all(Array.from({ length: inFlight }, caller));
    return (1000 * done) / (performance.now() - startedAt);
  },
  /** Resolves with the milliseconds that one transaction takes, while others read on the same replica. */
  async longTransaction(statements: number, readers: number): Promise<number> {
    const rows = await countRows();
    let isOver = false;
    const reader = async (): Promise<void> => {
      while (!isOver) await read(client, rows);
    };
    const reading = Promise.all(Array.from({ length: readers }, reader));
    const startedAt = performance.now();
    const transaction = await client.transaction("write");
    for (let i = 0; i < statements; i += 1) await insert(transaction);
    await transaction.commit();
    const ms = performance.now() - startedAt;
    isOver = true;
    await reading;
    return ms;
  },
};
export type Requests = typeof requests;
answerParent(requests);
