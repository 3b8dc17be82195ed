// Checks the options of `createReplica` that belong to `discover`.
import { hostname } from "node:os";
import { type HostPort, hostPortText, type ListenPlace } from "../../base/host-port.js";
import { checkKnown } from "../../base/known-options.js";
import type { PeerTls } from "../../transport/tls/peer-tls.js";
import type { DiscoverySettings } from "../replica/discovery/settings.js";
import { listenAddressFor } from "./discovery-ports.js";
import { parseAddress, shown } from "./option-values.js";

/** More voters only make a cluster slower, so a larger size is a mistake. */
export const MAX_CLUSTER_SIZE = 15;

export interface CheckedDiscovery
  extends Pick<DiscoverySettings, "size" | "witness" | "replaceAfterMs" | "name" | "hostName"> {
  readonly hosts: readonly HostPort[];
  readonly address: string | undefined;
  readonly listen: ListenPlace;
}

type Given = Readonly<Record<string, unknown>>;

const EXCLUDED: Readonly<Record<string, string>> = {
  id: "the replicas choose their ids",
  members: "the replicas find each other",
  join: "a later replica joins by itself",
  names: "each replica has the option name",
  witness: "the witness is named in discover.witness",
  network: "the replicas use TCP",
  restore:
    "a backup is first restored on one replica (with id and members, or for a database with synod sql restore), which the others then join",
};

/** Throws a `TypeError`. */
export function discoveryOf(given: Given): CheckedDiscovery {
  const excluded = Object.keys(EXCLUDED).find((name) => (given[name] ?? null) !== null);
  if (excluded !== undefined) throw new TypeError(`with discover, ${EXCLUDED[excluded]}: remove ${excluded}`);
  checkKnown("discover", given.discover, ["hosts", "size", "witness", "replaceAfterMs"]);
  const { hosts, size, witness, replaceAfterMs = Number.POSITIVE_INFINITY } = given.discover as Given;
  if (!Array.isArray(hosts) || hosts.length === 0)
    throw new TypeError(
      `discover.hosts must be an array such as ["shop.internal:7001"], not ${shown(hosts)}`,
    );
  if (typeof size !== "number" || !Number.isInteger(size) || size < 1 || size > MAX_CLUSTER_SIZE) {
    throw new TypeError(
      `discover.size must be the number of replicas, from 1 to ${MAX_CLUSTER_SIZE}, not ${shown(size)}`,
    );
  }
  if (typeof replaceAfterMs !== "number" || !(replaceAfterMs >= 1000)) {
    throw new TypeError(
      `discover.replaceAfterMs must be a number of milliseconds, at least 1000, not ${shown(replaceAfterMs)}`,
    );
  }
  if (witness !== undefined && size < 3) throw new TypeError("a witness needs at least two other members");
  checkTrust(given);
  const places = hosts.map((host) => parseAddress(host, "each of discover.hosts"));
  const address = given.address === undefined ? undefined : parseAddress(given.address, "address");
  const everywhere = { host: "0.0.0.0", port: places[0]!.port, isDualStack: true };
  const standard = address === undefined ? everywhere : listenAddressFor(address);
  return {
    hosts: places,
    size,
    replaceAfterMs,
    hostName: hostname(),
    witness: nameIn(witness, "discover.witness"),
    name: nameIn(given.name, "name"),
    address: address && hostPortText(address),
    listen: given.listen === undefined ? standard : parseAddress(given.listen, "listen"),
  };
}

function nameIn(name: unknown, what: string): string | undefined {
  if (name === undefined || (typeof name === "string" && name !== "")) return name;
  throw new TypeError(`${what} must be the name of a replica, not ${shown(name)}`);
}

/** Whoever can connect is admitted, and gets all data. */
function checkTrust({ secret, tls }: Given): void {
  const { ca = null, allowPlaintext = false } = (tls ?? {}) as Partial<PeerTls>;
  if (allowPlaintext)
    throw new TypeError("with discover, anyone could join without TLS: remove tls.allowPlaintext");
  if (ca !== null || (secret ?? null) !== null) return;
  throw new TypeError("discover needs secret, or tls with a ca, so that only your own replicas can join");
}
