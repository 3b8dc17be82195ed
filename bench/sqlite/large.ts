// Heavy work on a large database of `openDatabase`, beside steady calls on all replicas, and on a plain file.
import { copyFileSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pagesFolder } from "../../src/database/blocks/files/node-disk.js";
import { plainDatabase } from "../../src/sqlite/machines-for-tests.js";
import { ormPackages } from "../../test/orms/packages.js";
import { freePorts } from "../../test/support/free-port.js";
import { IDS, MemberProcesses } from "../../test/support/member-processes.js";
import { stopAll } from "../../test/support/process.js";
import { scratchFolder } from "../../test/support/scratch-folder.js";
import type { Observed, Requests } from "./large-member.js";
import { filling, ROWS_PER_MEGABYTE, WORK } from "./large-work.js";

type Replicas = MemberProcesses<Requests>;

async function secondsOf(work: () => unknown): Promise<number> {
  const startedAt = performance.now();
  await work();
  return (performance.now() - startedAt) / 1000;
}

export async function benchLargeDatabase(megabytes: number): Promise<void> {
  const rows = megabytes * ROWS_PER_MEGABYTE;
  const folder = scratchFolder();
  const plain = plainDatabase(join(folder, "plain.db"));
  const first = join(folder, "first.db");
  plain.exec(filling(rows));
  copyFileSync(join(folder, "plain.db"), first);
  plain.exec("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA cache_size = -8192");
  const plainSeconds = new Map<string, number>();
  for (const [name, script] of Object.entries(WORK))
    plainSeconds.set(name, await secondsOf(() => plain.exec(script(rows))));
  plain.close();
  const program = new URL("./large-member.js", import.meta.url);
  const given = [await ormPackages(), first, String(rows)];
  try {
    await onReplicas(new MemberProcesses(program, await freePorts(IDS), ...given), plainSeconds);
  } finally {
    await stopAll();
  }
}

async function onReplicas(replicas: Replicas, plainSeconds: ReadonlyMap<string, number>): Promise<void> {
  console.log(
    "| work | takes | a plain file | ratio | event loop blocked | slowest read | failed reads | elections | memory |\n|---|---|---|---|---|---|---|---|---|",
  );
  await measure(replicas, "three replicas start from the file", () =>
    Promise.all(IDS.map((id) => replicas.start(id))),
  );
  const { leader } = await replicas.ask(1, "status");
  const away = IDS.find((id) => id !== leader)!;
  for (const [name, seconds] of plainSeconds)
    await measure(replicas, name, () => replicas.ask(leader, "run", name), seconds);
  await measure(replicas, "a backup", () => replicas.ask(leader, "backUp", join(replicas.folder, "backup")));
  await replicas.kill(away);
  // Without its pages, it needs a copy of the whole database.
  rmSync(pagesFolder(join(replicas.folder, String(away))), { recursive: true });
  await measure(replicas, "a replica catches up", () => replicas.start(away));
  const after = await replicas.ask(away, "status");
  console.log(`snapshots installed: ${after.counters.snapshotsInstalled}`);
}

/** Prints a row, with the worst that any replica has seen until all had saved the result. */
async function measure(replicas: Replicas, name: string, work: () => unknown, plain?: number): Promise<void> {
  const seconds = await secondsOf(work);
  await untilSaved(replicas);
  const reports = await Promise.all(IDS.map((id) => replicas.ask(id, "report")));
  const worst = (field: keyof Observed): number =>
    Math.round(Math.max(...reports.map((each) => each[field])));
  const cells = [
    name,
    `${seconds.toFixed(1)} s`,
    ...(plain === undefined ? ["", ""] : [`${plain.toFixed(1)} s`, (seconds / plain).toFixed(1)]),
    `${worst("blockedMs")} ms`,
    `${worst("readMs")} ms`,
    worst("failedReads"),
    worst("elections"),
    `${Math.round(worst("residentBytes") / 1e6)} MB`,
  ];
  console.log(`| ${cells.join(" | ")} |`);
}

/** A large transaction has a journal of its own until its blocks are in place. */
async function untilSaved({ folder }: Replicas): Promise<void> {
  const isSaving = (id: number): boolean =>
    readdirSync(pagesFolder(join(folder, String(id)))).some((name) => /journal-[1-9]/.test(name));
  do await sleep(1000);
  while (IDS.some(isSaving));
}
