// How the user's command is started: as whom, where, and with which variables.
import { spawnSync } from "node:child_process";
import { resolve } from "node:path";
import type { AllSettings, Given } from "../../daemon/settings.js";
import { UsageError } from "../../failures.js";
import { isRoot, objectionToLinks } from "../system/path-owners.js";
import { endOf, isInside, logicalPathOf, pathOutside, stepsTo } from "../system/places.js";
import { readCommandEnv } from "./command-env.js";
import type { Launch } from "./keeper-messages.js";
import { shellLine } from "./shell-lines.js";

/** The cluster's settings, with its secret and tokens, and the socket that speaks for this service. */
const OF_SUPERVISOR = /^(?:SYNOD_|NOTIFY_SOCKET$)/;
const OF_BUCKET =
  /^AWS_(?:ACCESS_KEY_ID|SECRET_ACCESS_KEY|SESSION_TOKEN|PROFILE|DEFAULT_PROFILE|CONFIG_FILE|SHARED_CREDENTIALS_FILE|WEB_IDENTITY_TOKEN_FILE|ROLE_|CONTAINER_)/;

/** They make a process load other code. */
const LOADING_VARIABLES = ["NODE_OPTIONS", "NODE_PATH", "LD_PRELOAD", "LD_LIBRARY_PATH"];

export interface LaunchPlan {
  /** It lacks the variables of `envFile`, and its directory has its links. */
  readonly launch: Launch;
  readonly envFile: Given | null;
  readonly cleanupLine: string | null;
}

export interface PreparedLaunch {
  readonly launch: Launch;
  readonly cleanup: Launch | null;
  /** They are about the file of variables. Every call returns them again, so the caller must log each only once. */
  readonly warnings: readonly string[];
}

/** `env` is what the supervisor has inherited. Adds to `warnings`. Throws `UsageError`. */
export function planLaunch(
  words: readonly string[],
  env: Launch["env"],
  settings: AllSettings,
  warnings: string[],
): LaunchPlan {
  const [file = "", ...args] = words;
  const hasBucket = settings.get("backup-dir")?.text.includes("://") === true;
  const ofBucket = Object.keys(env).filter((name) => hasBucket && OF_BUCKET.test(name));
  if (ofBucket.length > 0)
    warnings.push(
      `the command does not get ${ofBucket.join(", ")}, which open the backups: if it needs keys of its own, put them into --command-env`,
    );
  const inherited = Object.entries(env).filter(
    ([name]) => !OF_SUPERVISOR.test(name) && !ofBucket.includes(name),
  );
  const given = settings.get("user");
  const { variables = {}, user = null } = given === undefined ? {} : accountOf(given);
  const loading = LOADING_VARIABLES.filter((name) => user !== null && user.uid !== 0 && env[name]);
  if (loading.length > 0)
    warnings.push(
      `the supervisor has ${loading.join(" and ")}, so it loads the application's code as root: move the command's variables into --command-env`,
    );
  const envFile = nonEmpty(settings.get("command-env"), "name a file with the command's variables");
  return {
    launch: {
      file,
      args,
      cwd: directoryOf(settings.get("chdir"), env),
      env: { ...Object.fromEntries(inherited), ...variables },
      user,
    },
    envFile: envFile && { ...envFile, text: resolve(envFile.text) },
    cleanupLine: nonEmpty(settings.get("cleanup"), "give a line for the shell")?.text ?? null,
  };
}

/** It keeps its links, so that a deploy which moves one takes effect at the next start (M19). */
export function directoryOf(given: Given | undefined, env: Launch["env"]): string {
  const text = nonEmpty(given, "name the command's directory")?.text ?? ".";
  return logicalPathOf(text, env);
}

/** An unset variable of a start script leaves a flag empty. */
function nonEmpty(given: Given | undefined, advice: string): Given | null {
  if (given?.text.trim() === "") throw new UsageError(`${given.source} is empty: ${advice}`);
  return given ?? null;
}

/** The command and its cleanup, with the variables that the file has now. Rejects with `UsageError`. */
export async function prepareLaunch(
  { launch, envFile, cleanupLine }: LaunchPlan,
  volume: string,
): Promise<PreparedLaunch> {
  const { user } = launch;
  const steps = stepsTo(launch.cwd);
  const cwd = endOf(steps);
  // The keeper enters it as root. Only the volume is the command's own in any case.
  const outside = steps.filter(({ target }) => target !== null && !isInside(target, volume));
  const objection = objectionToLinks(outside, user?.uid ?? 0);
  if (objection !== null) throw new UsageError(`the working directory: ${objection}`);
  const ofFile = envFile && (await readCommandEnv(envFile, volume, user));
  const env: Launch["env"] = { ...launch.env, PWD: launch.cwd, ...ofFile?.variables };
  const cleanup =
    cleanupLine &&
    shellLine(cleanupLine, {
      // It also runs while the mount is stuck or gone.
      cwd: isInside(cwd, volume) ? "/" : cwd,
      env: {
        ...env,
        PATH: pathOutside(volume, env.PATH),
        HOME: env.HOME && isInside(env.HOME, volume) ? "/" : env.HOME,
      },
      user,
    });
  return { launch: { ...launch, cwd, env }, cleanup: cleanup || null, warnings: ofFile?.warnings ?? [] };
}

/** A number needs no entry in the user database, as in a container. */
function accountOf({ text, source }: Given): {
  readonly variables?: Launch["env"];
  readonly user?: Launch["user"];
} {
  if (!isRoot())
    throw new UsageError(`${source} needs root: remove it, and the command runs as the present user`);
  const [user = "", group] = text.split(/:(.*)/s);
  const [name, , uid = user, ownGid, , home] = entryOf("passwd", user);
  const gid = group === undefined ? (ownGid ?? uid) : (entryOf("group", group)[2] ?? group);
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

function entryOf(database: "passwd" | "group", key: string): string[] {
  const { status, stdout } = spawnSync("getent", [database, "--", key], {
    encoding: "utf8",
    env: { PATH: process.env.PATH },
  });
  return status === 0 ? stdout.trim().split(":") : [];
}
