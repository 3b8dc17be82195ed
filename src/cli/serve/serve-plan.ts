// Turns settings into a plan: all members with their replica ids and addresses. Only reads the settings, so an error in
// them changes nothing on disk.
import { isIPv4 } from "node:net";
import { type GivenQuorums, quorumsRefusal } from "../../library/node/quorum-options.js";
import type { GivenSettings } from "../../library/wal/identity.js";
import { UsageError } from "../failures.js";
import { splitList } from "../format/lists.js";
import { type CompactionRule, compactionRuleOf } from "./compaction-schedule.js";
import { durationOf, type PingTimes, pingTimesOf } from "./ping-times.js";
import { type Given, SETTINGS, type SettingName, type Settings } from "./settings.js";
import { isOn } from "./switches.js";
import { planTls, type TlsPlan } from "./tls-plan.js";
import { type HostUrl, isSamePlace, isWildcard, listenHost, parseUrl, parseUrls } from "./urls.js";

export interface Member {
  readonly name: string;
  readonly peerUrl: HostUrl;
  /** Empty if this member does not know them. */
  readonly clientUrls: readonly HostUrl[];
}

type Peer = Pick<Member, "name" | "peerUrl">;

export type LogLevel = "debug" | "info" | "warn" | "error";
export type LogFormat = "json" | "console";

/** What follows from comparing the settings with the data directory: see `later-start.ts`. */
export interface Later {
  readonly given?: GivenSettings;
  /** Whether the settings say nothing new about this member's URL, so that it does not announce one. */
  readonly keepsUrl?: boolean;
}

export interface ServePlan extends Later {
  readonly name: string;
  /** The position of its name among all names in sorted order, from 1. */
  readonly replica: number;
  /** Indexed by replica id, from 1. */
  readonly members: readonly Member[];
  readonly token: string;
  /** How many members accept writes and elect a leader, if the settings say so. They count only in a new cluster. */
  readonly quorums: GivenQuorums;
  /** The name of the member that only votes in a new cluster; null if there is none. */
  readonly witness: string | null;
  readonly dataDir: string;
  readonly listenClientUrls: readonly HostUrl[];
  readonly advertiseClientUrls: readonly HostUrl[];
  readonly listenPeerUrl: HostUrl;
  /** Additional URLs for metrics and health checks. */
  readonly listenMetricsUrls: readonly HostUrl[];
  readonly tls: TlsPlan;
  readonly maxRequestBytes: number;
  readonly pings: PingTimes;
  readonly watchProgressMs: number;
  /** Whether the API is also served as JSON. */
  readonly hasGateway: boolean;
  /** Null: no automatic compaction. */
  readonly compaction: CompactionRule | null;
  /** Whether the settings say that this member already has data. */
  readonly isExisting: boolean;
  /** More members to ask for a place, as `host:port`. */
  readonly joinAt?: readonly string[];
  /** In milliseconds. */
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly logLevel: LogLevel;
  /** Null: console on a terminal, otherwise json. */
  readonly logFormat: LogFormat | null;
}

const STANDARD_PEER_URL = "http://localhost:2380";
/** The same as in etcd. */
const MAX_ELECTION_MS = 50_000;
/** The maximum that etcd recommends, because a command is sent between members in one piece. */
const MAX_REQUEST_BYTES = 10 * 1024 * 1024;
/** etcd's limit. */
const MIN_WATCH_PROGRESS_MS = 100;
const MAX_WATCH_PROGRESS_MS = 240 * 3_600_000;
const LOG_LEVELS: readonly LogLevel[] = ["debug", "info", "warn", "error"];

/** What a member's data directory must match: its cluster, its replica id, and where the data is. */
export interface Identity {
  readonly name: string;
  /** The position of its name among all names in sorted order, from 1. */
  readonly replica: number;
  /** Indexed by replica id, from 1. */
  readonly peers: readonly Peer[];
  readonly token: string;
  readonly dataDir: string;
}

/** Throws UsageError. */
export function identityOf(settings: Settings): Identity {
  const { name, dataDir } = homeOf(settings);
  const peers = peersOf(settings, name);
  const replica = peers.findIndex((peer) => peer.name === name) + 1;
  return { name, replica, peers, token: getFrom(settings, "initial-cluster-token").text, dataDir };
}

