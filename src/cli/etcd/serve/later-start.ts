// Plans the URLs and the token of a member with data, whose settings for the first start may be missing or out of date.
// Ports and certificates depend on this, so it comes before the replica starts and decides who it is. Rules: a member
// moves only when its URL in the settings has changed since it last took note of them. And the settings for another
// member's directory stay as they are, so that the start refuses it.

import { isDeepStrictEqual } from "node:util";
import { hostPortText, isLoopback } from "../../../base/host-port.js";
import type { IdentityFile, StoredIdentity } from "../../../library/wal/identity.js";
import { foundersOf } from "../../../library/wal/ownership.js";
import type { AllSettings, Given } from "../../daemon/settings.js";
import {
  type HostUrl,
  isSameSocket,
  isWildcard,
  parseClientUrl,
  parseUrl,
  parseUrls,
} from "../../daemon/urls.js";
import { UsageError } from "../../failures.js";
import type { Peek } from "./peek.js";
import { type Peer, parsePeers, parsePeerUrls, peerAt } from "./peer-urls.js";
import { homeOf, identityOf, type Later, quorumsOf, type ServePlan, witnessOf } from "./serve-plan.js";
import type { SettingName } from "./settings.js";

export interface LaterStart extends Pick<ServePlan, "given" | "keepsUrl"> {
  /** Missing if the settings count as they are. */
  readonly later?: Later;
  /** Which settings are ignored although they differ from the data directory. */
  readonly warnings: readonly string[];
}

type NamedMember = { readonly name: string; readonly address: string };

/** What the settings say about the members. What cannot be read is left out. */
interface Said {
  readonly members: readonly NamedMember[];
  /** With all their URLs. Everything else here has only the first of each member. */
  readonly peers: readonly Peer[];
  /** This member's URLs: two if the settings contradict each other. */
  readonly urls: readonly HostUrl[];
  readonly listen: HostUrl | undefined;
  readonly clientUrls: readonly HostUrl[];
  readonly token: string | undefined;
}

/** What the data directory says about them. */
interface Known extends Pick<IdentityFile, "given" | "restored"> {
  readonly own: NamedMember;
  /** Those with a name, sorted by id. */
  readonly members: readonly NamedMember[];
  readonly token: string;
  readonly isFormed: boolean;
  /** Whether the cluster began with this member alone. */
  readonly isSoleFounder: boolean;
}

/** `stored` is what the data directory of the settings has; null if it cannot be read. */
export function laterStart(settings: AllSettings, stored: StoredIdentity | null): LaterStart {
  const home = valid(() => homeOf(settings));
  const known = home && knownIn(stored);
  const name = known && isUnnamed(settings, known.own) ? known.own.name : home?.name;
  const said = saidIn(settings, name);
  const given = { peerUrl: said.urls[0]?.text, token: said.token };
  if (!home || !known || known.own.name !== name) return { warnings: [], given };
  const moved = movedTo(said, known);
  const scheme = usesTls(said, known, settings) ? "https" : "http";
  const urlAt = (address: string): HostUrl => parseUrl(`${scheme}://${address}`, "the data directory");
  const url = urlAt(moved === undefined ? known.own.address : hostPortText(moved));
  const isOutdated = said.urls.some((one) => hostPortText(one) !== hostPortText(url));
  const members = membersOf({ name, address: hostPortText(url) }, said, known, isOutdated);
  const peers = members.map((member) => peerAt(member.name, addressesOf(member, said).map(urlAt)));
  const replica = peers.findIndex((peer) => peer.name === name) + 1;
  const token = said.token === undefined || mayHaveHadToken(said, known) ? known.token : said.token;
  // After a `member update` to its client port, the member must still start, so that this can be corrected.
  const isTaken = said.urls.length > 0 && said.clientUrls.some((one) => isSameSocket(one, url));
  const listenUrls = isTaken ? [said.urls[0]!] : peers[replica - 1]!.peerUrls;
  // `snapshot restore` has no flags for the quorum sizes, so they are given when the new cluster is first started.
  const isCurrent = isDeepStrictEqual(said.members, members);
  const quorums = (isCurrent && valid(() => quorumsOf(settings, members.length))) || {};
  const witness = valid(() => witnessOf(settings.get("witness"), peers)) ?? null;
  const listened = onlyListenedAt(said, known);
  const isElsewhere = listened !== undefined && hostPortText(listened) !== hostPortText(url);
  return {
    later: { ...home, name, replica, peers, token, listenUrls, quorums, witness },
    warnings: [
      ...(isElsewhere ? [elsewhereText(listened, url)] : []),
      ...(isOutdated ? [outdatedText(said, url)] : []),
      ...((said.token ?? token) === token ? [] : [tokenText(known)]),
    ],
    // Settings that contradict each other say nothing, so correcting either of them counts as a change.
    given: said.urls.length > 1 ? { token: said.token } : given,
    keepsUrl: moved === undefined && known.given?.peerUrl?.startsWith(`${scheme}:`) === true,
  };
}

