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
}

export interface BackupTurn {
  readonly isYours: boolean;
  /** What each member knows about the cluster's last backup. */
  readonly lastTimes: readonly number[];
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
    return encode([Number(isYours), ...all.map(({ lastAt }) => lastAt)]);
  });
}

/** The turn stays with one member while it can, so that directories that are not shared do not all fill up. */
function byClaim(a: BackupReport, b: BackupReport): number {
  return b.activity - a.activity || a.failedAt - b.failedAt || b.ownAt - a.ownAt || a.id - b.id;
}

export function encodeReport({ id, activity, isDue, lastAt, ownAt, failedAt }: BackupReport): Uint8Array {
  return encode([id, activity, Number(isDue), lastAt, ownAt, failedAt]);
}

function decodeReport(bytes: Uint8Array): BackupReport {
  const [id = 0, activity = 0, isDue, lastAt = 0, ownAt = 0, failedAt = 0] = decode(bytes);
  return { id, activity, isDue: isDue === 1, lastAt, ownAt, failedAt };
}

export function decodeTurn(bytes: Uint8Array): BackupTurn {
  const [isYours, ...lastTimes] = decode(bytes);
  return { isYours: isYours === 1, lastTimes };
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
