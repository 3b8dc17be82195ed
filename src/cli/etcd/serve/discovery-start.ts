// Completes the settings of a member that uses discovery with what differs between members: its name and addresses.

import { hostname } from "node:os";
import { hostPortText } from "../../../base/host-port.js";
import type { DiscoverOptions } from "../../../library/check-replica.js";
import { advertisedAddress, listenAddressFor } from "../../../library/node/discovery-ports.js";
import { Unavailable } from "../../../library/replica/calls/errors.js";
import {
  checkTrust,
  hostsOf,
  replaceAfterOf,
  STANDARD_PORT,
  sizeOf,
} from "../../daemon/discovery-settings.js";
import type { AllSettings } from "../../daemon/settings.js";
import { type HostUrl, isWildcard, parseClientUrl, parseUrls } from "../../daemon/urls.js";
import { CommandFailed, UsageError } from "../../failures.js";
import { knownIn } from "./later-start.js";
import type { Peek } from "./peek.js";
import { parsePeerUrls } from "./peer-urls.js";
import { planServe, quorumsOf, type ServePlan } from "./serve-plan.js";
import type { SettingName } from "./settings.js";

/** Whether the member uses discovery. Throws `UsageError` if only some of the settings say so. */
export function usesDiscovery(settings: AllSettings): boolean {
  if (settings.has("discover")) return true;
  const stray = settings.get("cluster-size") ?? settings.get("replace-after");
  if (stray === undefined) return false;
  throw new UsageError(`${stray.source} needs --discover, the DNS name or the addresses of the members`);
}

/** Throws `UsageError`. */
export async function planDiscovery(given: AllSettings, peek: Peek): Promise<ServePlan> {
  const listed = given.get("initial-cluster");
  if (listed !== undefined)
    throw new UsageError(`with --discover, the members find each other: remove ${listed.source}`);
  const settings = new Map(given);
  const fill = (name: SettingName, text: string): void => {
    if (!settings.has(name)) settings.set(name, { text, source: `the default of --${name}` });
  };
  const [advertised, listen] = ["initial-advertise-peer-urls", "listen-peer-urls"].map((name) => {
    const urls = given.get(name);
    return urls && parsePeerUrls(urls)[0]!;
  });
  const own = advertised ?? listen;
  const hosts = hostsOf(given.get("discover")!, own?.port ?? STANDARD_PORT);
  const everywhere = { host: "0.0.0.0", port: hosts[0]!.port };
  const address = advertised ?? (await advertisedAddress(hosts, listen ?? everywhere).catch(asFailure));
  const scheme = own?.isSecure === false ? "http" : "https";
  fill("initial-advertise-peer-urls", `${scheme}://${hostPortText(address)}`);
  fill(
    "listen-peer-urls",
    `${scheme}://${hostPortText(advertised === undefined ? everywhere : listenAddressFor(address))}`,
  );
  // A container that is created anew has another host name, but may have the same data.
  fill("data-dir", `${given.get("name")?.text ?? "default"}.synod`);
  fill("name", knownIn(await peek(settings.get("data-dir")!.text))?.own.name ?? hostname());
  const clients = given.get("listen-client-urls");
  const clientUrls = clients === undefined ? [] : parseUrls(clients.text, clients.source, parseClientUrl);
  if (clientUrls.some(isWildcard))
    fill("advertise-client-urls", clientUrls.flatMap((url) => reachableAt(url, address.host)).join(","));
  const size = sizeOf(given);
  const witness = given.get("witness");
  if (witness !== undefined && size < 3)
    throw new UsageError(`${witness.source}: a witness needs at least two other members`);
  for (const name of ["witness", "quorum-accept", "quorum-prepare", "initial-cluster-state"])
    settings.delete(name);
  checkTrust(given);
  const plan = planServe(settings);
  if (plan.tls.peers === null)
    throw new UsageError(`${own!.text} does not use the certificate for other members; use https://`);
  if (plan.tls.peers.allowPlaintext === true)
    throw new UsageError("with --discover, anyone could join without TLS: remove --peer-allow-plaintext");
  const discover: DiscoverOptions = {
    hosts: hosts.map(hostPortText),
    size,
    witness: witness?.text,
    replaceAfterMs: replaceAfterOf(given.get("replace-after")),
  };
  return { ...plan, quorums: quorumsOf(given, size), discover };
}

function asFailure(error: unknown): never {
  throw error instanceof Unavailable ? new CommandFailed(error.message) : error;
}

function reachableAt(url: HostUrl, host: string): string[] {
  if (url.path !== undefined) return [];
  return [
    isWildcard(url) ? `${url.isSecure ? "https" : "http"}://${hostPortText({ ...url, host })}` : url.text,
  ];
}
