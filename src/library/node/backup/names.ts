// The names that backups get in a directory or under a prefix.

/** The time in UTC, and for a scheduled backup its series and the id of the replica that wrote it. */
const NAME =
  /^synod-(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z(?:-([\da-f]{8})-(\d+))?\.snap(?:\.age)?(\.part)?$/;

export const NAME_START = "synod-";

export interface NamedBackup {
  readonly name: string;
  /** In milliseconds since 1970. */
  readonly at: number;
  /** The same for all scheduled backups of a cluster. Undefined for one that was saved by hand. */
  readonly series: string | undefined;
  readonly replica: number;
  readonly isComplete: boolean;
}

export function backupName(
  at: number,
  isEncrypted: boolean,
  by?: { series: string; replica: number },
): string {
  const time = new Date(at).toISOString().replace(/[-:]|\.\d+/g, "");
  return `${NAME_START}${time}${by ? `-${by.series}-${by.replica}` : ""}.snap${isEncrypted ? ".age" : ""}`;
}

/** Leaves out all other names. */
export function backupsAmong(names: readonly string[]): NamedBackup[] {
  return names.flatMap((name) => {
    const [match, year, month, day, hour, minute, second, series, replica = 0, part] = NAME.exec(name) ?? [];
    const at = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`);
    if (match === undefined || Number.isNaN(at)) return [];
    return { name, at, series, replica: Number(replica), isComplete: part === undefined };
  });
}