/** Undefined unless the member was restored or its cluster is formed, and for version 0.1.0. */
export function knownIn(stored: StoredIdentity | null): Known | undefined {
  const { identity, genesis = null } = stored ?? {};
  const isFormed = genesis !== null;
  if (identity?.cluster === undefined || (!isFormed && identity.restored === undefined)) return undefined;
  const members = identity.cluster.members.flatMap(({ name, ...rest }) => (name ? [{ name, ...rest }] : []));
  const own = members.find(({ id }) => id === identity.replica);
  const isSoleFounder = isFormed && foundersOf(genesis).every((id) => id === identity.replica);
  return own && { ...identity, own, members, token: identity.cluster.token, isFormed, isSoleFounder };
}

/** Whether the settings have this member's address, but no name. Nobody means to rename it to the default. */
function isUnnamed(settings: AllSettings, { address }: NamedMember): boolean {
  if (settings.has("name") || settings.has("initial-cluster")) return false;
  return valid(() => hostPortText(identityOf(settings).peers[0]!.peerUrl)) === address;
}

function saidIn(settings: AllSettings, name: string | undefined): Said {
  const read = <T>(setting: SettingName, parse: (given: Given) => T): T | undefined => {
    const given = settings.get(setting);
    return given && valid(() => parse(given));
  };
  const peers = read("initial-cluster", parsePeers) ?? [];
  const listed = peers.find((peer) => peer.name === name)?.peerUrl;
  const advertisedUrls = read("initial-advertise-peer-urls", parsePeerUrls);
  const advertised = advertisedUrls?.[0];
  const listens = read("listen-peer-urls", parsePeerUrls);
  return {
    peers: advertisedUrls === undefined ? peers : [...peers, peerAt(name ?? "", advertisedUrls)],
    members: peers
      .filter(({ peerUrl }) => !isWildcard(peerUrl))
      .map((peer) => ({ name: peer.name, address: hostPortText(peer.peerUrl) })),
    urls: [listed, advertised?.text === listed?.text ? undefined : advertised].flatMap((url) => url ?? []),
    listen: listens?.find(({ text }) => text === (listed ?? advertised)?.text) ?? listens?.[0],
    clientUrls:
      read("listen-client-urls", ({ text, source }) => parseUrls(text, source, parseClientUrl)) ?? [],
    token: settings.get("initial-cluster-token")?.text,
  };
}

/** Its address, and the others that the settings have beside it. */
function addressesOf({ name, address }: NamedMember, { peers }: Said): string[] {
  const peer = peers.find((one) => one.name === name && hostPortText(one.peerUrl) === address);
  return peer?.peerUrls.map(hostPortText) ?? [address];
}

/** Undefined if the settings that `read` needs are not valid. */
export function valid<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof UsageError) return undefined;
    throw error;
  }
}

