// Checks the option `backups` of `createReplica`.
import { resolve, sep } from "node:path";
import { checkKnown } from "../../base/known-options.js";
import type { BackupPlan } from "./backup/plan.js";
import { recipientsRefusal } from "./backup/recipients.js";
import { shown } from "./option-values.js";
import { checkCredentials } from "./s3/credentials-option.js";
import { isUrl, placeRefusal } from "./s3/url.js";

/** Returns null if there are no scheduled backups. Throws a `TypeError`. */
export function backupPlanOf(backups: unknown, dataDir: string): BackupPlan | null {
  if (backups === undefined || backups === null) return null;
  checkKnown("backups", backups, ["to", "everyMs", "keep", "logEveryMs", "recipients", "credentials"]);
  const {
    to,
    everyMs = 3_600_000,
    keep = 24,
    logEveryMs,
    recipients = [],
    credentials,
  } = backups as Record<string, unknown>;
  if (typeof to !== "string" || to === "")
    throw new TypeError(`backups.to must be a directory or s3://bucket/prefix, not ${shown(to)}`);
  const badPlace = destinationRefusal(to, dataDir);
  if (badPlace !== null) throw new TypeError(`backups.to: ${badPlace}`);
  checkInterval("everyMs", everyMs);
  if (logEveryMs !== undefined) checkInterval("logEveryMs", logEveryMs);
  if (typeof keep !== "number" || !Number.isInteger(keep) || keep < 1)
    throw new TypeError(`backups.keep must be a number of backups, at least 1, not ${shown(keep)}`);
  if (!Array.isArray(recipients))
    throw new TypeError('backups.recipients must be an array of public keys, such as ["age1..."]');
  const badKey = recipientsRefusal(recipients);
  if (badKey !== null) throw new TypeError(`backups.recipients: ${badKey}`);
  checkCredentials("backups", credentials);
  return {
    directory: to,
    intervalMs: everyMs,
    keep,
    ...(logEveryMs !== undefined && { logEveryMs }),
    recipients: [...recipients],
    ...(credentials && { credentials }),
  };
}

function checkInterval(name: string, ms: unknown): asserts ms is number {
  if (typeof ms !== "number" || !Number.isFinite(ms) || ms < 1000)
    throw new TypeError(`backups.${name} must be a number of milliseconds, at least 1000, not ${shown(ms)}`);
}

/** Why scheduled backups cannot go there; null if they can. */
export function destinationRefusal(to: string, dataDir: string): string | null {
  if (isUrl(to)) return placeRefusal(to);
  if (dataDir === "" || !(resolve(to) + sep).startsWith(resolve(dataDir) + sep)) return null;
  return `${to} is in the data directory, and would be lost with it; use another directory`;
}
