// Turns settings into a plan: all members with their replica ids and addresses. Only reads the settings, so an error in
// them changes nothing on disk.

import type { DiscoverOptions } from "../../../library/check-replica.js";
import type { BackupPlan } from "../../../library/node/backup/plan.js";
import { type GivenQuorums, quorumsRefusal } from "../../../library/node/quorum-options.js";
import type { GivenSettings } from "../../../library/wal/identity.js";
import { LIMIT_NAMES, type LimitValues } from "../../../server/kv/state/cluster-limits.js";
import type { CompactionRule } from "../../../server/member/compaction-schedule.js";
import { planBackups } from "../../daemon/backup-settings.js";
import { type LogPlan, logFormatOf, logLevelOf } from "../../daemon/log-output.js";
import { type Given, isOn } from "../../daemon/settings.js";
import { planTls, type TlsPlan } from "../../daemon/tls-plan.js";
import {
  distinctSockets,
  type HostUrl,
  isSameSocket,
  isWildcard,
  parseClientUrl,
  parseUrl,
  parseUrls,
  refuseWildcard,
} from "../../daemon/urls.js";
import { UsageError } from "../../failures.js";
import { parseInteger } from "../../format/go-numbers.js";
import { splitList } from "../../format/lists.js";
import { type AuthPlan, planAuth } from "./auth-settings.js";
import { compactionRuleOf } from "./compaction-settings.js";
import { type LeaderPlan, planLeader } from "./leader-settings.js";
import { type Peer, parseEntry, parsePeers, parsePeerUrls, peerAt, urlsText } from "./peer-urls.js";
import { durationOf, type PingTimes, pingTimesOf } from "./ping-times.js";
import { SETTINGS, type SettingName, type Settings } from "./settings.js";

export interface Member extends Peer {
  /** Empty if this member does not know them. */
  readonly clientUrls: readonly HostUrl[];
}

/** What a member with data takes from its directory, not from the settings: see `later-start.ts`. */
export interface Later extends Identity, Pick<ServePlan, "quorums" | "witness"> {
  /** The default of `--listen-peer-urls`. */
  readonly listenUrls: readonly HostUrl[];
}

export interface ServePlan extends Omit<Identity, "peers">, LogPlan {
  readonly given?: GivenSettings;
  /** Whether the settings say nothing new about this member's URL, so that it does not announce one. */
  readonly keepsUrl?: boolean;
  /** Indexed by replica id, from 1. */
  readonly members: readonly Member[];
  /** How many members accept writes and elect a leader, if the settings say so. They count only in a new cluster. */
  readonly quorums: GivenQuorums;
  /** The name of the member that only votes in a new cluster; null if there is none. */
  readonly witness: string | null;
  readonly listenClientUrls: readonly HostUrl[];
  readonly advertiseClientUrls: readonly HostUrl[];
  readonly listenPeerUrl: HostUrl;
  readonly otherListenPeerUrls: readonly HostUrl[];
  /** For everything but gRPC, which is then all that the client URLs serve. */
  readonly listenHttpUrls: readonly HostUrl[];
  /** Additional URLs for metrics and health checks. */
  readonly listenMetricsUrls: readonly HostUrl[];
  readonly tls: TlsPlan;
  readonly auth: AuthPlan;
  readonly maxRequestBytes: number;
  readonly limitFlags: LimitValues;
  readonly pings: PingTimes;
  readonly watchProgressMs: number;
  /** Whether the API is also served as JSON. */
  readonly hasGateway: boolean;
  readonly hasLeaseCheckpoints: boolean;
  /** Null: no automatic compaction. */
  readonly compaction: CompactionRule | null;
  /** Null: no scheduled backups. */
  readonly backups: BackupPlan | null;
  /** Whether the settings say that this member already has data. */
  readonly isExisting: boolean;
  /** With this, `members` has only this member. */
  readonly discover?: DiscoverOptions;
  /** More members to ask for an id, as `host:port`. */
  readonly joinAt?: readonly string[];
  /** In milliseconds. */
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly leader: LeaderPlan;
}