/** Throws UsageError. */
export function homeOf(settings: Settings): Pick<Identity, "name" | "dataDir"> {
  const { text: name, source } = getFrom(settings, "name");
  if (name === "") throw new UsageError(`${source} is empty; give the member a name`);
  if (/[,=]/.test(name)) {
    throw new UsageError(`${source}: the name "${name}" must not contain commas or equals signs`);
  }
  const dataDir = settings.get("data-dir")?.text ?? `${name}.synod`;
  if (dataDir === "")
    throw new UsageError(`${settings.get("data-dir")!.source} is empty; specify a directory`);
  return { name, dataDir };
}

/** Throws a `UsageError` that names the setting and says what to do. */
export function planServe(settings: Settings): ServePlan {
  const get = (name: SettingName): Given => getFrom(settings, name);
  const { name, replica, peers, token, dataDir } = identityOf(settings);
  const listenClientUrls = placesAmong(
    parseUrls(get("listen-client-urls").text, get("listen-client-urls").source),
  );
  const advertiseClientUrls = advertisedOf(settings, listenClientUrls);
  const clientUrls = clientUrlsOf(settings.get("cluster-client-urls"), peers);
  clientUrls.set(name, advertiseClientUrls);
  const members = peers.map((peer) => ({ ...peer, clientUrls: clientUrls.get(peer.name) ?? [] }));
  const listenPeerUrl = listenPeerUrlOf(settings, peers[replica - 1]!.peerUrl);
  const metrics = settings.get("listen-metrics-urls");
  // Client URLs always serve metrics.
  const listenMetricsUrls = (metrics?.text ? parseUrls(metrics.text, metrics.source) : []).filter(
    (url) => !listenClientUrls.some((other) => isSamePlace(url, other)),
  );
  refuseShared(listenPeerUrl, listenClientUrls, "clients", "--listen-client-urls");
  refuseShared(listenPeerUrl, listenMetricsUrls, "metrics", "--listen-metrics-urls");
  return {
    ...{ name, members, replica, token, dataDir },
    quorums: quorumsOf(settings, members.length),
    witness: witnessOf(settings.get("witness"), members),
    ...{ listenClientUrls, advertiseClientUrls, listenPeerUrl, listenMetricsUrls },
    tls: planTls(settings, {
      clients: [...listenClientUrls, ...listenMetricsUrls],
      listenPeer: listenPeerUrl,
      members,
    }),
    maxRequestBytes: requestBytesOf(get("max-request-bytes")),
    pings: pingTimesOf(get),
    watchProgressMs: watchProgressOf(get("watch-progress-notify-interval")),
    hasGateway: isOn(get("enable-grpc-gateway")),
    compaction: compactionRuleOf(get("auto-compaction-mode"), get("auto-compaction-retention")),
    isExisting: stateOf(get("initial-cluster-state")) === "existing",
    ...timesOf(settings),
    logLevel: logLevelOf(get("log-level")),
    logFormat: logFormatOf(settings.get("log-format")),
  };
}

function getFrom(settings: Settings, name: SettingName): Given {
  const standard = SETTINGS.find((setting) => setting.name === name)?.standard ?? "";
  return settings.get(name) ?? { text: standard, source: `--${name}` };
}

/** A replica has only one address, so there must be one URL. */
export function onePeerUrl(given: Given): HostUrl {
  const [url, second] = parseUrls(given.text, given.source);
  if (url !== undefined && second === undefined) return url;
  throw new UsageError(
    `${given.source} has more than one URL, but a Synod member can have only one; remove the others`,
  );
}

/** No other member needs to reach a single one, so any address is allowed. */
function aloneAt(settings: Settings): HostUrl {
  const advertised = settings.get("initial-advertise-peer-urls");
  if (advertised !== undefined) return onePeerUrl(advertised);
  const listened = settings.get("listen-peer-urls");
  const url = listened === undefined ? parseUrl(STANDARD_PEER_URL, "") : onePeerUrl(listened);
  return isWildcard(url) ? parseUrl(`http://localhost:${url.port}`, "") : url;
}

