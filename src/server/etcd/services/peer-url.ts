// Parses the URL at which the other members reach a member, with the errors of etcd's clients.
import { type HostPort, parseHostPort } from "../../../base/host-port.js";

/** Returns what is wrong with the URL as a string. */
export function parsePeerUrl(url: string): HostPort | string {
  const text = url.trim();
  const [, place, path] = /^https?:\/\/([^/?#]*)(.*)$/i.exec(text) ?? [];
  if (place === undefined) return `URL scheme must be http or https: ${text}`;
  const parsed = parseHostPort(place);
  if (parsed === null || parsed.port === 0) return `URL address does not have the form "host:port": ${text}`;
  return path === "" ? parsed : `URL must not contain a path: ${text}`;
}
