// Checks the settings of `synod run`, and turns them into options. It changes nothing on the machine.
import { isIP } from "node:net";
import { type HostPort, hostPortText, isLoopback, parseHostPort } from "../../base/host-port.js";
import type { DatabaseOptions } from "../../database/program/api.js";
import type { Forward } from "../../volume/forward/forwarder.js";
import { millisecondsIn, optionalUrl, replicaOptions, strayWarnings, tlsOf } from "../daemon/replica/plan.js";
import { orStandard } from "../daemon/replica/settings.js";
import { adminTokens } from "../daemon/replica/token.js";
import { type AllSettings, type Given, isOn } from "../daemon/settings.js";
import type { TlsPlan } from "../daemon/tls-plan.js";
import { type HostUrl, isSameSocket, listenHost, parseUrl } from "../daemon/urls.js";
import { UsageError } from "../failures.js";
import { splitList } from "../format/lists.js";
import { type HealthCheck, healthCheckIn } from "./command/health-check.js";
import type { Launch } from "./command/keeper-messages.js";
import { type LaunchPlan, planLaunch } from "./command/launch.js";
import { RUN_SETTINGS } from "./settings.js";
import type { User } from "./system/path-owners.js";
import { canRedirect, canWrite, isRoot, objectionToLinks, only } from "./system/path-owners.js";
import { checkPlaces, OWN_FOLDER, realPlace, statsOf, stepsTo, volumePathOf } from "./system/places.js";
import { stopSignalIn } from "./system/signals.js";

/** An election takes up to about a second, and must not cost the owner its lease. */
const MIN_FAILOVER_TIMEOUT_MS = 1000;
/** For health checks and starts, which take a good part of that even when all is well. */
const MIN_COMMAND_TIMEOUT_MS = 1000;
const FORWARD_EXAMPLE = "0.0.0.0:8080=127.0.0.1:3000";
/** Linux allows 64 bytes. */
const HOSTNAME = /^(?=.{1,64}$)\w[\w-]*(?:\.[\w-]+)*$/;
/** It stands in for the admin port, if there is none. */
const PLAIN_URL = parseUrl("http://localhost:1", "");

/** What every supervisor needs, even with `--never-own`. */
export interface MemberPlan {
  readonly database: DatabaseOptions;
  readonly forwards: readonly Forward[];
  readonly failoverTimeoutMs: number;
  readonly shutdownTimeoutMs: number;
  /** It is null for a lone replica, or without forwarded ports. */
  readonly relay: HostPort | null;
  readonly admin: { readonly url: HostUrl; readonly token: string } | null;
  readonly metricsUrl: HostUrl | undefined;
  readonly tls: TlsPlan;
  readonly warnings: readonly string[];
}

/** That of a supervisor which may run the command. */
export interface RunPlan extends MemberPlan, LaunchPlan {
  /** Absolute, but with its links. */
  readonly volume: string;
  /** Whether the supervisor was started with its working directory in the volume. */
  readonly hasStartedInVolume: boolean;
  /** Throws `UsageError` if the volume must not be mounted at this path. */
  checkPlaces(path: string): void;
  readonly keepsClientAddress: boolean;
  /** Null unless it is given. */
  readonly hostname: string | null;
  readonly healthCheck: HealthCheck | null;
  readonly healthTimeoutMs: number;
  /** Null unless it is given. */
  readonly startTimeoutMs: number | null;
  readonly stopSignal: NodeJS.Signals;
}

/** What the supervisor's process had when it started. */
export interface Inherited extends Pick<RunPlan, "hasStartedInVolume"> {
  readonly env: Launch["env"];
}

/** It ignores the command and its settings, so that all machines can share one file. Throws `UsageError`. */
export function planNeverOwning(settings: AllSettings): MemberPlan {
  const plan = planMember(settings);
  if (plan.database.discover === undefined)
    throw new UsageError(
      `${settings.get("never-own")!.source} needs --discover, because another machine has to run the command`,
    );
  checkPlacesOfRoot(plan.database, null, []);
  return plan;
}

