// `snapshot history`: shows which moments can be reached, and lists commits so that a user can find the wrong one.

import { resolve } from "node:path";
import { Command } from "commander";
import { printableLine } from "../../base/printable.js";
import { byProgress } from "../../library/node/backup/archive/chains.js";
import { type NamedPiece, seriesOf } from "../../library/node/backup/archive/piece-names.js";
import type { Reading } from "../../library/node/backup/places.js";
import { failedAt } from "../../library/node/backup/places.js";
import { NodeDisk } from "../../library/node/directory/node-disk.js";
import type { Archive } from "../../library/node/rewind/archive.js";
import { DirectoryLog } from "../../library/node/rewind/directory-log.js";
import { pointText, timeText } from "../../library/node/rewind/moment.js";
import {
  entriesAround,
  type ListedEntry,
  type Period,
  stretchesOf,
} from "../../library/node/rewind/period.js";
import { noArchive } from "../../library/node/rewind/rewinding.js";
import { commandsIn } from "../../library/node/rewind/route.js";
import { LATEST, type Scope } from "../../library/node/rewind/scope.js";
import { openArchive, sourceOf, withBackupAt } from "../../library/node/rewind/source.js";
import { type Span, spansOf } from "../../library/node/rewind/spans.js";
import type { Product } from "../../library/offline/product.js";
import type { Mark } from "../../library/replica/state/timeline.js";
import { UsageError } from "../failures.js";
import { counted } from "../format/counted.js";
import { productOfBackup, productOfLog } from "../offline/products.js";
import { checkedPlace, identityOption, mended, readingOf, warnOnce } from "../stored/backup-source.js";
import { MOMENT_HELP, momentFlag } from "./rewind-command.js";

const HELP = `
The source is the same as for snapshot rewind. Without --since and --until, this shows the periods that the log archive
covers, and any gaps. That needs no decryption key, and does not verify the archive segments. In a long archive, only
the newest part or the requested period is checked.

To undo a listed commit, rewind to the slot before it. The list shows everything in the log, including requests that
were rejected or retried, and commits whose time is unknown.
${MOMENT_HELP}`;

const HEADING = rowOf("TIME", "SLOT", "BYTES", "CHANGES");

interface HistoryFlags {
  readonly since?: string;
  readonly until?: string;
  readonly dataDir?: string;
}

export function historyCommand(): Command {
  const command = new Command("history")
    .description("Shows the points in time that you can recover to, or lists the commits in a period")
    .usage("<source> [--since <time>] [--until <time>]")
    .argument("[places...]")
    .option(
      "--since <time>",
      "list the commits since this time: a timestamp with a time zone, or a duration such as 10m",
    )
    .option("--until <time>", "list the commits up to this time")
    .option("--data-dir <dir>", "read the log from this member's data directory instead of a log archive")
    .addOption(identityOption())
    .addHelpText("after", HELP);
  return command.action(async () => {
    const flags = command.opts<HistoryFlags>();
    const [from = flags.dataDir, ...more] = command.args;
    if (!from || more.length > 0)
      throw new UsageError(
        "snapshot history requires one argument, the backup location. Put quotes around a time with a space",
      );
    const period = periodOf(flags);
    await mended(from, async () => {
      const { dataDir, reading } = sourceOf(checkedPlace(from), flags.dataDir, readingOf(command));
      if (dataDir !== undefined) return showDirectory(dataDir, period);
      return showArchive(from, reading, period).catch(failedAt(from));
    });
  });
}

function periodOf(flags: HistoryFlags): Period | null {
  if (flags.since === undefined && flags.until === undefined) return null;
  const timeOf = (text: string, flag: string): number => {
    const moment = momentFlag(text, flag);
    return moment.kind === "time" ? moment.time : Number.POSITIVE_INFINITY;
  };
  const since = flags.since === undefined ? 0 : timeOf(flags.since, "--since");
  const until = timeOf(flags.until ?? "latest", "--until");
  if (since < until) return { since, until };
  throw new UsageError("--since must be earlier than --until, as in --since 10m --until 5m");
}

async function showDirectory(dataDir: string, period: Period | null): Promise<void> {
  const product = await productOfLog(dataDir);
  await DirectoryLog.with(dataDir, NodeDisk.forReading(resolve(dataDir)), product.timeOf, async (log) => {
    const needs = log.after === 0 ? "no backup" : `a backup of slot ${log.after} or later`;
    console.log(`The log in ${dataDir} has slots ${log.after + 1}-${log.upTo}, so a rewind needs ${needs}`);
    if (period === null) return;
    await show(HEADING);
    await listCommits(entriesIn(log, period), product.reader());
    const caveat = log.caveatFor({ kind: "latest" });
    if (caveat !== null) warnOnce(caveat);
  });
}

