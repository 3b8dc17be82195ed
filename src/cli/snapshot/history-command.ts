// `snapshot history`: shows which moments can be reached, and lists commits so that a user can find the wrong one.

import { resolve } from "node:path";
import { Command } from "commander";
import { byProgress } from "../../library/node/backup/archive/chains.js";
import type { Reading } from "../../library/node/backup/places.js";
import { failedAt } from "../../library/node/backup/places.js";
import { NodeDisk } from "../../library/node/directory/node-disk.js";
import { seriesOf } from "../../library/node/rewind/archive.js";
import { DirectoryLog } from "../../library/node/rewind/directory-log.js";
import { pointText, timeText } from "../../library/node/rewind/moment.js";
import { noArchive } from "../../library/node/rewind/rewinding.js";
import type { LogPart } from "../../library/node/rewind/route.js";
import { commandsIn } from "../../library/node/rewind/route.js";
import { openArchive, sourceOf, withBackupAt } from "../../library/node/rewind/source.js";
import { partsBetween, spansOf } from "../../library/node/rewind/spans.js";
import type { Mark } from "../../library/replica/state/timeline.js";
import { UsageError } from "../failures.js";
import { printableLine } from "../sql/printable.js";
import { checkedPlace, identityOption, mended, readingOf } from "./backup-source.js";
import type { Product } from "./products.js";
import { productOfBackup, productOfDirectory } from "./products.js";
import { momentFlag } from "./rewind-command.js";

const HELP = `
The source is as for snapshot rewind. Without --since and --until, this shows what the archive covers, and its gaps.
That needs no key, and does not verify the pieces.

To undo a commit in the list, rewind to the slot before it. The list has all that is in the log, including requests
that were refused or repeated.`;

interface HistoryFlags {
  readonly since?: string;
  readonly until?: string;
  readonly dataDir?: string;
}

/** In milliseconds since 1970. */
interface Period {
  readonly since: number;
  readonly until: number;
}

export function historyCommand(): Command {
  const command = new Command("history")
    .description("Shows the moments to which you can rewind, or lists the commits of a period")
    .usage("<source> [--since <time>] [--until <time>]")
    .argument("[places...]")
    .option(
      "--since <time>",
      "list the commits from this time with its zone, or of a span before now such as 10m",
    )
    .option("--until <time>", "list the commits up to this time")
    .option("--data-dir <dir>", "data directory of a member, whose log is read in place of an archive")
    .addOption(identityOption())
    .addHelpText("after", HELP);
  return command.action(async () => {
    const flags = command.opts<HistoryFlags>();
    const [from = flags.dataDir, ...more] = command.args;
    if (!from || more.length > 0)
      throw new UsageError(
        "snapshot history requires one argument, the place of the backups. Put quotes around a time with a space",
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
  const product = await productOfDirectory(dataDir);
  await DirectoryLog.with(dataDir, NodeDisk.forReading(resolve(dataDir)), product.timeOf, async (log) => {
    const needs = log.after === 0 ? "no backup" : `a backup of slot ${log.after} or later`;
    console.log(`The log in ${dataDir} has slots ${log.after + 1}-${log.upTo}, so a rewind needs ${needs}`);
    if (period !== null) await listCommits(log.parts(), product, period);
  });
}

async function showArchive(from: string, reading: Reading, period: Period | null): Promise<void> {
  const archive = await openArchive(from, reading);
  if (archive === null || archive.pieces.length === 0) throw noArchive(from, "--data-dir");
  const spans = spansOf(archive);
  for (const series of new Set(archive.pieces.map(seriesOf))) {
    console.log(`Cluster with the series ${series}:`);
    let end: Mark | undefined;
    for (const span of spans.filter((each) => each.series === series)) {
      if (end !== undefined) console.log(`  GAP  ${rangeText(end, span.start)}`);
      end = span.end;
      console.log(`  from ${rangeText(span.start, end)}`);
      if (period === null || end.time < period.since || span.start.time > period.until) continue;
      const product = await withBackupAt(
        archive.placeOf(span.chains.at(-1)!.backup),
        reading,
        productOfBackup,
      );
      await listCommits(partsBetween(archive, span, period.since, period.until), product, period);
    }
    const last = archive.pieces
      .filter((piece) => seriesOf(piece) === series)
      .sort(byProgress)
      .at(-1)!;
    if (last.slot > (end?.slot ?? 0))
      console.log(`  GAP  up to ${pointText(last)}: a piece or a backup is missing`);
  }
}

function rangeText(start: Mark, end: Mark): string {
  return `${pointText(start)} to ${pointText(end)}`;
}

async function listCommits(
  parts: AsyncIterable<LogPart>,
  product: Product,
  { since, until }: Period,
): Promise<void> {
  const read = product.reader();
  const rowOf = (time: string, slot: string, bytes: string, changes: string): string =>
    `${`${time.padEnd(24)} ${slot.padStart(10)} ${bytes.padStart(10)}  ${changes}`.trimEnd()}\n`;
  await show(rowOf("TIME", "SLOT", "BYTES", "CHANGES"));
  for await (const { entries } of parts) {
    let rows = "";
    for (const { slot, value, time } of entries) {
      const commits = commandsIn(value).flatMap((command) => read(command) ?? []);
      if (time !== undefined && (time < since || time > until)) continue;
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