/** Throws `UsageError` or `CommandFailed`. */
export function planRun(
  settings: AllSettings,
  words: readonly string[],
  { env, hasStartedInVolume }: Inherited,
): RunPlan {
  const get = (name: string): Given => orStandard(settings, name, RUN_SETTINGS);
  if (words.length === 0 || words[0] === "")
    throw new UsageError("the command is missing: put it after --, as in -- npm start");
  const volume = volumePathOf(get("volume").text, env);
  const member = planMember(settings);
  const { database, forwards } = member;
  const warnings = [...member.warnings];
  checkPlaces(realPlace(volume), settings, database);
  if (database.discover === undefined)
    warnings.push(
      "without --discover, nothing is replicated: the files are only on this machine, and no other takes over",
    );
  if (forwards.length === 0)
    warnings.push(
      "without --forward, the command's clients may be told of changes that it has not synced, and a failure can lose the last of those",
    );
  const healthCheck = settings.get("health-check");
  if (healthCheck === undefined && settings.has("health-timeout"))
    throw new UsageError(`${get("health-timeout").source} would not be used: give --health-check`);
  const startTimeout = settings.get("start-timeout");
  if (startTimeout !== undefined && healthCheck === undefined && forwards.length === 0)
    throw new UsageError(
      `${startTimeout.source} would not be used: give --health-check or --forward, which tell when the command is ready`,
    );
  const launchPlan = planLaunch(words, env, settings, warnings);
  const { user } = launchPlan.launch;
  checkPlacesOfRoot(database, user, warnings);
  return {
    ...member,
    ...launchPlan,
    volume,
    hasStartedInVolume,
    checkPlaces: (path) => checkPlaces(path, settings, database),
    keepsClientAddress: keepsClientAddress(settings.get("keep-client-address"), forwards),
    hostname: hostnameIn(settings.get("hostname")),
    healthCheck: healthCheck === undefined ? null : healthCheckIn(healthCheck, forwards),
    healthTimeoutMs: millisecondsIn(get("health-timeout"), MIN_COMMAND_TIMEOUT_MS),
    startTimeoutMs: startTimeout === undefined ? null : millisecondsIn(startTimeout, MIN_COMMAND_TIMEOUT_MS),
    stopSignal: stopSignalIn(get("stop-signal")),
    warnings,
  };
}

function planMember(settings: AllSettings): MemberPlan {
  const get = (name: string): Given => orStandard(settings, name, RUN_SETTINGS);
  const warnings = strayWarnings(process.env, "synod run", RUN_SETTINGS);
  const database = replicaOptions(settings, get("data-dir"));
  const forwards = forwardsIn(settings.get("forward"));
  const admin = adminOf(settings);
  if (admin !== null && !admin.url.isSecure && !isLoopback(admin.url))
    warnings.push(
      `${admin.url.text} has no TLS: anyone who can read the network traffic can see the admin token and backups`,
    );
  return {
    database,
    forwards,
    failoverTimeoutMs: millisecondsIn(get("failover-timeout"), MIN_FAILOVER_TIMEOUT_MS),
    shutdownTimeoutMs: millisecondsIn(get("shutdown-timeout"), 0),
    relay: relayOf(settings.get("relay-port"), database, forwards),
    admin,
    metricsUrl: optionalUrl(settings, "listen-metrics-urls"),
    tls: tlsOf(settings, admin?.url ?? PLAIN_URL, "--listen-admin-urls"),
    warnings,
  };
}

/** M12: what root writes to or runs must be beyond the reach of the command's user. */
function checkPlacesOfRoot(
  { dataDir, backups }: DatabaseOptions,
  user: User | null,
  warnings: string[],
): void {
  const places = {
    "the data directory": dataDir,
    "the folder for backups": backups?.to.includes("://") ? undefined : backups?.to,
    "Node.js": process.execPath,
    "Synod itself": OWN_FOLDER,
  };
  for (const [what, path] of Object.entries(places)) {
    if (path === undefined) continue;
    const objection = objectionToLinks(stepsTo(path), user?.uid ?? 0);
    if (objection !== null) throw new UsageError(`${what}: ${objection}`);
    if (user === null || user.uid === 0) continue;
    const stats = statsOf(realPlace(path));
    if (canRedirect(path, only(user)) || (stats !== undefined && canWrite(stats, only(user))))
      warnings.push(
        `the command's user can replace ${what} (${realPlace(path)}), and so act as root: move it to where only root can write`,
      );
  }
}

