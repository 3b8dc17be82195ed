// Tells the network which replicas may connect, and where they are: the roster says so, or else the settings of this
// replica. A member with an id that the roster here does not know yet may have joined since, so it is kept.

import type { ClusterMember } from "../../../paxos/cluster/genesis.js";
import type { Member, Roster } from "../../../paxos/cluster/roster.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import type { Clock, Network } from "../ports.js";
import { completed } from "./member-status.js";

/** How long a removed member stays connected, so that it learns of its removal. */
const FAREWELL_MS = 2000;

export interface KnownPeersOptions {
  readonly id: ReplicaId;
  readonly cluster: { readonly members: readonly ClusterMember[] };
  readonly clock: Clock;
  readonly network: Pick<Network, "setPeers">;
}

export class KnownPeers {
  readonly #options: KnownPeersOptions;
  #peers: ReadonlyMap<ReplicaId, string> = new Map();
  #farewell: unknown = null;

  constructor(options: KnownPeersOptions) {
    this.#options = options;
  }

  know({ members, nextId }: Roster): void {
    const { id: self, cluster, clock, network } = this.#options;
    const known = members.map((member) => completed(member, cluster.members));
    const listed = othersThan(
      self,
      known.filter((member) => !isTakenOver(member, known)),
      // While this replica catches up, the roster does not have it yet, but still has the one that it replaces.
      cluster.members.find(({ id }) => id === self)?.address,
    );
    const before = this.#peers.size === 0 ? othersThan(self, cluster.members) : this.#peers;
    const others = [...before].filter(([id]) => !members.some((member) => member.id === id));
    const later = others.filter(([id]) => id >= nextId);
    const next = new Map([...listed, ...later]);
    this.stop();
    this.#peers = next;
    network.setPeers(new Map([...next, ...others]));
    if (later.length === others.length) return;
    this.#farewell = clock.at(clock.now() + FAREWELL_MS, () => {
      this.#farewell = null;
      network.setPeers(next);
    });
  }

  stop(): void {
    if (this.#farewell !== null) this.#options.clock.cancel(this.#farewell);
    this.#farewell = null;
  }
}

/** Another member has been started at its address, and replaces it. */
function isTakenOver({ id, address }: Member, members: readonly Member[]): boolean {
  return members.some(
    (other) => other.replaces === id && other.address === address && other.diskId !== undefined,
  );
}

/**
 * The addresses of the other replicas. One with the address of `self` has been replaced by it. `place`: that address,
 * if `members` do not say it.
 */
export function othersThan(
  self: ReplicaId,
  members: readonly { readonly id: ReplicaId; readonly address?: string }[],
  place?: string,
): Map<ReplicaId, string> {
  const own = members.find(({ id }) => id === self)?.address ?? place;
  const others = members.filter(({ id, address }) => id !== self && address !== undefined && address !== own);
  return new Map(others.map(({ id, address }) => [id, address!]));
}
