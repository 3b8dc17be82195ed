// Replaces the settings for the first start with what the data directory knows, so that they can be missing or out of
// date. Rules: a member moves only when its URL in the settings has changed since it last took note of them. And the
// settings for another member's directory stay as they are, so that the start refuses it.
import { hostPortText } from "../../base/host-port.js";
import { type StoredIdentity, storedIdentityOf } from "../../library/node/directory/whose-directory.js";
import { DataDirectoryError } from "../../library/wal/data-directory-error.js";
import type { NamedMember } from "../../library/wal/ownership.js";
import { UsageError } from "../failures.js";
import { splitList } from "../format/lists.js";
import { type Peer, parsePeers, parsePeerUrls, peerAt } from "./peer-urls.js";
import { homeOf, type Later, quorumsOf } from "./serve-plan.js";
import type { Given, SettingName } from "./settings.js";
import type { AllSettings } from "./settings-sources.js";
import {
  type HostUrl,
  isLoopback,
  isSamePlace,
  isWildcard,
  parseClientUrl,
  parseUrl,
  parseUrls,
} from "./urls.js";

export interface LaterStart extends Later {
  readonly settings: AllSettings;
  /** Which settings are ignored although they differ from the data directory. */
  readonly warnings: readonly string[];
}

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

export async function laterStart(settings: AllSettings): Promise<LaterStart> {
  const home = valid(() => homeOf(settings));
  const said = saidIn(settings, home?.name);
  const given = { peerUrl: said.urls[0]?.text, token: said.token };
  const resident = home === undefined ? null : await residentOrNull(home.dataDir);
  if (resident === null || resident.own.name !== home?.name)
    return { settings, warnings: [], given, keepsUrl: false };
  const moved = movedTo(said, resident);
  const url = urlOf(moved, said, resident, settings);
  const isOutdated = said.urls.some((one) => hostPortText(one) !== hostPortText(url));
  const members = membersOf({ ...resident.own, address: hostPortText(url) }, said, resident, isOutdated);
  const hasToken = said.token === undefined || mayHaveHadToken(said, resident);
  const later = new Map(settings);
  const set = (name: SettingName, text: string | undefined): void => {
    if (text === undefined) later.delete(name);
    else later.set(name, { text, source: `${name} in the data directory` });
  };
  const scheme = url.isSecure ? "https" : "http";
  const urlsOf = (member: NamedMember): string[] =>
    addressesOf(member, said).map((one) => `${scheme}://${one}`);
  set(
    "initial-cluster",
    members.flatMap((one) => urlsOf(one).map((text) => `${one.name}=${text}`)).join(","),
  );
  set("initial-advertise-peer-urls", urlsOf(members[0]!).join(","));
  // After a `member update` to its client port, the member must still start, so that this can be corrected.
  if (said.listen === undefined && said.clientUrls.some((one) => isSamePlace(one, url)))
    set("listen-peer-urls", said.urls[0]?.text);
  set("cluster-client-urls", clientUrlsOf(settings.get("cluster-client-urls"), members));
  if (hasToken) set("initial-cluster-token", resident.token);
  if (resident.isRestored) set("initial-cluster-state", undefined);
  // `snapshot restore` has no flags for the quorum sizes, so they are given when the new cluster is first started.
  const isCurrent = said.members.length === members.length && said.members.every(isAmong(members));
  if (resident.isFormed || !isCurrent || valid(() => quorumsOf(settings, members.length)) === undefined) {
    set("quorum-accept", undefined);
    set("quorum-prepare", undefined);
  }
  if (resident.isFormed) set("witness", undefined);
  else if (resident.witness !== "unknown") set("witness", resident.witness?.name);
  const listened = onlyListenedAt(said, resident);
  const isElsewhere = listened !== undefined && hostPortText(listened) !== hostPortText(url);
  const warnings = [
    ...(isElsewhere ? [elsewhereText(listened, url)] : []),
    ...(isOutdated ? [outdatedText(said, url)] : []),
    ...(hasToken && (said.token ?? resident.token) !== resident.token ? [tokenText(resident)] : []),
  ];
  const keepsUrl = moved === undefined && resident.given?.peerUrl?.startsWith(`${scheme}:`) === true;
  // Settings that contradict each other say nothing, so correcting either of them counts as a change.
  const peerUrl = said.urls.length > 1 ? undefined : given.peerUrl;
  return { settings: later, warnings, given: { ...given, peerUrl }, keepsUrl };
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

function valid<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof UsageError) return undefined;
    throw error;
  }
}

