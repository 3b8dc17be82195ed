// `npm run bench -- sqlite`: its parts, and that of named commands: on three replicas beside SQLite alone, or, with
// `--megabytes`, what a backup and a replica that catches up cost the commands of a large database.

import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { extractDatabase } from "../../src/sqlite/index.js";
import { plainDatabase } from "../../src/sqlite/machines-for-tests.js";
import { freePorts } from "../../test/support/free-port.js";
import { IDS, MemberProcesses } from "../../test/support/member-processes.js";
import { stopAll } from "../../test/support/process.js";
import { wholeNumber } from "../arguments.js";
import { median } from "../median.js";
import { benchArchive } from "./archive.js";
import { benchDatabase } from "./database.js";
import { benchLargeDatabase } from "./large.js";
import type { Measured, Requests } from "./member.js";
import { anyOf, INSERT, ITEM, READ, SCHEMA } from "./shop.js";
import { benchSync } from "./sync.js";
import { benchBusyApplication } from "./zones/busy.js";
import { benchSharedRounds, benchZones } from "./zones/zones.js";

const COUNTS = [1, 100, 1000];
const RUNS = 3;
/** Of the updates beside a backup. */
const IN_FLIGHT = 10;

class Members extends MemberProcesses<Requests> {
  leader = 1;

  /** Measures a load at the leader for as long as `during` runs. */
  async measure(load: Parameters<Requests["load"]>, during: () => Promise<unknown>): Promise<Measured> {
    const stopped = during().then(() => this.ask(this.leader, "stop"));
    const [measured] = await Promise.all([this.ask(this.leader, "load", ...load), stopped]);
    return measured;
  }
}

/** Returns the exit status. */
export async function benchSqlite(args: string[]): Promise<number> {
  const text = { type: "string" } as const;
  const options = { seconds: { ...text, default: "3" }, megabytes: text, part: text } as const;
  const { values } = parseArgs({ args, options });
  const ms = 1000 * wholeNumber("seconds", values.seconds, 1);
  const megabytes = values.megabytes === undefined ? null : wholeNumber("megabytes", values.megabytes, 1);
  const { part } = values;
  const parts: Record<string, () => Promise<void>> = {
    commands: () => benchCommands(ms, megabytes),
    application: () => benchBusyApplication(ms),
    database: () => benchDatabase(ms),
    sync: () => benchSync(ms),
    large: () => benchLargeDatabase(megabytes ?? 1000),
    archive: () => benchArchive(ms),
    postgresql: () => benchZones(ms),
    async: () => benchSharedRounds(ms),
  };
  if (part !== undefined && !Object.hasOwn(parts, part)) {
    console.error(`Error: --part must be one of ${Object.keys(parts).join(", ")}, not ${part}`);
    return 2;
  }
  for (const [name, run] of Object.entries(parts)) if (part === undefined || part === name) await run();
  return 0;
}

async function benchCommands(ms: number, megabytes: number | null): Promise<void> {
  const members = new Members(new URL("./member.js", import.meta.url), await freePorts(IDS));
  try {
    await Promise.all(IDS.map((id) => members.start(id)));
    members.leader = (await members.ask(1, "status")).leader;
    await (megabytes === null ? rates(members, ms) : large(members, ms, megabytes));
  } finally {
    await stopAll();
  }
}

const shown = (number: number): string => Math.round(number).toLocaleString("en");

async function rates(members: Members, ms: number): Promise<void> {
  const alone = aloneIn(members.folder, ms);
  await members.measure(["insert", 1000], () => sleep(ms)); // Warms up the compilers.
  console.log(
    "| | in flight | three replicas | leader's CPU | longest wait | SQLite alone | ratio |\n|---|---|---|---|---|---|---|",
  );
  for (const kind of ["insert", "read"] as const) {
    for (const count of COUNTS) {
      const runs: Measured[] = [];
      const limits: number[] = [];
      for (let run = 0; run < RUNS; run += 1) {
        runs.push(await members.measure([kind, count], () => sleep(ms)));
        limits.push(alone(kind, count));
      }
      const rate = median(runs.map(({ perSecond }) => perSecond));
      const limit = median(limits);
      const cpu = median(runs.map(({ cpuMicros }) => cpuMicros));
      const longest = Math.max(...runs.map(({ longestMs }) => longestMs));
      const cells = [
        shown(count),
        `${shown(rate)}/s`,
        `${shown(cpu)} µs`,
        `${shown(longest)} ms`,
        `${shown(limit)}/s`,
      ];
      console.log(`| ${kind}s | ${cells.join(" | ")} | ${(rate / limit).toFixed(2)} |`);
    }
  }
}

/** Returns a function that measures statements per second, `count` in each transaction, with a sync for each commit. */
function aloneIn(folder: string, ms: number): (kind: "insert" | "read", count: number) => number {
  const db = plainDatabase(join(folder, "alone.db"));
  db.exec(`PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA cache_size = -32768; ${SCHEMA}`);
  const [begin, commit, insert, read] = ["BEGIN", "COMMIT", INSERT, READ].map((sql) => db.prepare(sql));
  let rows = 0;
  return (kind, count) => {
    const startedAt = performance.now();
    let done = 0;
    // A third of the time is enough, and keeps this table about as large as the replicas'.
    for (; performance.now() < startedAt + ms / 3; done += count) {
      begin!.run();
      for (let i = 0; i < count; i += 1) {
        if (kind === "read") read!.get(anyOf(rows));
        else rows = insert!.run(ITEM, Date.now()).lastInsertRowid;
      }
      commit!.run();
    }
    return (1000 * done) / (performance.now() - startedAt);
  };
}

async function large(members: Members, ms: number, megabytes: number): Promise<void> {
  const { leader, folder } = members;
  const away = IDS.find((id) => id !== leader)!;
  const backup = join(folder, "backup");
  const file = join(folder, "backup.db");
  await members.kill(away);
  await members.ask(leader, "fill", megabytes);
  const { ballot } = await members.ask(leader, "status");
  console.log("| meanwhile | takes | updates | longest wait |\n|---|---|---|---|");
  for (const [name, during] of Object.entries({
    nothing: () => sleep(ms),
    "a replica catches up": () => members.start(away),
    "a backup of the leader": () => members.ask(leader, "backUp", backup),
  })) {
    const startedAt = performance.now();
    const { perSecond, longestMs } = await members.measure(["update", IN_FLIGHT], during);
    const seconds = (performance.now() - startedAt) / 1000;
    console.log(`| ${name} | ${shown(seconds)} s | ${shown(perSecond)}/s | ${shown(longestMs)} ms |`);
  }
  const { counters } = await members.ask(away, "status");
  const isSameLeader = (await members.ask(leader, "status")).ballot === ballot;
  console.log(
    `snapshots installed: ${counters.snapshotsInstalled}; elections: ${isSameLeader ? "none" : "some"}`,
  );
  await stopAll();
  await extractDatabase(backup, file);
  const db = plainDatabase(file);
  const facts = ["SELECT count(*) AS rows FROM orders", "PRAGMA quick_check"].map((sql) =>
    db.prepare(sql).get(),
  );
  console.log(`the backup: ${JSON.stringify(facts)}`);
  db.close();
}
