// Upgrades a volume to a later format, and reads and writes the command's surroundings, which the first format lacks.
import type { Connection, Run } from "./connection.js";
import { ROOT } from "./records.js";
import { FIRST_FORMAT, upgradeTables } from "./schema.js";
import { checkEpoch, EpochLost } from "./tenure.js";

/** What a volume records, so that its command finds the same on every machine. Each may be missing. */
export interface Surroundings {
  /** That of the command (M11). */
  readonly hostname: string | null;
  /** The `--volume` under which it was touched last, or the directory from which it was imported (M19). */
  readonly path: string | null;
  /** The id of the cluster in which an operator has stopped the command (M22). */
  readonly stoppedIn: string | null;
}

export interface Upgrader {
  readonly epoch: number;
  /** The caller must know that all members can read this format (V7). */
  readonly format: number;
  /** The host name that this owner's command has. */
  readonly hostname: string;
}

/** It may be repeated. Throws `EpochLost`. */
export function upgradeVolume(run: Run, { epoch, format, hostname }: Upgrader): void {
  const [head] = run("SELECT format, last_inode FROM volume_head WHERE epoch = ?", epoch);
  if (head === undefined) throw new EpochLost();
  const [before, lastInode] = head.map(Number) as [number, number];
  if (before >= format) return;
  upgradeTables(run, before, format);
  if (before !== FIRST_FORMAT) return;
  // M11: files that an earlier owner has written may contain its name, and nobody knows which that was.
  if (epoch === 1 || lastInode === ROOT) run("UPDATE volume_head SET hostname = ?", hostname);
}

/** The volume must have been upgraded. */
export async function readSurroundings(connection: Connection): Promise<Surroundings> {
  const [row] = await connection.read("SELECT hostname, path, stopped_in FROM volume_head");
  const [hostname = null, path = null, stoppedIn = null] = row as readonly (string | null)[];
  return { hostname, path, stoppedIn };
}

/** The volume must have been upgraded. Throws `EpochLost`. */
export function recordSurroundings(
  run: Run,
  epoch: number,
  { path, stoppedIn }: Partial<Pick<Surroundings, "path" | "stoppedIn">>,
): void {
  checkEpoch(run, epoch);
  if (path !== undefined) run("UPDATE volume_head SET path = ?", path);
  if (stoppedIn !== undefined) run("UPDATE volume_head SET stopped_in = ?", stoppedIn);
}