function peersOf(settings: Settings, name: string): Peer[] {
  const given = settings.get("initial-cluster");
  if (given === undefined) return [{ name, peerUrl: aloneAt(settings) }];
  const advertised = settings.get("initial-advertise-peer-urls");
  const members = parsePeers(given);
  const own = members.find((member) => member.name === name);
  if (own === undefined) {
    const names = members.map((member) => member.name).join(", ");
    throw new UsageError(
      `${given.source} lists ${names}, but not this member, "${name}"; add it or correct --name`,
    );
  }
  if (advertised !== undefined && onePeerUrl(advertised).text !== own.peerUrl.text) {
    throw new UsageError(
      `${given.source} has ${own.peerUrl.text} for ${name}, but ${advertised.source} is ${advertised.text}; ` +
        "they must be the same",
    );
  }
  return members;
}

/** Parses `name=url,name=url` and sorts the members by name, which determines their replica ids. */
export function parsePeers(given: Given): Peer[] {
  const parts = splitList(given.text);
  if (parts.length === 0) {
    throw new UsageError(`${given.source} lists no members; use name=http://host:port, or remove it`);
  }
  const members = parts.map((part): Peer => {
    const { name, url: peerUrl } = parsePart(part, given.source);
    if (parts.length > 1)
      refuseWildcard(peerUrl, `${given.source} of ${name}`, "use an address of that member");
    return { name, peerUrl };
  });
  members.sort((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : 0));
  members.forEach((member, i) => {
    const sameName = members[i - 1]?.name === member.name;
    if (sameName) {
      throw new UsageError(`${given.source} lists "${member.name}" twice; each member needs a unique name`);
    }
    const other = members.slice(0, i).find((one) => one.peerUrl.text === member.peerUrl.text);
    if (other === undefined) return;
    throw new UsageError(
      `${given.source} has the same URL for ${other.name} and ${member.name}, ${member.peerUrl.text}; ` +
        "each member needs its own",
    );
  });
  return members;
}

function parsePart(part: string, source: string): { name: string; url: HostUrl } {
  const [, name, url] = /^([^=]*[^=\s])\s*=\s*(.*)$/.exec(part) ?? [];
  if (name === undefined || url === undefined) {
    throw new UsageError(`${source}: "${part}" is not a valid member; use name=http://host:port`);
  }
  return { name, url: parseUrl(url, `${source} of ${name}`) };
}

/** A member may appear several times, with different URLs. */
function clientUrlsOf(given: Given | undefined, peers: readonly Peer[]): Map<string, readonly HostUrl[]> {
  const urls = new Map<string, readonly HostUrl[]>();
  for (const part of splitList(given?.text ?? "")) {
    const { name, url } = parsePart(part, given!.source);
    if (!peers.some((peer) => peer.name === name)) {
      throw new UsageError(
        `${given!.source} lists "${name}", which is not a member of the cluster; correct or remove it`,
      );
    }
    urls.set(name, [...(urls.get(name) ?? []), url]);
  }
  return urls;
}

function refuseWildcard(url: HostUrl, source: string, wayOut: string): void {
  if (!isWildcard(url)) return;
  throw new UsageError(`${source}: other machines cannot connect to ${url.text}; ${wayOut}`);
}

function refuseShared(peerUrl: HostUrl, urls: readonly HostUrl[], users: string, setting: string): void {
  const shared = urls.find((url) => isSamePlace(url, peerUrl));
  if (shared === undefined) return;
  throw new UsageError(`${shared.text} is set for both ${users} and members; use another port in ${setting}`);
}

/** Removes URLs that another one already covers, such as 127.0.0.1 next to localhost or 0.0.0.0. */
function placesAmong(urls: readonly HostUrl[]): HostUrl[] {
  const serves = (one: HostUrl, other: HostUrl): boolean =>
    one.port === other.port &&
    (listenHost(one) === listenHost(other) || (isWildcard(one) && isIPv4(listenHost(other))));
  return urls.filter(
    (url, i) => !urls.some((other, j) => serves(other, url) && (serves(url, other) ? j < i : j !== i)),
  );
}

function listenPeerUrlOf(settings: Settings, own: HostUrl): HostUrl {
  const given = settings.get("listen-peer-urls");
  return given === undefined ? own : onePeerUrl(given);
}

