// Decides which member takes the scheduled backups. Each one with a directory for them reports to the leader every
// second. Nothing of this is in the log: if two members ever have the turn at once, there is one backup too many.
import { ByteReader, ByteWriter } from "../../base/bytes.js";
import type { Clock } from "../../library/replica/ports.js";

/** As with the topic of alarms, a leader that does not know it has no answer, so it needs no protocol version. */
export const BACKUP_TOPIC = 70;
export const REPORT_MS = 1_000;
/** A member that is silent for this long loses its turn. */
const KEPT_MS = 5_000;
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
  replica: { answerQuestions(answer: (question: Uint8Array) => Promise<Uint8Array>, topic: number): void },
  clock: Pick<Clock, "now">,
): void {
  const reports = new Map<number, BackupReport & { readonly heardAt: number }>();
  let listeningSince = 0;
  replica.answerQuestions(async (question) => {
    const report = decodeReport(question);
    const now = clock.now();
    for (const [id, { heardAt }] of reports) if (now - heardAt > KEPT_MS) reports.delete(id);
    if (reports.size === 0) listeningSince = now;
    reports.set(report.id, { ...report, heardAt: now });
    const all = [...reports.values()].sort(byClaim);
    const isYours = report.isDue && all[0]!.id === report.id && now - listeningSince >= LISTEN_MS;
    if (isYours) reports.set(report.id, { ...report, activity: Activity.saving, heardAt: now });
    return encode([Number(isYours), ...all.map(({ lastAt }) => lastAt)]);
  }, BACKUP_TOPIC);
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
