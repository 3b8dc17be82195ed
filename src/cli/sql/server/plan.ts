// Checks the settings of `synod sql serve`, and turns them into options. Rule: a setting for a cluster or for TLS is
// never ignored, or three replicas would silently be three databases, and a port would be open.

import { hostPortText, isLoopback } from "../../../base/host-port.js";
import { MAX_TIMER_MS } from "../../../base/timer-limit.js";
import { CONFIRMED_FOR_MS } from "../../../database/client/router.js";
import type { DatabaseOptions } from "../../../database/program/api.js";
import type { DrainTimes } from "../../../sql/api/port.js";
import { planBackups } from "../../daemon/backup-settings.js";
import {
  checkTrust,
  hostsOf,
  replaceAfterOf,
  STANDARD_PORT,
  sizeOf,
} from "../../daemon/discovery-settings.js";
import type { AllSettings, Given, Setting } from "../../daemon/settings.js";
import { planTls, type TlsPlan } from "../../daemon/tls-plan.js";
import { type HostUrl, listenAddress, parseUrl, refuseWildcard } from "../../daemon/urls.js";
import { UsageError } from "../../failures.js";
import { parseDuration } from "../../format/go-duration.js";
import { CLIENT_SETTINGS, type Environment, strayVariables } from "../../variables.js";
import { orStandard, SQL_SETTINGS } from "./settings.js";
import { hasPeerTls, type StoredReplica, standInOptions } from "./stand-in.js";

export interface SqlPlan {
  readonly database: DatabaseOptions;
  readonly clientUrl: HostUrl;
  readonly advertisedUrl: string | undefined;
  readonly metricsUrl: HostUrl | undefined;
  readonly maxStreams: number;
  readonly drain: DrainTimes;
  readonly tls: TlsPlan;
  readonly warnings: readonly string[];
}

/** By then, `connectDatabase` sends this replica no further write. */
const SHUTDOWN_DELAY_MS = 2 * CONFIRMED_FOR_MS;
const OF_CLUSTERS = /peer-|^(?:cluster-size|replace-after|name)$/;
/** Variables of `synod serve` that form a cluster or restrict access. */
const NEVER_IGNORED =
  /^SYNOD_(?:INITIAL_CLUSTER|CONFIG_FILE|WITNESS|QUORUM|PEER|TRUSTED|CLIENT|AUTO_TLS|TLS|CIPHER)/;

/** Throws `UsageError`. */
export function planServer(
  settings: AllSettings,
  environment: Environment,
  standIn?: StoredReplica,
): SqlPlan {
  const get = (name: string): Given => orStandard(settings, name);
  const warnings = strayWarnings(environment, "synod sql serve", SQL_SETTINGS);
  const clientUrl = urlIn(get("listen-client-urls"));
  if (!clientUrl.isSecure && !isLoopback(clientUrl))
    warnings.push(
      `${clientUrl.text} has no TLS: anyone who can read the network traffic can see the token and the data`,
    );
  const metricsUrl = optionalUrl(settings, "listen-metrics-urls");
  const database: DatabaseOptions = {
    ...replicaOptions(settings, settings.get("stand-in") ?? get("data-dir"), standIn),
    busyTimeoutMs: millisecondsIn(get("busy-timeout")),
    idleTransactionMs: millisecondsIn(get("idle-transaction-timeout")),
    slowStatementMs: millisecondsIn(get("slow-statement-time")),
    doubleQuotedText: booleanIn(get("double-quoted-text")),
    statementTimeoutMs: millisecondsIn(get("statement-timeout")),
  };
  return {
    database,
    clientUrl,
    advertisedUrl: advertisedUrl(settings, clientUrl),
    metricsUrl,
    maxStreams: streamsIn(get("max-streams")),
    drain: drainOf(settings),
    tls: tlsOf(settings, clientUrl, "--listen-client-urls"),
    warnings,
  };
}

/** Where the replica keeps its data, how it finds the others, and its backups. */
export function replicaOptions(
  settings: AllSettings,
  directory: Given,
  standIn?: StoredReplica,
): DatabaseOptions {
  const dataDir = directory.text;
  if (dataDir === "" || dataDir === ":memory:")
    throw new UsageError(`${directory.source} must name a directory`);
  const backups = planBackups(settings, (name) => orStandard(settings, name), dataDir);
  return {
    dataDir,
    ...clusterOptions(settings, standIn && standInOptions(settings, standIn)),
    ...(backups && {
      backups: {
        to: backups.directory,
        everyMs: backups.intervalMs,
        keep: backups.keep,
        ...(backups.logEveryMs && { logEveryMs: backups.logEveryMs }),
        recipients: backups.recipients?.length ? backups.recipients : undefined,
      },
    }),
  };
}

