// Parses URLs in settings, http://host:port or https://host:port, and for clients also unix://path or unixs://path.
// Errors name the setting.
import { isIP } from "node:net";
import { type HostPort, hostPortText, parseHostPort, parseSocketUrl } from "../../base/host-port.js";
import { UsageError } from "../failures.js";
import { splitList } from "../format/lists.js";

export interface HostUrl extends HostPort {
  /** `http://host:port` or `https://host:port`. The host is as the user wrote it. */
  readonly text: string;
  /** Whether the scheme is https or unixs. */
  readonly isSecure: boolean;
  /** Of a Unix socket. Host and port then mean nothing. */
  readonly path?: string;
}

/** The limit of Linux. Node.js would cut a longer path short. */
const MAX_SOCKET_PATH_BYTES = 107;

/** As in etcd, unix://localhost:2379 is the file "localhost:2379" in the working directory. */
export function parseClientUrl(text: string, source: string): HostUrl {
  const socket = parseSocketUrl(text);
  if (socket === null) return parseUrl(text, source);
  if (Buffer.byteLength(socket.path) > MAX_SOCKET_PATH_BYTES) {
    throw new UsageError(
      `${source}: the path in "${text}" is too long; use at most ${MAX_SOCKET_PATH_BYTES} bytes`,
    );
  }
  return { text, host: "localhost", port: 0, ...socket };
}

/** Accepts capital letters in the scheme and slashes at the end. */
export function parseUrl(text: string, source: string): HostUrl {
  const [, givenScheme = "", rest = ""] = /^(https?):\/\/(.*?)\/*$/i.exec(text) ?? [];
  const scheme = givenScheme.toLowerCase();
  const address = parseHostPort(rest);
  if (address === null || address.port === 0) {
    throw new UsageError(`${source}: "${text}" ${wrongWith(text)}`);
  }
  return { text: `${scheme}://${hostPortText(address)}`, ...address, isSecure: scheme === "https" };
}

/** Explains common mistakes in a URL. */
function wrongWith(text: string): string {
  const form = "http://host:port or https://host:port";
  if (/[\s;]/.test(text)) return `contains a space or semicolon; separate URLs with commas, each as ${form}`;
  if (parseSocketUrl(text) !== null) return `is a Unix socket, which only clients can use; use ${form}`;
  if (!text.includes("://")) return `has no scheme; use ${form}`;
  if (/^https?:\/\/(?:\[[^\]]*\]|[^/:]+)\/*$/i.test(text)) return `has no port; use ${form}`;
  return `is not a valid URL; use ${form}, with a port from 1 to 65535`;
}

/** Parses a list of URLs and removes duplicates. */
export function parseUrls(text: string, source: string, parse: typeof parseUrl = parseUrl): HostUrl[] {
  const urls = splitList(text).map((part) => parse(part, source));
  if (urls.length === 0) throw new UsageError(`${source} contains no URL; use http://host:port`);
  return urls.filter((url, i) => urls.findIndex((other) => other.text === url.text) === i);
}

/** Whether the address means all interfaces, so that nobody can connect to it. */
export function isWildcard(url: HostUrl): boolean {
  return url.host === "0.0.0.0" || url.host === "::";
}

export function refuseWildcard(url: HostUrl, source: string, wayOut: string): void {
  if (!isWildcard(url)) return;
  throw new UsageError(`${source}: other machines cannot connect to ${url.text}; ${wayOut}`);
}

/** Removes URLs that another one already covers, such as 127.0.0.1 next to localhost or 0.0.0.0. */
export function distinctSockets(urls: readonly HostUrl[]): HostUrl[] {
  const serves = (one: HostUrl, other: HostUrl): boolean =>
    isSameSocket(one, other) &&
    (listenHost(one) === listenHost(other) || (isWildcard(one) && isIP(listenHost(other)) !== 0));
  return urls.filter(
    (url, i) => !urls.some((other, j) => serves(other, url) && (serves(url, other) ? j < i : j !== i)),
  );
}

/** Whether it is impossible to listen on both. */
export function isSameSocket(a: HostUrl, b: HostUrl): boolean {
  if (a.path !== undefined || b.path !== undefined) return a.path === b.path;
  return a.port === b.port && (listenHost(a) === listenHost(b) || isWildcard(a) || isWildcard(b));
}

/** The address to listen on. As in etcd, localhost means only 127.0.0.1, which clients try first. */
export function listenHost(url: HostUrl): string {
  return url.host === "localhost" ? "127.0.0.1" : url.host;
}

export function listenAddress(url: HostUrl): string {
  return hostPortText({ host: listenHost(url), port: url.port });
}