const STANDARD_PEER_URL = "http://localhost:2380";
/** The same as in etcd. */
const MAX_ELECTION_MS = 50_000;
/** The maximum that etcd recommends, because a command is sent between members in one piece. */
const MAX_REQUEST_BYTES = 10 * 1024 * 1024;
/** etcd raises shorter ones to this. */
const MIN_WATCH_PROGRESS_MS = 100;
const MAX_WATCH_PROGRESS_MS = 240 * 3_600_000;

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
export function planServe(settings: Settings, later?: Later): ServePlan {
  const get = (name: SettingName): Given => getFrom(settings, name);
  const { name, replica, peers, token, dataDir } = later ?? identityOf(settings);
  const listen = listenUrlsOf(settings, later?.listenUrls ?? peers[replica - 1]!.peerUrls);
  const advertiseClientUrls = advertisedOf(settings, listen.listenClientUrls);
  const clientUrls = clientUrlsOf(settings.get("cluster-client-urls"), peers, later !== undefined);
  clientUrls.set(name, advertiseClientUrls);
  const members = peers.map((peer) => ({ ...peer, clientUrls: clientUrls.get(peer.name) ?? [] }));
  return {
    name,
    members,
    replica,
    token,
    dataDir,
    quorums: later?.quorums ?? quorumsOf(settings, members.length),
    witness: later ? later.witness : witnessOf(settings.get("witness"), members),
    ...listen,
    advertiseClientUrls,
    tls: planTls(settings, {
      clients: [...listen.listenClientUrls, ...listen.listenHttpUrls, ...listen.listenMetricsUrls],
      listenPeer: listen.listenPeerUrl,
      members,
    }),
    maxRequestBytes: requestBytesOf(get("max-request-bytes")),
    limitFlags: limitFlagsOf(settings),
    auth: planAuth(get),
    pings: pingTimesOf(get),
    watchProgressMs: watchProgressOf(get("watch-progress-notify-interval")),
    hasGateway: isOn(get("enable-grpc-gateway")),
    hasLeaseCheckpoints: isOn(get("enable-lease-checkpoint")),
    compaction: compactionRuleOf(get("auto-compaction-mode"), get("auto-compaction-retention")),
    backups: planBackups(settings, get, dataDir),
    isExisting: stateOf(get("initial-cluster-state")) === "existing",
    ...timesOf(settings),
    leader: planLeader(settings),
    logLevel: logLevelOf(get("log-level")),
    logFormat: logFormatOf(settings.get("log-format")),
  };
}

function getFrom(settings: Settings, name: SettingName): Given {
  const standard = SETTINGS.find((setting) => setting.name === name)?.standard ?? "";
  return settings.get(name) ?? { text: standard, source: `--${name}` };
}

/** No other member needs to reach a single one, so any address is allowed. */
function aloneAt(settings: Settings): HostUrl[] {
  const advertised = settings.get("initial-advertise-peer-urls");
  if (advertised !== undefined) return parsePeerUrls(advertised);
  const url = parsePeerUrls(settings.get("listen-peer-urls") ?? { text: STANDARD_PEER_URL, source: "" })[0]!;
  return [isWildcard(url) ? parseUrl(`http://localhost:${url.port}`, "") : url];
}

function peersOf(settings: Settings, name: string): Peer[] {
  const given = settings.get("initial-cluster");
  if (given === undefined) return [peerAt(name, aloneAt(settings))];
  const advertised = settings.get("initial-advertise-peer-urls");
  const members = parsePeers(given);
  const own = members.find((member) => member.name === name);
  if (own === undefined) {
    const names = members.map((member) => member.name).join(", ");
    throw new UsageError(
      `${given.source} lists ${names}, but not this member, "${name}"; add it or correct --name`,
    );
  }
  // A name that was repeated by mistake would silently make the cluster smaller.
  if (advertised === undefined && own.peerUrls.length > 1) {
    throw new UsageError(
      `${given.source} lists "${name}" twice; each member needs a unique name. If this member has several URLs, ` +
        "also list them in --initial-advertise-peer-urls",
    );
  }
  if (advertised !== undefined && urlsText(parsePeerUrls(advertised)) !== urlsText(own.peerUrls)) {
    throw new UsageError(
      `${given.source} has ${urlsText(own.peerUrls)} for ${name}, but ${advertised.source} is ${advertised.text}; ` +
        "they must be the same",
    );
  }
  return members;
}

/** A member may appear several times, with different URLs. */
function clientUrlsOf(
  given: Given | undefined,
  peers: readonly Peer[],
  mayHaveLeft: boolean,
): Map<string, readonly HostUrl[]> {
  const urls = new Map<string, readonly HostUrl[]>();
  for (const part of splitList(given?.text ?? "")) {
    const { name, url } = parseEntry(part, given!.source, parseClientUrl);
    if (!mayHaveLeft && !peers.some((peer) => peer.name === name)) {
      throw new UsageError(
        `${given!.source} lists "${name}", which is not a member of the cluster; correct or remove it`,
      );
    }
    urls.set(name, [...(urls.get(name) ?? []), url]);
  }
  return urls;
}

