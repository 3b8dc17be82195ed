// Connects discovery with DNS and the sockets of Node.js.

import { isIP } from "node:net";
import type { Timers } from "../../base/clock.js";
import { type HostPort, hostPortText, type ListenPlace, parseHostPort } from "../../base/host-port.js";
import type { PeerTls } from "../../transport/tls/peer-tls.js";
import type { DiscoveryPorts } from "../replica/discovery/settings.js";
import { askOverTcp, certificateSilence } from "./network/ask-members.js";
import { openInquiryPort } from "./network/inquiry-port.js";
import { isRemote, ofOneFamily, ownHostAmong } from "./network/own-host.js";
import { peerNames } from "./network/peer-names.js";

export interface DiscoveryAddresses extends Pick<DiscoveryPorts, "clock" | "report"> {
  readonly hosts: readonly HostPort[];
  /** Undefined: this machine's IP address, with the port on which it listens. */
  readonly address: string | undefined;
  readonly listen: readonly ListenPlace[];
  readonly tls: PeerTls | Promise<PeerTls>;
}

export function discoveryPorts({
  hosts,
  address,
  listen,
  tls,
  clock,
  report,
}: DiscoveryAddresses): DiscoveryPorts {
  let own: HostPort | null = null;
  return {
    clock,
    report,
    ownAddress: async () => {
      own = address === undefined ? await advertisedAddress(hosts, listen[0]!) : parseHostPort(address)!;
      return hostPortText(own);
    },
    lookUp: async () => (await Promise.all(hosts.map((one) => addressesOf(one, own!.host, clock)))).flat(),
    listen: async (handlers) => openInquiryPort(listen, await tls, handlers),
    ask: (at, inquiry, signal) => askOverTcp(tls)(at, inquiry, signal).catch(certificateSilence),
  };
}

/** Where the others reach a member that listens at `listen`, and was not given an address. */
export async function advertisedAddress(
  hosts: readonly HostPort[],
  { host, port }: HostPort,
): Promise<HostPort> {
  const isWildcard = host === "0.0.0.0" || host === "::";
  return { host: isWildcard ? await ownHostAmong(hosts.map((one) => one.host)) : host, port };
}

/** Where a member with this address listens by default. Its name may not be in DNS until it is running. */
export function listenAddressFor(address: HostPort): ListenPlace {
  const isOwn = isIP(address.host) !== 0 || address.host === "localhost";
  return isOwn ? address : { host: "0.0.0.0", port: address.port, isDualStack: true };
}

/** Debian gives a machine's own name a loopback address, at which a member with a real one may not listen. */
async function addressesOf({ host, port }: HostPort, own: string, clock: Timers): Promise<string[]> {
  const found = isIP(host) === 0 ? await peerNames.findCurrent(host, clock) : null;
  if (!Array.isArray(found)) return [hostPortText({ host, port })];
  return ofOneFamily(found).map(({ address }) =>
    hostPortText({ host: isRemote(own) && !isRemote(address) ? own : address, port }),
  );
}
