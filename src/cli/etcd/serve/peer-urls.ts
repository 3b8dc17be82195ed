// Parses the URLs at which members reach each other. Rule: a member's URLs are sorted, so that all agree on the first,
// which is its address in the cluster. The others are tried when that one fails.
import { hostPortText } from "../../../base/host-port.js";
import type { Given } from "../../daemon/settings.js";
import { type HostUrl, parseUrl, parseUrls, refuseWildcard } from "../../daemon/urls.js";
import { UsageError } from "../../failures.js";
import { splitList } from "../../format/lists.js";

export interface Peer {
  readonly name: string;
  /** The first of `peerUrls`. */
  readonly peerUrl: HostUrl;
  readonly peerUrls: readonly HostUrl[];
}

export function peerAt(name: string, peerUrls: readonly HostUrl[]): Peer {
  return { name, peerUrl: peerUrls[0]!, peerUrls };
}

/** With the ids that they get in a new cluster. `peers` are sorted by name. */
export function numberedPeers(peers: readonly Peer[]): { id: number; name: string; address: string }[] {
  return peers.map(({ name, peerUrl }, i) => ({ id: i + 1, name, address: hostPortText(peerUrl) }));
}

/** Returns at least one URL. */
export function parsePeerUrls({ text, source }: Given): HostUrl[] {
  return sorted(parseUrls(text, source), source);
}

export function urlsText(urls: readonly HostUrl[]): string {
  return urls.map(({ text }) => text).join(",");
}

function sorted(urls: readonly HostUrl[], source: string): HostUrl[] {
  if (urls.some(({ isSecure }) => isSecure !== urls[0]!.isSecure)) {
    throw new UsageError(`${source} has both http:// and https:// URLs; use one scheme for all of a member`);
  }
  return urls.toSorted((a, b) => (hostPortText(a) < hostPortText(b) ? -1 : 1));
}

/** Parses `name=url,name=url` and sorts the members by name, which determines their replica ids. */
export function parsePeers({ text, source }: Given): Peer[] {
  const entries = splitList(text).map((part) => parseEntry(part, source, parseUrl));
  if (entries.length === 0) {
    throw new UsageError(`${source} lists no members; use name=http://host:port, or remove it`);
  }
  entries.sort((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : 0));
  entries.forEach(({ name, url }, i) => {
    if (entries.length > 1) refuseWildcard(url, `${source} of ${name}`, "use an address of that member");
    const other = entries.slice(0, i).find((one) => one.url.text === url.text);
    if (other === undefined) return;
    throw new UsageError(
      other.name === name
        ? `${source} lists ${name}=${url.text} twice; remove one`
        : `${source} has the same URL for ${other.name} and ${name}, ${url.text}; each member needs its own`,
    );
  });
  return [...new Set(entries.map(({ name }) => name))].map((name) => {
    const urls = entries.filter((entry) => entry.name === name).map(({ url }) => url);
    return peerAt(name, sorted(urls, `${source} of ${name}`));
  });
}

/** Parses `name=url`. */
export function parseEntry(
  part: string,
  source: string,
  parse: typeof parseUrl,
): { name: string; url: HostUrl } {
  const [, name, url] = /^([^=]*[^=\s])\s*=\s*(.*)$/.exec(part) ?? [];
  if (name === undefined || url === undefined) {
    throw new UsageError(`${source}: "${part}" is not a valid member; use name=http://host:port`);
  }
  return { name, url: parse(url, `${source} of ${name}`) };
}