type ListenUrls = Pick<
  ServePlan,
  "listenClientUrls" | "listenHttpUrls" | "listenMetricsUrls" | "listenPeerUrl" | "otherListenPeerUrls"
>;

function listenUrlsOf(settings: Settings, peerUrls: readonly HostUrl[]): ListenUrls {
  const urlsOf = (name: SettingName): HostUrl[] => {
    const { text, source } = getFrom(settings, name);
    const isOff = text === "" && name !== "listen-client-urls";
    return isOff ? [] : distinctSockets(parseUrls(text, source, parseClientUrl));
  };
  const clients = urlsOf("listen-client-urls");
  const http = urlsOf("listen-client-http-urls");
  // Those always serve metrics.
  const metrics = urlsOf("listen-metrics-urls").filter(
    (url) => ![...clients, ...http].some((other) => isSameSocket(url, other)),
  );
  const given = settings.get("listen-peer-urls");
  const peers = distinctSockets(given === undefined ? peerUrls : parsePeerUrls(given));
  refuseShared(peers, clients, "clients and members", "--listen-client-urls");
  refuseShared(peers, http, "clients and members", "--listen-client-http-urls");
  refuseShared(peers, metrics, "metrics and members", "--listen-metrics-urls");
  refuseShared(clients, http, "gRPC and HTTP only", "--listen-client-http-urls");
  return {
    listenClientUrls: clients,
    listenHttpUrls: http,
    listenMetricsUrls: metrics,
    listenPeerUrl: peers[0]!,
    otherListenPeerUrls: peers.slice(1),
  };
}

function refuseShared(
  taken: readonly HostUrl[],
  urls: readonly HostUrl[],
  users: string,
  setting: string,
): void {
  const shared = urls.find((url) => taken.some((other) => isSameSocket(url, other)));
  if (shared === undefined) return;
  throw new UsageError(`${shared.text} is set for both ${users}; use another port in ${setting}`);
}

function advertisedOf(settings: Settings, listened: readonly HostUrl[]): readonly HostUrl[] {
  const given = settings.get("advertise-client-urls");
  if (given !== undefined) return parseUrls(given.text, given.source, parseClientUrl);
  for (const url of listened) refuseWildcard(url, "--listen-client-urls", "set --advertise-client-urls");
  // A path means nothing on other machines.
  const ports = listened.filter(({ path }) => path === undefined);
  return ports.length > 0 ? ports : listened;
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

/** An election timeout that needs faster heartbeats may be a mistake, such as seconds for milliseconds. */
const LEAST_DERIVED_HEARTBEAT_MS = 50;

function timesOf(settings: Settings): { heartbeatMs: number; electionMs: number } {
  const heartbeat = getFrom(settings, "heartbeat-interval");
  const election = getFrom(settings, "election-timeout");
  const electionMs = milliseconds(election);
  // If only a short election timeout is given, the heartbeat interval follows from it.
  const fittingMs = Math.max(LEAST_DERIVED_HEARTBEAT_MS, Math.floor(electionMs / 5));
  const wantedMs = milliseconds(heartbeat);
  const heartbeatMs = settings.has("heartbeat-interval") ? wantedMs : Math.min(wantedMs, fittingMs);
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

/** A value of 0 or less is like none: with those, etcd takes its default quota or has none. */
function limitFlagsOf(settings: Settings): LimitValues {
  const values = LIMIT_NAMES.flatMap((name) => {
    const given = settings.get(name);
    if (given === undefined || given.text === "") return [];
    const parsed = parseInteger(given.text, 0);
    if ("fault" in parsed)
      throw new UsageError(`${given.source}: "${given.text}" is not a valid limit; use a whole number`);
    return parsed.value > 0n ? [[name, Math.min(Number(parsed.value), Number.MAX_SAFE_INTEGER)]] : [];
  });
  return Object.fromEntries(values);
}

function watchProgressOf(given: Given): number {
  const ms = Math.max(durationOf(given, "watch-progress-notify-interval"), MIN_WATCH_PROGRESS_MS);
  if (ms <= MAX_WATCH_PROGRESS_MS) return ms;
  throw new UsageError(`${given.source} is ${JSON.stringify(given.text)}; use a duration from 100ms to 240h`);
}