/** This member's new URL, if the settings have changed it. */
function movedTo(said: Said, known: Known): HostUrl | undefined {
  const { urls, listen } = said;
  const { members, given, isFormed, isSoleFounder } = known;
  const [url, second] = urls;
  if (second !== undefined) return undefined;
  // A single member that was never given a URL is where it listens, also when others have joined it.
  if (url === undefined)
    return members.length === 1 || isSoleFounder ? onlyListenedAt(said, known) : undefined;
  if (members.length > 1 && isWildcard(url)) return undefined;
  // The settings probably predate the restore, so their URL counts only if the member also listens there.
  if (!isFormed) return url.text === listen?.text ? url : undefined;
  return url.text === given?.peerUrl ? undefined : url;
}

/** Where a member listens that was never given a URL, unless nobody else could reach it there. */
function onlyListenedAt({ urls, listen }: Said, { own, given }: Known): HostUrl | undefined {
  if (urls.length > 0 || given?.peerUrl !== undefined || listen === undefined) return undefined;
  const isHidden = isLoopback(listen) && !isLoopback(parseUrl(`http://${own.address}`, ""));
  return isWildcard(listen) || isHidden ? undefined : listen;
}

/** The directory has addresses without a scheme. If the settings have both, https wins, so that TLS stays on. */
function usesTls({ urls: [url], listen }: Said, { given }: Known, settings: AllSettings): boolean {
  if (url !== undefined || listen !== undefined) return url?.isSecure === true || listen?.isSecure === true;
  const hasCertificate = settings.has("peer-cert-file") || settings.get("peer-auto-tls")?.text === "true";
  return given?.peerUrl?.startsWith("https:") ?? hasCertificate;
}

/** Sorted by name, each name and address once. The settings may have newer ones, as when all have moved. */
function membersOf(own: NamedMember, said: Said, known: Known, isOutdated: boolean): NamedMember[] {
  if (!isReachable(own)) return [own];
  const isKnown = ({ name }: NamedMember): boolean => known.members.some((one) => one.name === name);
  const counts = !isOutdated && (known.isFormed || own.address !== known.own.address);
  // Unknown ones can be asked for an id, but are not among the first members.
  const listed = counts ? said.members.filter((one) => known.isFormed || isKnown(one)) : [];
  const members: NamedMember[] = [];
  // Of two with the same name or address, the later one replaces the other.
  for (const { name, address } of [own, ...listed, ...known.members.filter(isReachable).toReversed()]) {
    if (!members.some((one) => name === one.name || address === one.address)) members.push({ name, address });
  }
  return members.sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** The roster may have what no setting can say, and that must not keep other members from starting. */
function isReachable({ address }: NamedMember): boolean {
  return valid(() => isWildcard(parseUrl(`http://${address}`, ""))) === false;
}

/** Only a restore changes the token. A token that is new here, together with a new URL, is that of another cluster. */
function mayHaveHadToken({ token, urls }: Said, { restored, given, own }: Known): boolean {
  const isNew = (url: HostUrl): boolean => url.text !== given?.peerUrl && hostPortText(url) !== own.address;
  return restored !== undefined && (given === undefined || token === given.token || !urls.some(isNew));
}

function outdatedText({ urls }: Said, url: HostUrl): string {
  return (
    `this member stays at ${url.text}, as its data directory says, although the settings for its first start have ` +
    `${urls.map(({ text }) => text).join(" and ")}. To move it, use "synod member update", or give it a new URL, the ` +
    "same in --initial-cluster and --initial-advertise-peer-urls. It also listens there, unless --listen-peer-urls " +
    "has another URL"
  );
}

function elsewhereText(listen: HostUrl, url: HostUrl): string {
  return (
    `this member listens at ${listen.text}, but the others look for it at ${url.text}. To move it, start it with ` +
    `--initial-advertise-peer-urls ${listen.text}`
  );
}

function tokenText({ token }: Known): string {
  return `ignoring --initial-cluster-token: this member was restored with the token ${JSON.stringify(token)}`;
}

/** What the data directory of the settings has. Null if they name none, or it cannot be read. */
export async function storedFor(settings: AllSettings, peek: Peek): Promise<StoredIdentity | null> {
  const home = valid(() => homeOf(settings));
  return home === undefined ? null : peek(home.dataDir);
}
