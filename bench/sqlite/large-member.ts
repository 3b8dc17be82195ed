// A replica of a large database, which notes what heavy work does to its steady calls, its event loop and its memory.
import { createWriteStream } from "node:fs";
import { pipeline } from "node:stream/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { openDatabase } from "../../src/database/index.js";
import { answerParent, ownPlace } from "../../test/support/member-processes.js";
import { WORK } from "./large-work.js";
import { clientOn } from "./libsql-client.js";
import { anyOf, READ } from "./shop.js";

/** The worst since the last report. */
export interface Observed {
  blockedMs: number;
  residentBytes: number;
  readMs: number;
  failedReads: number;
  elections: number;
}

const TICK_MS = 5;
const PAUSE_MS = 20;
/** Writers wait for the heavy work, however long that takes. */
const PATIENCE_MS = 3_600_000;

const [packages, restore, rowsText] = process.argv.slice(5) as [string, string, string];
const rows = Number(rowsText);
const nothing = (): Observed => ({ blockedMs: 0, residentBytes: 0, readMs: 0, failedReads: 0, elections: 0 });
let observed = nothing();

const database = openDatabase({
  ...ownPlace(),
  restore,
  busyTimeoutMs: PATIENCE_MS,
  statementTimeoutMs: PATIENCE_MS,
});
void database.crashed.then((error) => Promise.reject(error));
const client = clientOn(packages, database.fetch);

async function observe(): Promise<void> {
  for (;;) {
    const dueAt = performance.now() + TICK_MS;
    await sleep(TICK_MS);
    observed.blockedMs = Math.max(observed.blockedMs, performance.now() - dueAt);
    observed.residentBytes = Math.max(observed.residentBytes, process.memoryUsage.rss());
  }
}

async function keepReading(): Promise<void> {
  for (; ; await sleep(PAUSE_MS)) {
    const startedAt = performance.now();
    await client.execute({ sql: READ, args: [anyOf(rows)] }).catch(() => {
      observed.failedReads += 1;
    });
    observed.readMs = Math.max(observed.readMs, performance.now() - startedAt);
  }
}

/** A write that fails ends the process. */
async function keepWriting(): Promise<void> {
  for (; ; await sleep(5 * PAUSE_MS)) await client.execute("INSERT INTO visits (at) VALUES (unixepoch())");
}

void observe();
await database.ready();
let { ballot } = database.status();
void keepReading();
void keepWriting();

const requests = {
  status: async () => database.status(),
  async run(name: string): Promise<void> {
    const { blockedMs } = observed;
    const script = WORK[name]!(rows);
    // Generating a dump blocks the event loop too, but is no work of the database.
    await sleep(2 * TICK_MS);
    observed.blockedMs = blockedMs;
    await client.executeMultiple(script);
  },
  backUp: async (path: string) => pipeline((await database.snapshot()).pieces, createWriteStream(path)),
  async report(): Promise<Observed> {
    const found = observed;
    observed = nothing();
    found.elections = Number(database.status().ballot !== ballot);
    ({ ballot } = database.status());
    return found;
  },
};
export type Requests = typeof requests;
answerParent(requests);
