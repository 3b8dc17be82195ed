// The settings for scheduled backups.
import { resolve, sep } from "node:path";
import type { BackupPlan } from "../../server/backup/scheduled-backups.js";
import { UsageError } from "../failures.js";
import { parseDuration } from "../format/go-duration.js";
import type { Given, SettingName, Settings } from "./settings.js";

const SHORTEST_MS = 1_000;

/** Returns null if there are no scheduled backups. Throws `UsageError`. */
export function planBackups(
  settings: Settings,
  get: (name: SettingName) => Given,
  dataDir: string,
): BackupPlan | null {
  const [directory, interval, keep] = [get("backup-dir"), get("backup-interval"), get("backup-keep")];
  const intervalMs = parseDuration(interval.text);
  if (intervalMs === null || intervalMs < SHORTEST_MS || !Number.isFinite(intervalMs)) {
    throw new UsageError(
      `${interval.source}: "${interval.text}" is not a valid interval; use a duration such as 30m or 24h, at least 1s`,
    );
  }
  if (!/^0*[1-9]\d*$/.test(keep.text)) {
    throw new UsageError(`${keep.source}: "${keep.text}" is not a valid number of backups; use 1 or more`);
  }
  if (directory.text === "") {
    // An empty --backup-dir turns backups off on purpose, and may override a file with all three settings.
    const given = settings.get("backup-interval") ?? settings.get("backup-keep");
    if (given === undefined || settings.has("backup-dir")) return null;
    throw new UsageError(`${given.source} requires --backup-dir; without it, no backups are taken`);
  }
  if ((resolve(directory.text) + sep).startsWith(resolve(dataDir) + sep)) {
    throw new UsageError(
      `${directory.source}: ${directory.text} is in the data directory, and would be lost with it; use another directory`,
    );
  }
  return { directory: directory.text, intervalMs, keep: Number(keep.text) };
}