function advertisedOf(settings: Settings, listened: readonly HostUrl[]): readonly HostUrl[] {
  const given = settings.get("advertise-client-urls");
  if (given !== undefined) return parseUrls(given.text, given.source);
  for (const url of listened) refuseWildcard(url, "--listen-client-urls", "set --advertise-client-urls");
  return listened;
}

export function witnessOf(given: Given | undefined, members: readonly Peer[]): string | null {
  if (given === undefined) return null;
  const { text, source } = given;
  if (!members.some(({ name }) => name === text)) {
    const names = members.map(({ name }) => name).join(", ");
    throw new UsageError(`${source} is "${text}", which is not a member of the cluster; use one of ${names}`);
  }
  if (members.length < 3) throw new UsageError(`${source}: a witness needs at least two other members`);
  return text;
}

export function quorumsOf(settings: Settings, members: number): GivenQuorums {
  const sizes: { accept?: number; prepare?: number } = {};
  const sources: string[] = [];
  for (const kind of ["accept", "prepare"] as const) {
    const given = settings.get(`quorum-${kind}`);
    if (given === undefined) continue;
    const size = Number(given.text);
    if (!/^\d+$/.test(given.text) || size < 1 || size > members) {
      throw new UsageError(
        `${given.source}: "${given.text}" is not a valid number of members; use one from 1 to ${members}`,
      );
    }
    sizes[kind] = size;
    sources.push(given.source);
  }
  const refusal = quorumsRefusal(sizes, members);
  if (refusal !== null) throw new UsageError(`${sources.join(" and ")}: ${refusal}`);
  return sizes;
}

function stateOf(given: Given): "new" | "existing" {
  if (given.text === "new" || given.text === "existing") return given.text;
  throw new UsageError(`${given.source}: "${given.text}" is not a valid state; use new or existing`);
}

function milliseconds(given: Given): number {
  const value = Number(given.text);
  if (/^\d+$/.test(given.text) && value > 0 && value <= MAX_ELECTION_MS) return value;
  throw new UsageError(
    `${given.source}: "${given.text}" is not a valid number of milliseconds; use one from 1 to ${MAX_ELECTION_MS}`,
  );
}

function timesOf(settings: Settings): { heartbeatMs: number; electionMs: number } {
  const heartbeat = getFrom(settings, "heartbeat-interval");
  const election = getFrom(settings, "election-timeout");
  const heartbeatMs = milliseconds(heartbeat);
  const electionMs = milliseconds(election);
  const leastMs = 5 * heartbeatMs;
  if (electionMs >= leastMs) return { heartbeatMs, electionMs };
  // If only the heartbeat interval is given, the election timeout follows from it.
  if (!settings.has("election-timeout")) return { heartbeatMs, electionMs: leastMs };
  throw new UsageError(
    `${election.source} is ${electionMs} ms, but must be at least five times ${heartbeat.source}: ${leastMs} ms`,
  );
}

function requestBytesOf(given: Given): number {
  const bytes = Number(given.text);
  if (/^\d+$/.test(given.text) && bytes > 0) return Math.min(bytes, MAX_REQUEST_BYTES);
  throw new UsageError(
    `${given.source}: "${given.text}" is not a valid size; use a number of bytes from 1 to ${MAX_REQUEST_BYTES}`,
  );
}

function watchProgressOf(given: Given): number {
  const ms = durationOf(given);
  if (ms >= MIN_WATCH_PROGRESS_MS && ms <= MAX_WATCH_PROGRESS_MS) return ms;
  throw new UsageError(`${given.source} is ${JSON.stringify(given.text)}; use a duration from 100ms to 240h`);
}

function logLevelOf(given: Given): LogLevel {
  const text = given.text.toLowerCase();
  // etcd's levels for errors that end the process, which are always logged here.
  const level = ["dpanic", "panic", "fatal"].includes(text)
    ? "error"
    : LOG_LEVELS.find((one) => one === text);
  if (level !== undefined) return level;
  throw new UsageError(
    `${given.source}: "${given.text}" is not a valid level; use one of ${LOG_LEVELS.join(", ")}`,
  );
}

function logFormatOf(given: Given | undefined): LogFormat | null {
  if (given === undefined) return null;
  if (given.text === "json" || given.text === "console") return given.text;
  throw new UsageError(`${given.source}: "${given.text}" is not a valid format; use json or console`);
}