export function strayWarnings(
  environment: Environment,
  command: string,
  settings: readonly Setting[],
): string[] {
  const known = [...settings.map(({ name }) => name), ...CLIENT_SETTINGS];
  return strayVariables(environment, "SYNOD_", known).map(({ name, similar }) => {
    const text = `${name} is not a setting of ${command}${similar === null ? "" : ` (did you mean ${similar}?)`}`;
    if (environment[name] && NEVER_IGNORED.test(name)) throw new UsageError(`${text}: unset it`);
    return `${text}, and is ignored`;
  });
}

function clusterOptions(
  settings: AllSettings,
  stored: Partial<DatabaseOptions> = {},
): Partial<DatabaseOptions> {
  const listen = optionalUrl(settings, "listen-peer-urls");
  if (stored.members) return { ...stored, listen: listen && listenAddress(listen) };
  const discover = settings.get("discover");
  if (discover === undefined) {
    const [, stray] = [...settings].find(([name]) => OF_CLUSTERS.test(name)) ?? [];
    if (stray === undefined) return stored;
    throw new UsageError(`${stray.source} needs --discover, the DNS name or the addresses of the replicas`);
  }
  checkTrust(settings);
  const advertised = optionalUrl(settings, "initial-advertise-peer-urls");
  if (advertised)
    refuseWildcard(advertised, "--initial-advertise-peer-urls", "use an address of this machine");
  return {
    ...stored,
    discover: {
      hosts: hostsOf(discover, (advertised ?? listen)?.port ?? STANDARD_PORT).map(hostPortText),
      size: sizeOf(settings),
      replaceAfterMs: replaceAfterOf(settings.get("replace-after")),
    },
    name: settings.get("name")?.text || undefined,
    address: advertised && hostPortText(advertised),
    listen: listen && listenAddress(listen),
  };
}

/** `flag` gives `clientUrl`, which is the port that `--cert-file` is for. */
export function tlsOf(settings: AllSettings, clientUrl: HostUrl, flag: string): TlsPlan {
  const certificate = settings.get("cert-file") ?? settings.get("key-file");
  if (certificate !== undefined && !clientUrl.isSecure)
    throw new UsageError(`${certificate.source} would not be used: give ${flag} with https://`);
  if (optionalUrl(settings, "listen-metrics-urls")?.isSecure && !clientUrl.isSecure)
    throw new UsageError(`--listen-metrics-urls can use https:// only if ${flag} does`);
  if (clientUrl.isSecure) requirePair(settings, "", clientUrl.text);
  const ca = settings.get("peer-trusted-ca-file");
  if (ca !== undefined) requirePair(settings, "peer-", ca.source);
  // A secret or a certificate means TLS, whatever the URLs of the replicas say.
  const listenPeer = { ...clientUrl, isSecure: hasPeerTls(settings) };
  return planTls(settings, { clients: [clientUrl], listenPeer, members: [] });
}

function requirePair(settings: AllSettings, prefix: string, cause: string): void {
  if (settings.has(`${prefix}cert-file`) && settings.has(`${prefix}key-file`)) return;
  throw new UsageError(`${cause} needs --${prefix}cert-file and --${prefix}key-file`);
}

function advertisedUrl(settings: AllSettings, clientUrl: HostUrl): string | undefined {
  const url = optionalUrl(settings, "advertise-client-urls");
  if (url === undefined) return undefined;
  refuseWildcard(url, "--advertise-client-urls", "use a name or an address of this machine");
  if (clientUrl.isSecure && !url.isSecure)
    throw new UsageError("--advertise-client-urls must use https://, as --listen-client-urls does");
  return url.text;
}

export function optionalUrl(settings: AllSettings, name: string): HostUrl | undefined {
  const given = settings.get(name);
  return given && urlIn(given);
}

function urlIn({ text, source }: Given): HostUrl {
  if (text.includes(",") || text.startsWith("unix"))
    throw new UsageError(`${source} takes one URL here, as http://host:port or https://host:port`);
  return parseUrl(text.trim(), source);
}

function drainOf(settings: AllSettings): DrainTimes {
  const delay = settings.get("shutdown-delay");
  // The clients of a single replica have nowhere to go.
  const standardMs = settings.has("discover") ? SHUTDOWN_DELAY_MS : 0;
  return {
    delayMs: delay === undefined ? standardMs : millisecondsIn(delay, 0),
    timeoutMs: millisecondsIn(orStandard(settings, "shutdown-timeout"), 0),
  };
}

export function millisecondsIn({ text, source }: Given, leastMs = 1): number {
  const ms = parseDuration(text);
  if (ms !== null && ms >= leastMs && ms <= MAX_TIMER_MS) return Math.round(ms);
  throw new UsageError(`${source} is "${text}"; use a duration from ${leastMs}ms to 596h, such as 30s`);
}

function streamsIn({ text, source }: Given): number {
  if (/^[1-9]\d{0,5}$/.test(text)) return Number(text);
  throw new UsageError(`${source} is "${text}"; use a number from 1 to 999999`);
}

function booleanIn({ text, source }: Given): boolean {
  if (text !== "true" && text !== "false")
    throw new UsageError(`${source} must be true or false, not "${text}"`);
  return text === "true";
}
