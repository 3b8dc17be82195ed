// The settings with which members find each other.
import { type HostPort, parseHostPort } from "../../base/host-port.js";
import { MAX_CLUSTER_SIZE } from "../../library/node/discover-options.js";
import { UsageError } from "../failures.js";
import { parseDuration } from "../format/go-duration.js";
import { splitList } from "../format/lists.js";
import type { AllSettings, Given } from "./settings.js";

export const STANDARD_PORT = 2380;

export function hostsOf({ text, source }: Given, port: number): HostPort[] {
  const hosts = splitList(text).map((part) => {
    const bare = part.replace(/^https?:\/\/(.*?)\/*$/i, "$1");
    const address = [bare, `${bare}:${port}`, `[${bare}]:${port}`]
      .map(parseHostPort)
      .find((one) => one !== null);
    if (address && address.port !== 0 && !bare.includes("=")) return address;
    throw new UsageError(`${source}: "${part}" is not a DNS name or an address; use host or host:port`);
  });
  if (hosts.length > 0) return hosts;
  throw new UsageError(`${source} is empty; give a DNS name or the addresses of the members`);
}

export function sizeOf(settings: AllSettings): number {
  const given = settings.get("cluster-size");
  if (given === undefined)
    throw new UsageError("--discover needs --cluster-size, the number of members, such as 3");
  const size = Number(given.text);
  if (/^\d+$/.test(given.text) && size >= 1 && size <= MAX_CLUSTER_SIZE) return size;
  throw new UsageError(
    `${given.source}: "${given.text}" is not a valid number of members; use one from 1 to ${MAX_CLUSTER_SIZE}`,
  );
}

export function replaceAfterOf(given: Given | undefined): number | undefined {
  const ms = given === undefined ? 0 : parseDuration(given.text);
  if (ms === 0) return undefined;
  if (ms !== null && ms >= 1000) return ms;
  throw new UsageError(`${given!.source} is "${given!.text}"; use a duration of at least 1s, such as 30m`);
}

/** Whoever can connect is admitted, and gets all data. */
export function checkTrust(settings: AllSettings): void {
  if (["peer-secret", "peer-secret-file", "peer-trusted-ca-file"].some((name) => settings.has(name))) return;
  throw new UsageError(
    "--discover admits whoever can connect, so members must prove who they are: give all the same --peer-secret-file " +
      '(create it with "openssl rand -hex 32 > peer.secret"), or --peer-cert-file, --peer-key-file and --peer-trusted-ca-file',
  );
}
