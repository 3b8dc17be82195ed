// Decides which member takes the scheduled backups. Each one with a directory for them reports to the leader every
// second. Nothing of this is in the log: if two members ever have the turn at once, there is one backup too many.

import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import { hearReports, type Reporter } from "../../replica/calls/leader-reports.js";
import { Topic } from "../../replica/calls/questions.js";
import type { Clock } from "../../replica/ports.js";

/** A member that is silent for `keptMs` loses its turn. */
export const BACKUPS = { topic: Topic.backups, keptMs: 5_000, decode: decodeReport };
/** A new leader listens for this long before it gives anybody the turn. */
const LISTEN_MS = 2_500;

/** From the worst claim to the turn to the best. */
export const Activity = { unable: 0, idle: 1, saving: 2 } as const;

/** Times are in milliseconds since 1970; 0 means never. */
export interface BackupReport {
  readonly id: number;
  readonly activity: number;
  /** Whether it begins a backup at once if it gets the turn. */
  readonly isDue: boolean;
  /** Of the cluster's last backup, as far as this member knows. */
  readonly lastAt: number;
  /** Of the last one that it took itself. */
  readonly ownAt: number;
  /** Of its last failure, unless a backup has succeeded since. */
  readonly failedAt: number;
  /** Only from a member that archives the log, which it does once all members know this field. */
  readonly archive?: ArchiveProgress | undefined;
}

/** What a member knows about the cluster's archive. */
export interface ArchiveProgress {
  /** Its last slot; 0 if none is known. */
  readonly upTo: number;
  /** How long ago it last lacked nothing. */
  readonly ageMs: number;
}

/** The progress is that of the member with the turn. */
export interface ArchiveTurn extends ArchiveProgress {
  readonly isYours: boolean;
}

export interface BackupTurn {
  readonly isYours: boolean;
  /** What each member knows about the cluster's last backup. */
  readonly lastTimes: readonly number[];
  /** Only for a report with `archive`, and only once the leader has decided. */
  readonly archive?: ArchiveTurn;
}

/** Any member may lead, so this is for all of them, including witnesses and those without a backup directory. */
export function assignBackupTurns(
  replica: Pick<Reporter, "answerQuestions">,
  clock: Pick<Clock, "now">,
): void {
  hearReports(replica, clock, BACKUPS, (report, recent, listenedMs) => {
    const all = [...recent.values()].sort(byClaim);
    const isYours = report.isDue && all[0]!.id === report.id && listenedMs >= LISTEN_MS;
    if (isYours) recent.set(report.id, { ...report, activity: Activity.saving });
    const numbers = [Number(isYours), ...all.map(({ lastAt }) => lastAt)];
    if (report.archive === undefined) return encode(numbers);
    // Until all have reported, nobody gets the turn for the archive, and nobody loses it.
    const isDecided = listenedMs >= LISTEN_MS;
    const { id, archive = report.archive } = all.find((each) => each.archive !== undefined) ?? report;
    return encode([isDecided ? id : 0, archive.upTo, archive.ageMs, ...numbers]);
  });
}

/** The turn stays with one member while it can, so that directories that are not shared do not all fill up. */
function byClaim(a: BackupReport, b: BackupReport): number {
  const archives = ({ archive }: BackupReport): number => Number(archive !== undefined);
  return (
    b.activity - a.activity ||
    a.failedAt - b.failedAt ||
    archives(b) - archives(a) ||
    b.ownAt - a.ownAt ||
    a.id - b.id
  );
}

export function encodeReport(report: BackupReport): Uint8Array {
  const { id, activity, isDue, lastAt, ownAt, failedAt, archive } = report;
  const progress = archive === undefined ? [] : [archive.upTo, archive.ageMs];
  return encode([id, activity, Number(isDue), lastAt, ownAt, failedAt, ...progress]);
}

function decodeReport(bytes: Uint8Array): BackupReport {
  const [id = 0, activity = 0, isDue, lastAt = 0, ownAt = 0, failedAt = 0, upTo, ageMs = 0] = decode(bytes);
  const archive = upTo === undefined ? undefined : { upTo, ageMs };
  return { id, activity, isDue: isDue === 1, lastAt, ownAt, failedAt, archive };
}

/** `report` is the one that this answers. */
export function decodeTurn(bytes: Uint8Array, report: BackupReport): BackupTurn {
  const numbers = decode(bytes);
  const [archiver = 0, upTo = 0, ageMs = 0] = report.archive === undefined ? [] : numbers.splice(0, 3);
  const [isYours, ...lastTimes] = numbers;
  const archive = archiver !== 0 && { archive: { isYours: archiver === report.id, upTo, ageMs } };
  return { isYours: isYours === 1, lastTimes, ...archive };
}

function encode(numbers: readonly number[]): Uint8Array {
  const writer = new ByteWriter(64);
  for (const number of numbers) writer.u53(number);
  return writer.finish();
}

function decode(bytes: Uint8Array): number[] {
  const reader = new ByteReader(bytes);
  const numbers: number[] = [];
  while (reader.remaining > 0 && !reader.failed) numbers.push(reader.u53());
  return numbers;
}
