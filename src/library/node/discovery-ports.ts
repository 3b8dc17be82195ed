// Connects discovery with DNS and the sockets of Node.js.

import { isIP } from "node:net";
import type { Timers } from "../../base/clock.js";
import { type HostPort, hostPortText, type ListenPlace, parseHostPort } from "../../base/host-port.js";
import { CertificateError } from "../../transport/tls/certificate-error.js";
import type { PeerTls } from "../../transport/tls/peer-tls.js";
import type { DiscoveryPorts } from "../replica/discovery/settings.js";
import type { Reply } from "../wire/newcomer.js";
import { askMembers } from "./network/ask-members.js";
import { openInquiryPort } from "./network/inquiry-port.js";
import { isRemote, ofOneFamily, ownHostAmong } from "./network/own-host.js";
import { peerNames } from "./network/peer-names.js";
import { randomHex } from "./random-hex.js";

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
    ...{ clock, report, randomHex },
    ownAddress: async () => {
      own = address === undefined ? await advertisedAddress(hosts, listen[0]!) : parseHostPort(address)!;
      return hostPortText(own);
    },
    lookUp: async () => (await Promise.all(hosts.map((one) => addressesOf(one, own!.host, clock)))).flat(),
    listen: async (handlers) => openInquiryPort(listen, await tls, handlers),
    ask: async (addresses, inquiry, stopped) => {
      // The roster has no address for a member that has not told it yet.
      const valid = addresses.filter((one) => parseHostPort(one) !== null);
      const replies = await askMembers(valid, inquiry, await tls, stopped).catch((error): Reply[] => {
        // The files may just be being replaced.
        if (error instanceof CertificateError) return valid.map(() => ({ silence: error.message }));
        throw error;
      });
      return addresses.map((one) => replies[valid.indexOf(one)] ?? { silence: "it is not host:port" });
    },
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
