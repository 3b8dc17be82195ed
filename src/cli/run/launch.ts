// How the user's command is started: as whom, where, and with which variables.
import { spawnSync } from "node:child_process";
import { accessSync, constants, statSync } from "node:fs";
import { delimiter, join } from "node:path";
import { printableLine } from "../../base/printable.js";
import type { AllSettings, Given } from "../daemon/settings.js";
import { CommandFailed, UsageError } from "../failures.js";
import { type Launch, NOT_FOUND, NOT_RUNNABLE } from "./keeper-messages.js";
import { isInside, pathOutside } from "./places.js";

/** The cluster's settings, with its secret and tokens, and the socket that speaks for this service. */
const OF_SUPERVISOR = /^(?:SYNOD_|NOTIFY_SOCKET$)/;
const OF_BUCKET =
  /^AWS_(?:ACCESS_KEY_ID|SECRET_ACCESS_KEY|SESSION_TOKEN|PROFILE|DEFAULT_PROFILE|CONFIG_FILE|SHARED_CREDENTIALS_FILE|WEB_IDENTITY_TOKEN_FILE|ROLE_|CONTAINER_)/;

/** Adds to `warnings`. Throws `UsageError` or `CommandFailed`. */
export function planLaunch(
  words: readonly string[],
  volume: string,
  settings: AllSettings,
  warnings: string[],
): Launch {
  const [file = "", ...args] = words;
  checkRunnable(file, volume);
  const hasBucket = settings.get("backup-dir")?.text.includes("://") === true;
  const ofBucket = Object.keys(process.env).filter((name) => hasBucket && OF_BUCKET.test(name));
  if (ofBucket.length > 0)
    warnings.push(
      `the command does not get ${ofBucket.join(", ")}, which open the backups: if it needs keys of its own, start it through a script that sets them`,
    );
  const inherited = Object.entries(process.env).filter(
    ([name]) => !OF_SUPERVISOR.test(name) && !ofBucket.includes(name),
  );
  const given = settings.get("user");
  const { variables = {}, user = null } = given === undefined ? {} : accountOf(given, pathOutside(volume));
  return { file, args, cwd: process.cwd(), env: { ...Object.fromEntries(inherited), ...variables }, user };
}

/** A standby would otherwise find out only when it is needed. What is in the volume cannot be known yet. */
function checkRunnable(file: string, volume: string): void {
  const folders = (process.env.PATH ?? "/usr/bin:/bin").split(delimiter);
  const paths = file.includes("/") ? [file] : folders.map((folder) => join(folder, file));
  if (paths.some((path) => isInside(path, volume))) return;
  const found = paths.filter((path) => mayAccess(path, constants.F_OK) && statSync(path).isFile());
  if (found.some((path) => mayAccess(path, constants.X_OK))) return;
  if (found.length > 0)
    throw new CommandFailed(
      `${found[0]} is not executable: allow that with chmod +x, or put its interpreter before it`,
      NOT_RUNNABLE,
    );
  const advice = /[\s=]/.test(file)
    ? "no shell is used, so give its words separately, or put sh -c or env before it"
    : "install it on every machine, or give its full path";
  throw new CommandFailed(`the command "${printableLine(file)}" cannot be found: ${advice}`, NOT_FOUND);
}

function mayAccess(path: string, mode: number): boolean {
  try {
    accessSync(path, mode);
    return true;
  } catch {
    return false;
  }
}

/** A number needs no entry in the user database, as in a container. */
function accountOf(
  { text, source }: Given,
  path: string,
): {
  readonly variables?: Launch["env"];
  readonly user?: Launch["user"];
} {
  if (process.getuid?.() !== 0)
    throw new UsageError(`${source} needs root: remove it, and the command runs as the present user`);
  const [user = "", group] = text.split(/:(.*)/s);
  const [name, , uid = user, ownGid, , home] = entryOf("passwd", user, path);
  const gid = group === undefined ? (ownGid ?? uid) : (entryOf("group", group, path)[2] ?? group);
  const isId = (id: string): boolean => /^\d+$/.test(id) && Number(id) < 2 ** 31;
  if (!isId(uid))
    throw new UsageError(
      `${source}: this machine has no user "${user}": create it, with the same id on every machine`,
    );
  // It is not shown, because the same setting has a password after the colon for the clients of the etcd server.
  if (!isId(gid))
    throw new UsageError(
      `${source}: this machine has no such group: create it, with the same id on every machine`,
    );
  return {
    user: { uid: Number(uid), gid: Number(gid) },
    variables: { USER: name, LOGNAME: name, HOME: home ?? "/" },
  };
}

function entryOf(database: "passwd" | "group", key: string, path: string): string[] {
  const { status, stdout } = spawnSync("getent", [database, "--", key], {
    encoding: "utf8",
    env: { PATH: path },
  });
  return status === 0 ? stdout.trim().split(":") : [];
}