async function* entriesIn(log: DirectoryLog, { since, until }: Period): AsyncGenerator<ListedEntry[]> {
  const mayBeIn = (time: number | undefined): boolean =>
    time === undefined || (time >= since && time <= until);
  for await (const { entries } of log.parts())
    yield entries.map((entry) => ({ ...entry, isInPeriod: mayBeIn(entry.time) }));
}

async function showArchive(from: string, reading: Reading, period: Period | null): Promise<void> {
  const scope: Scope = period === null ? LATEST : { by: "time", from: period.since, to: period.until };
  const archive = await openArchive(from, reading, scope);
  if (archive === null || archive.pieces.length === 0) throw noArchive(from, "--data-dir");
  const spans = spansOf(archive);
  for (const series of new Set(archive.pieces.map(seriesOf))) {
    console.log(`Cluster with the series ${series}:`);
    const pieces = archive.pieces.filter((piece) => seriesOf(piece) === series).sort(byProgress);
    const unlisted = archive.unlisted.filter((piece) => seriesOf(piece) === series).sort(byProgress);
    const isEarlier = (head: NamedPiece): boolean => byProgress(head, pieces[0]!) < 0;
    showUnlisted(unlisted.filter(isEarlier));
    let end: Mark | undefined;
    for (const span of spans.filter((each) => each.series === series)) {
      if (end !== undefined) console.log(`  GAP  ${rangeText(end, span.start)}`);
      end = span.end;
      console.log(`  from ${rangeText(span.start, end)}`);
      if (period !== null) await listSpan(archive, span, reading, period);
    }
    const last = pieces.at(-1)!;
    if (last.slot > (end?.slot ?? 0))
      console.log(`  GAP  up to ${pointText(last)}: an archive segment or a backup is missing`);
    showUnlisted(unlisted.filter((head) => !isEarlier(head)));
  }
}

function showUnlisted(heads: readonly NamedPiece[]): void {
  if (heads.length === 0) return;
  console.log(
    `  from ${pointText(heads[0]!)}: the log of ${counted(heads.length, "backup")}, which is checked only if --since and --until include it`,
  );
}

async function listSpan(archive: Archive, span: Span, reading: Reading, period: Period): Promise<void> {
  const chains = span.chains.filter(
    ({ pieces }) =>
      pieces.some(({ time }) => time >= period.since) && pieces.some(({ time }) => time <= period.until),
  );
  if (chains.length === 0) return;
  const product = await withBackupAt(archive.placeOf(chains.at(-1)!.backup), reading, productOfBackup);
  const read = product.reader();
  await show(HEADING);
  for await (const stretch of stretchesOf(archive, chains)) {
    if (stretch.isFork)
      await show(
        `  Another history after slot ${stretch.after}, in ${archive.placeOfPiece(stretch.chain.end)}:\n`,
      );
    await listCommits(entriesAround(archive, stretch, period, product.timeOf), read);
  }
}

function rangeText(start: Mark, end: Mark): string {
  return `${pointText(start)} to ${pointText(end)}`;
}

function rowOf(time: string, slot: string, bytes: string, changes: string): string {
  return `${`${time.padEnd(24)} ${slot.padStart(10)} ${bytes.padStart(10)}  ${changes}`.trimEnd()}\n`;
}

async function listCommits(
  parts: AsyncIterable<readonly ListedEntry[]>,
  read: ReturnType<Product["reader"]>,
): Promise<void> {
  for await (const entries of parts) {
    let rows = "";
    for (const { slot, value, time, isInPeriod } of entries) {
      const commits = commandsIn(value).flatMap((command) => read(command) ?? []);
      if (!isInPeriod) continue;
      for (const { bytes, changes } of commits)
        rows += rowOf(
          time === undefined ? "(no time)" : timeText(time),
          String(slot),
          String(bytes),
          printableLine(changes),
        );
    }
    await show(rows);
  }
}

/** It waits for a slow reader, such as a pager, so that a long list does not fill the memory. */
function show(text: string): Promise<unknown> {
  return new Promise((resolve) => process.stdout.write(text, resolve));
}
