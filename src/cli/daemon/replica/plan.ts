// Checks the settings of a database's replica, and turns them into options. Rule: a setting for a cluster or for TLS is
// never ignored, or three replicas would silently be three databases, and a port would be open.

import { hostPortText } from "../../../base/host-port.js";
import { MAX_TIMER_MS } from "../../../base/timer-limit.js";
import type { DatabaseOptions } from "../../../database/program/api.js";
import { UsageError } from "../../failures.js";
import { parseDuration } from "../../format/go-duration.js";
import { CLIENT_SETTINGS, type Environment, strayVariables } from "../../variables.js";
import { planBackups } from "../backup-settings.js";
import { checkTrust, hostsOf, replaceAfterOf, STANDARD_PORT, sizeOf } from "../discovery-settings.js";
import type { AllSettings, Given, Setting } from "../settings.js";
import { planTls, type TlsPlan } from "../tls-plan.js";
import { type HostUrl, listenAddress, parseUrl, refuseWildcard } from "../urls.js";
import { orStandard } from "./settings.js";

const OF_CLUSTERS = /peer-|^(?:cluster-size|replace-after|name)$/;
/** Variables of `synod serve` that form a cluster or restrict access. */
const NEVER_IGNORED =
  /^SYNOD_(?:INITIAL_CLUSTER|CONFIG_FILE|WITNESS|QUORUM|PEER|TRUSTED|CLIENT|AUTO_TLS|TLS|CIPHER)/;

/** Where the replica keeps its data, how it finds the others, and its backups. `stored` is what its directory says. */
export function replicaOptions(
  settings: AllSettings,
  directory: Given,
  stored?: Partial<DatabaseOptions>,
): DatabaseOptions {
  const dataDir = directory.text;
  if (dataDir === "" || dataDir === ":memory:")
    throw new UsageError(`${directory.source} must name a directory`);
  const backups = planBackups(settings, (name) => orStandard(settings, name), dataDir);
  return {
    dataDir,
    ...clusterOptions(settings, stored),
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

export function optionalUrl(settings: AllSettings, name: string): HostUrl | undefined {
  const given = settings.get(name);
  return given && urlIn(given);
}

export function urlIn({ text, source }: Given): HostUrl {
  if (text.includes(",") || text.startsWith("unix"))
    throw new UsageError(`${source} takes one URL here, as http://host:port or https://host:port`);
  return parseUrl(text.trim(), source);
}

export function millisecondsIn({ text, source }: Given, leastMs = 1): number {
  const ms = parseDuration(text);
  if (ms !== null && ms >= leastMs && ms <= MAX_TIMER_MS) return Math.round(ms);
  throw new UsageError(`${source} is "${text}"; use a duration from ${leastMs}ms to 596h, such as 30s`);
}

export function hasPeerTls(settings: AllSettings): boolean {
  return [...settings.keys()].some((name) => name.startsWith("peer-"));
}
