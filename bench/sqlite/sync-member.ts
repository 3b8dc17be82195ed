// A replica that times the same code on `connectSync` and on better-sqlite3 with a file on the same disk.
import { createRequire } from "node:module";
import { type BetterSqlite3Module, openDatabase, type SyncDatabase } from "../../src/database/index.js";
import { answerParent, IDS, ownPlace } from "../../test/support/member-processes.js";
import { anyOf, INSERT, ITEM, READ, SCHEMA } from "./shop.js";

const ROWS = 100_000;
/** A look at the clock would be a noticeable part of one read. */
const READS_IN_BATCH = 1000;

const [packages, replicas] = process.argv.slice(5) as [string, string];
const place = ownPlace(IDS.slice(0, Number(replicas)));
const database = openDatabase(place);
void database.crashed.then((error) => Promise.reject(error));
await database.ready();

const Native: BetterSqlite3Module = createRequire(`${packages}/`)("better-sqlite3");
const file = new Native(`${place.dataDir}.db`).exec("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL");
const connections = { synod: database.connectSync(), file };

/** Repeats `step` for `ms`, and runs it at least once. */
function meanSeconds(ms: number, step: () => unknown): number {
  const startedAt = performance.now();
  let steps = 0;
  do {
    step();
    steps += 1;
  } while (performance.now() < startedAt + ms);
  return (performance.now() - startedAt) / 1000 / steps;
}

/** Each returns the seconds of one operation. `fill` makes the table for the others. */
const WORK = {
  fill(db: SyncDatabase): number {
    const insert = db.exec(`DROP TABLE IF EXISTS orders; ${SCHEMA}`).prepare(INSERT);
    const insertAll = db.transaction(() => {
      for (let i = 0; i < ROWS; i += 1) insert.run(ITEM, i);
    });
    return meanSeconds(0, insertAll);
  },
  read(db: SyncDatabase, ms: number): number {
    const read = db.prepare(READ);
    const readBatch = (): void => {
      for (let i = 0; i < READS_IN_BATCH; i += 1) read.get(anyOf(ROWS));
    };
    return meanSeconds(ms, readBatch) / READS_IN_BATCH;
  },
  commit(db: SyncDatabase, ms: number): number {
    const insert = db.prepare(INSERT);
    return meanSeconds(ms, () => insert.run(ITEM, Date.now()));
  },
};
export type Work = keyof typeof WORK;

const requests = {
  leader: () => database.status().leader,
  measure: (side: keyof typeof connections, work: Work, ms: number) => WORK[work](connections[side], ms),
};
export type Requests = typeof requests;
answerParent(requests);
