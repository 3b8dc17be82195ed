// Where the other replicas are. The cluster and the settings of this replica may say different things, because either
// can be out of date after a move, so both addresses are tried in turn.
import { type HostPort, hostPortText } from "../../../base/host-port.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";

type Addresses = ReadonlyMap<ReplicaId, HostPort>;

interface Attempt {
  readonly address: HostPort;
  hasWorked: boolean;
}

export class AddressBook {
  #settings: Addresses;
  readonly #othersOf: (address: HostPort) => readonly HostPort[];
  #listed: Addresses;
  readonly #attempts = new Map<ReplicaId, Attempt>();

  /** `othersOf` says where else the replica with an address can be reached. */
  constructor(settings: Addresses, othersOf: (address: HostPort) => readonly HostPort[] = () => []) {
    this.#othersOf = othersOf;
    this.#settings = settings;
    this.#listed = settings;
  }

  /** Replaces the replicas, with the addresses that the cluster or the settings have for them. */
  list(listed: Addresses, areSettings = false): void {
    if (areSettings) this.#settings = listed;
    this.#listed = listed;
  }

  get ids(): readonly ReplicaId[] {
    return [...this.#listed.keys()];
  }

  has(replica: ReplicaId): boolean {
    return this.#listed.has(replica);
  }

  /** Where to connect next. Null if nobody knows, or if a newer replica has taken the address over. */
  next(replica: ReplicaId): HostPort | null {
    const addresses = this.#of(replica).filter((address) => !this.#isTakenOver(replica, address));
    const last = this.#attempts.get(replica);
    const at = addresses.findIndex((address) => last !== undefined && isSame(address, last.address));
    const address = addresses[last?.hasWorked === true ? Math.max(at, 0) : (at + 1) % addresses.length];
    if (address === undefined) return null;
    this.#attempts.set(replica, { address, hasWorked: false });
    return address;
  }

  /** The last result of `next`, or where the cluster says that the replica is. */
  current(replica: ReplicaId): HostPort | undefined {
    return this.#attempts.get(replica)?.address ?? this.#listed.get(replica);
  }

  /** The last address has turned out to be right, so it is tried first from now on. */
  worked(replica: ReplicaId): void {
    const attempt = this.#attempts.get(replica);
    if (attempt !== undefined) attempt.hasWorked = true;
  }

  /** The hosts for which a certificate of the replica may be valid. */
  hostsOf(replica: ReplicaId): readonly string[] {
    return this.#of(replica).map(({ host }) => host);
  }

  #of(replica: ReplicaId): HostPort[] {
    const first = this.#listed.get(replica);
    const second = this.#settings.get(replica);
    if (first === undefined) return [];
    const all = [first, second ?? first].flatMap((address) => [address, ...this.#othersOf(address)]);
    return all.filter((address, i) => all.findIndex((other) => isSame(other, address)) === i);
  }

  #isTakenOver(replica: ReplicaId, address: HostPort): boolean {
    return [...this.#listed].some(([id, other]) => id > replica && isSame(other, address));
  }
}

function isSame(a: HostPort, b: HostPort): boolean {
  return hostPortText(a) === hostPortText(b);
}
