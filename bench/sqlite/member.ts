// A replica of the benchmark. It answers each message of its parent, and makes its own load.

import { createWriteStream } from "node:fs";
import { pipeline } from "node:stream/promises";
import { createReplica } from "../../src/index.js";
import { sqliteMachine } from "../../src/sqlite/index.js";
import { driver } from "../../src/sqlite/machines-for-tests.js";
import { answerParent, ownPlace } from "../../test/support/member-processes.js";
import { anyOf, INSERT, ITEM, READ, SCHEMA } from "./shop.js";

export interface Measured {
  readonly perSecond: number;
  readonly longestMs: number;
  /** Microseconds of CPU that this process took for each call. */
  readonly cpuMicros: number;
}

/** A command that fills the database has a fifth of its rows' bytes, so that the log has to drop its beginning. */
const FILLING = { rows: 1000, rowBytes: 1000, commandBytes: 200_000 };

const machine = sqliteMachine({
  driver,
  migrations: [SCHEMA],
  commands: {
    insert: (db, item: string, { now }) => db.prepare(INSERT).run(item, now).lastInsertRowid,
    update: (db, id: number, { now }) =>
      db.prepare("UPDATE orders SET at = ? WHERE id = ?").run(now, id).changes,
    fill(db, text: string) {
      for (let i = 0; i < FILLING.rows; i += 1)
        db.prepare(INSERT).run(text.slice(i, i + FILLING.rowBytes), i);
    },
  },
  queries: {
    read: (db, id: number) => db.prepare(READ).get(id),
    rows: (db) => db.prepare<{ n: number }>("SELECT coalesce(max(id), 0) AS n FROM orders").get()!.n,
  },
});
const replica = createReplica({ ...ownPlace(), machine });
void replica.crashed.then((error) => Promise.reject(error));
await replica.ready();

let isLoading = false;
const requests = {
  status: async () => replica.status(),
  /** Runs until `stop`. */
  async load(kind: "insert" | "update" | "read", inFlight: number): Promise<Measured> {
    isLoading = true;
    const rows = await replica.queries.rows();
    const call = {
      insert: () => replica.commands.insert(ITEM),
      update: () => replica.commands.update(anyOf(rows)),
      read: () => replica.queries.read(anyOf(rows)),
    }[kind];
    const startedAt = performance.now();
    const usedBefore = process.cpuUsage();
    let done = 0;
    let longestMs = 0;
    const caller = async () => {
      for (let at = performance.now(); isLoading; done += 1) {
        await call();
        const before = at;
        at = performance.now();
        longestMs = Math.max(longestMs, at - before);
      }
    };
    await Promise.all(Array.from({ length: inFlight }, caller));
    const { user, system } = process.cpuUsage(usedBefore);
    return {
      perSecond: (1000 * done) / (performance.now() - startedAt),
      longestMs,
      cpuMicros: (user + system) / done,
    };
  },
  async stop() {
    isLoading = false;
  },
  async fill(megabytes: number) {
    const text = "x".repeat(FILLING.commandBytes);
    let left = megabytes;
    const filler = async () => {
      while (left-- > 0) await replica.commands.fill(text);
    };
    await Promise.all([filler(), filler(), filler()]);
  },
  async backUp(path: string) {
    const { pieces, bytes } = await replica.snapshot();
    await pipeline(pieces, createWriteStream(path));
    return bytes;
  },
};
export type Requests = typeof requests;
answerParent(requests);
