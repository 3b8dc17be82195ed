// Upgrades a volume to the newest format, and reads and writes what only that records. The caller must know that all
// members can read it (V7).
import type { Connection, Run } from "./connection.js";
import { ROOT } from "./records.js";
import { NEWEST_FORMAT, upgradeTables } from "./schema.js";
import { EpochLost } from "./tenure.js";

/** What a volume records, so that its command finds the same on every machine. Each may be missing. */
export interface Surroundings {
  /** That of the command (M11). */
  readonly hostname: string | null;
  /** The `--volume` under which it was touched last (M19). */
  readonly path: string | null;
  /** The id of the cluster in which an operator has stopped the command (M22). */
  readonly stoppedIn: string | null;
}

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

export async function readSurroundings(connection: Connection): Promise<Surroundings> {
  const [head] = await connection.read("SELECT format FROM volume_head");
  if (Number(head![0]) < NEWEST_FORMAT) return { hostname: null, path: null, stoppedIn: null };
  const [row] = await connection.read("SELECT hostname, path, stopped_in FROM volume_head");
  const [hostname = null, path = null, stoppedIn = null] = row as readonly (string | null)[];
  return { hostname, path, stoppedIn };
}

/** The volume must have the newest format. Throws `EpochLost`. */
export function recordSurroundings(
  run: Run,
  epoch: number,
  { path, stoppedIn }: Partial<Pick<Surroundings, "path" | "stoppedIn">>,
): void {
  if (run("SELECT 1 FROM volume_head WHERE epoch = ?", epoch).length === 0) throw new EpochLost();
  if (path !== undefined) run("UPDATE volume_head SET path = ?", path);
  if (stoppedIn !== undefined) run("UPDATE volume_head SET stopped_in = ?", stoppedIn);
}