export async function residentOrNull(dataDir: string): Promise<StoredIdentity | null> {
  try {
    return await storedIdentityOf(dataDir);
  } catch (error) {
    // The start reports what is wrong with it.
    if (error instanceof DataDirectoryError || (error instanceof Error && "syscall" in error)) return null;
    throw error;
  }
}

/** This member's new URL, if the settings have changed it. */
function movedTo(said: Said, resident: StoredIdentity): HostUrl | undefined {
  const { urls, listen } = said;
  const { members, given, isFormed, isSoleFounder } = resident;
  const [url, second] = urls;
  if (second !== undefined) return undefined;
  // A single member that was never given a URL is where it listens, also when others have joined it.
  if (url === undefined)
    return members.length === 1 || isSoleFounder ? onlyListenedAt(said, resident) : undefined;
  if (members.length > 1 && isWildcard(url)) return undefined;
  // The settings probably predate the restore, so their URL counts only if the member also listens there.
  if (!isFormed) return url.text === listen?.text ? url : undefined;
  return url.text === given?.peerUrl ? undefined : url;
}

/** Where a member listens that was never given a URL, unless nobody else could reach it there. */
function onlyListenedAt({ urls, listen }: Said, { own, given }: StoredIdentity): HostUrl | undefined {
  if (urls.length > 0 || given?.peerUrl !== undefined || listen === undefined) return undefined;
  const isHidden = isLoopback(listen) && !isLoopback(parseUrl(`http://${own.address}`, ""));
  return isWildcard(listen) || isHidden ? undefined : listen;
}

/** The directory has addresses without a scheme. If the settings have both, https wins, so that TLS stays on. */
function urlOf(
  moved: HostUrl | undefined,
  said: Said,
  resident: StoredIdentity,
  settings: AllSettings,
): HostUrl {
  const isSecure =
    (said.urls[0]?.isSecure === true || (said.listen ?? said.urls[0])?.isSecure) ??
    resident.given?.peerUrl?.startsWith("https:") ??
    (settings.has("peer-cert-file") || settings.get("peer-auto-tls")?.text === "true");
  const address = moved === undefined ? resident.own.address : hostPortText(moved);
  return parseUrl(`${isSecure ? "https" : "http"}://${address}`, "the data directory");
}

/** Each name and each address once. Those of the others may be newer in the settings, as when all have moved. */
function membersOf(
  own: NamedMember,
  said: Said,
  resident: StoredIdentity,
  isOutdated: boolean,
): NamedMember[] {
  if (isWildcard(parseUrl(`http://${own.address}`, ""))) return [own];
  const isKnown = ({ name }: NamedMember): boolean => resident.members.some((one) => one.name === name);
  const counts = !isOutdated && (resident.isFormed || own.address !== resident.own.address);
  // Unknown ones can be asked for a place, but are not among the first members.
  const listed = counts ? said.members.filter((one) => resident.isFormed || isKnown(one)) : [];
  const members: NamedMember[] = [];
  // Of two with the same name or address, the later one replaces the other.
  for (const one of [own, ...listed, ...resident.members.filter(isListable).toReversed()]) {
    if (!members.some(({ name, address }) => name === one.name || address === one.address)) members.push(one);
  }
  return members;
}

/** The roster may have what no setting can say, and that must not keep other members from starting. */
function isListable({ name, address }: NamedMember): boolean {
  const [peer] = valid(() => parsePeers({ text: `${name}=http://${address}`, source: "" })) ?? [];
  return peer?.name === name && !isWildcard(peer.peerUrl);
}

function isAmong(members: readonly NamedMember[]): (member: NamedMember) => boolean {
  return ({ name, address }) => members.some((one) => one.name === name && one.address === address);
}

/** Only a restore changes the token. A token that is new here, together with a new URL, is that of another cluster. */
function mayHaveHadToken({ token, urls }: Said, { isRestored, given, own }: StoredIdentity): boolean {
  const isNew = (url: HostUrl): boolean => url.text !== given?.peerUrl && hostPortText(url) !== own.address;
  return isRestored && (given === undefined || token === given.token || !urls.some(isNew));
}

/** Without those of members that have left. */
function clientUrlsOf(given: Given | undefined, members: readonly NamedMember[]): string | undefined {
  const hasLeft = (part: string): boolean =>
    part.includes("=") && !members.some(({ name }) => name === part.split("=")[0]!.trim());
  return (
    given &&
    splitList(given.text)
      .filter((part) => !hasLeft(part))
      .join(",")
  );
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

function tokenText({ token }: StoredIdentity): string {
  return `ignoring --initial-cluster-token: this member was restored with the token ${JSON.stringify(token)}`;
}
