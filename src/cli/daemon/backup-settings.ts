// The settings for scheduled backups.

import type { BackupPlan } from "../../library/node/backup/plan.js";
import { recipientsRefusal } from "../../library/node/backup/recipients.js";
import { destinationRefusal } from "../../library/node/backup-options.js";
import { UsageError } from "../failures.js";
import { parseDuration } from "../format/go-duration.js";
import type { Given } from "./settings.js";
import type { SharedName, SharedSettings } from "./shared-settings.js";

const SHORTEST_MS = 1_000;

/** Returns null if there are no scheduled backups. Throws `UsageError`. */
export function planBackups(
  settings: SharedSettings,
  get: (name: SharedName) => Given,
  dataDir: string,
): BackupPlan | null {
  const directory = get("backup-dir");
  const keep = get("backup-keep");
  const intervalMs = intervalOf(get("backup-interval"), "30m or 24h");
  const logInterval = get("backup-log-interval");
  const archive = logInterval.text !== "" && { logEveryMs: intervalOf(logInterval, "10s") };
  if (!/^0*[1-9]\d*$/.test(keep.text)) {
    throw new UsageError(`${keep.source}: "${keep.text}" is not a valid number of backups; use 1 or more`);
  }
  if (directory.text === "") {
    // An empty --backup-dir turns backups off on purpose, and may override a file with all these settings.
    const given =
      settings.get("backup-interval") ??
      settings.get("backup-keep") ??
      settings.get("backup-recipient") ??
      settings.get("backup-log-interval");
    if (given === undefined || settings.has("backup-dir")) return null;
    throw new UsageError(`${given.source} requires --backup-dir; without it, no backups are taken`);
  }
  const refusal = destinationRefusal(directory.text, dataDir);
  if (refusal !== null) throw new UsageError(`${directory.source}: ${refusal}`);
  const recipients = recipientsOf(settings.get("backup-recipient"));
  return { directory: directory.text, intervalMs, keep: Number(keep.text), recipients, ...archive };
}

function intervalOf({ text, source }: Given, examples: string): number {
  const ms = parseDuration(text);
  if (ms !== null && ms >= SHORTEST_MS && Number.isFinite(ms)) return ms;
  throw new UsageError(
    `${source}: "${text}" is not a valid interval; use a duration such as ${examples}, at least 1s`,
  );
}

/** As with `age -r`, the flag can be repeated. If the last one counted, a key would turn out useless in a restore. */
export function joinRecipients(keys: string, earlier?: string): string {
  return earlier === undefined ? keys : `${earlier},${keys}`;
}

/** An empty text is refused too: a variable that a script has not set must not turn encryption off. */
export function recipientsOf(given: Given | undefined): string[] {
  if (given === undefined) return [];
  const recipients = given.text.trim().split(/[\s,]+/);
  const refusal = recipientsRefusal(recipients);
  if (refusal !== null) throw new UsageError(`${given.source}: ${refusal}`);
  return recipients;
}
