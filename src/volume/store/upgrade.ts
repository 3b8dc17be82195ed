// Upgrades a volume to the newest format, and reads what only that records. The caller must know that all members can
// read it (V7).
import type { Connection, Run } from "./connection.js";
import { ROOT } from "./records.js";
import { NEWEST_FORMAT, upgradeTables } from "./schema.js";
import { EpochLost } from "./tenure.js";

export interface Upgrader {
  readonly epoch: number;
  /** The host name that this owner's command has. */
  readonly hostname: string;
}

/** It may be repeated. Throws `EpochLost`. */
export function upgradeVolume(run: Run, { epoch, hostname }: Upgrader): void {
  const [head] = run("SELECT format, last_inode FROM volume_head WHERE epoch = ?", epoch);
  if (head === undefined) throw new EpochLost();
  const [format, lastInode] = head.map(Number);
  if (format === NEWEST_FORMAT) return;
  upgradeTables(run);
  // M11: files that an earlier owner has written may contain its name, and nobody knows which that was.
  if (epoch === 1 || lastInode === ROOT) run("UPDATE volume_head SET hostname = ?", hostname);
}

/** The host name of the command on every machine (M11), or null if the volume has recorded none. */
export async function readHostname(connection: Connection): Promise<string | null> {
  const [head] = await connection.read("SELECT format FROM volume_head");
  if (Number(head![0]) < NEWEST_FORMAT) return null;
  const [row] = await connection.read("SELECT hostname FROM volume_head");
  return row![0] as string | null;
}
