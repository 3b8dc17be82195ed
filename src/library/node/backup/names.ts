// The names that backups get in a directory or under a prefix.
import { createHash } from "node:crypto";

/** The time in UTC, and for a scheduled backup its series and the id of the replica that wrote it. */
const NAME = /^synod-(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z(?:-([\da-f]{8})-(\d+))?\.snap(?:\.age)?$/;

export const NAME_START = "synod-";

/** A backup that is further in the future was dated by a wrong clock. */
export const SKEW_MS = 60_000;

export interface NamedBackup {
  readonly name: string;
  /** In milliseconds since 1970. */
  readonly at: number;
  /** The same for all scheduled backups of a cluster. One by hand has it in its name only in a folder. */
  readonly series: string | undefined;
  /** 0 for one that was saved by hand. */
  readonly replica: number;
}

export function backupName(
  at: number,
  isEncrypted: boolean,
  by?: { series: string; replica: number },
): string {
  const time = new Date(at).toISOString().replace(/[-:]|\.\d+/g, "");
  return `${NAME_START}${time}${by ? `-${by.series}-${by.replica}` : ""}.snap${isEncrypted ? ".age" : ""}`;
}

export function isEncryptedName(name: string): boolean {
  return name.endsWith(".age");
}

/** Null for any other name. */
export function parseBackupName(name: string): NamedBackup | null {
  const [match, year, month, day, hour, minute, second, series, replica = 0] = NAME.exec(name) ?? [];
  const at = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`);
  if (match === undefined || Number.isNaN(at)) return null;
  return { name, at, series, replica: Number(replica) };
}

/** The series of 0.4.0 and earlier. A cluster that is formed again after losing all its disks has another one. */
export function foundingSeriesOf(cluster: {
  readonly clusterId: string;
  readonly diskIds: readonly string[];
}): string {
  const ids = [cluster.clusterId, ...cluster.diskIds];
  return createHash("sha256").update(ids.join()).digest("hex").slice(0, 8);
}