function keepsClientAddress(given: Given | undefined, forwards: readonly Forward[]): boolean {
  if (given === undefined || !isOn(given)) return false;
  if (forwards.length === 0) throw new UsageError(`${given.source} would not be used: it needs --forward`);
  // Without it, the command's rules for addresses would admit everybody, so a warning is not enough.
  if (!isRoot()) throw new UsageError(`${given.source} needs root: run the supervisor as root, with --user`);
  // The route for replies would also take those to clients that connect to such an address directly.
  const exposed = forwards.find(({ target }) => !isLoopback(target));
  if (exposed !== undefined)
    throw new UsageError(
      `${given.source} needs the command to listen on loopback: give 127.0.0.1 in place of ${exposed.target.host} in --forward`,
    );
  return true;
}

function hostnameIn(given: Given | undefined): string | null {
  if (given === undefined) return null;
  if (HOSTNAME.test(given.text) && isIP(given.text) === 0) return given.text;
  throw new UsageError(
    `${given.source} is "${given.text}"; use a name as the command hostname prints it, of up to 64 letters, digits, hyphens and dots`,
  );
}

function forwardsIn(given: Given | undefined): Forward[] {
  if (given === undefined) return [];
  const { text, source } = given;
  const pairs = splitList(text).map((part) => {
    const [listen, target, ...more] = part.split("=").map(parseHostPort);
    if (!listen?.port || !target?.port || more.length > 0)
      throw new UsageError(
        `${source}: "${part}" must be two addresses with their ports, as in ${FORWARD_EXAMPLE}: first that for clients, and then the command's own`,
      );
    if (target.host !== "localhost" && isIP(target.host) === 0)
      throw new UsageError(
        `${source}: the command runs on this machine, so give 127.0.0.1 or another IP address for "${target.host}"`,
      );
    return {
      listen: { ...listen, text: part, isSecure: false },
      target: { ...target, text: part, isSecure: false },
    };
  });
  if (pairs.length === 0)
    throw new UsageError(`${source} is empty: give two addresses, as in ${FORWARD_EXAMPLE}`);
  for (const { target } of pairs) {
    if (!pairs.some(({ listen }) => isSameSocket(listen, target))) continue;
    throw new UsageError(
      `${source}: Synod and the command cannot both listen at ${hostPortText(target)}: give the command a port of its own, as in ${FORWARD_EXAMPLE}`,
    );
  }
  return pairs.map(({ listen, target: { host, port } }) => ({
    listen: { host: listenHost(listen), port: listen.port },
    target: { host, port },
  }));
}

function relayOf(
  given: Given | undefined,
  database: DatabaseOptions,
  forwards: readonly Forward[],
): HostPort | null {
  if (database.discover === undefined || forwards.length === 0) {
    if (given === undefined) return null;
    throw new UsageError(`${given.source} would not be used: it needs --discover and --forward`);
  }
  const host = parseHostPort(database.listen ?? database.address ?? "")?.host ?? "0.0.0.0";
  if (given === undefined) return { host, port: 0 };
  const port = parseHostPort(`host:${given.text}`)?.port;
  if (!port) throw new UsageError(`${given.source} is "${given.text}"; use a number from 1 to 65535`);
  return { host, port };
}

function adminOf(settings: AllSettings): MemberPlan["admin"] {
  const url = optionalUrl(settings, "listen-admin-urls");
  const file = settings.get("admin-token-file");
  if (url === undefined && file !== undefined)
    throw new UsageError(`${file.source} would not be used: give --listen-admin-urls`);
  if (url === undefined) return null;
  const [token, ...more] = adminTokens(file?.text);
  if (token === undefined || more.length > 0)
    throw new UsageError(
      '--listen-admin-urls needs one token, in SYNOD_ADMIN_TOKEN or --admin-token-file: generate it with "openssl rand -hex 16"',
    );
  return { url, token };
}
