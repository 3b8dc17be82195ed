// Finds out that this replica's cluster exists already (G4). If all first members lose their disks, they form it again,
// and only those that joined later know better. But such a rival may be left over from a cluster that was given up.
// Rule: one rival ends a cluster only in its first seconds, later only a majority does, and none once it has grown.
import { bytesEqual } from "../../../base/bytes.js";
import { crc32 } from "../../../base/crc32.js";
import { encodeUtf8 } from "../../../base/utf8.js";
import { type ClusterConfig, decodeGenesis } from "../../../paxos/cluster/genesis.js";
import { firstRoster, type Roster } from "../../../paxos/cluster/roster.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import type { Caller, Hello } from "../../wire/handshake.js";
import { completed } from "../members/member-status.js";
import type { Clock } from "../ports.js";
import type { Bootstrap } from "./bootstrap.js";

/** Members that are running connect within this time, even if their last attempt had to time out first. */
const YOUNG_MS = 10_000;
/** A member that was refused tries again every second. */
const REFUSED_MS = 3000;

export interface Rival {
  readonly id: ReplicaId;
  /** Version 0.2.0 does not tell it. */
  readonly address?: string | undefined;
}

export interface RivalsOptions extends Pick<ClusterConfig, "members"> {
  readonly self: ReplicaId;
  readonly clusterId: string;
  /** A restored cluster is meant to take the place of another one. */
  readonly isRestored: boolean;
  readonly bootstrap: Pick<Bootstrap, "genesis" | "isComplete" | "message">;
  readonly roster: () => Roster | null;
  readonly clock: Pick<Clock, "now">;
  /** This replica must stop, because the cluster of `rivals` was there first. */
  onOusted(rivals: readonly Rival[]): void;
}

export class Rivals {
  readonly #options: RivalsOptions;
  /** Until when each of them counts. */
  readonly #rivals = new Map<ReplicaId, number>();
  readonly #addresses = new Map<ReplicaId, string>();
  #youngUntil: number;
  /** A later member has the same genesis, although the roster here may not have it yet. */
  #hasGrown = false;

  constructor(options: RivalsOptions) {
    this.#options = options;
    this.#youngUntil = options.bootstrap.genesis === null ? Number.POSITIVE_INFINITY : 0;
  }

  get hasGrown(): boolean {
    return this.#hasGrown;
  }

  /** Call this when the cluster is formed. */
  formed(): void {
    this.#youngUntil = Math.min(this.#youngUntil, this.#options.clock.now() + YOUNG_MS);
  }

  /** What this replica says when it connects to `to`, in case that one has lost its disk. */
  caller(to: ReplicaId): Caller | undefined {
    const { self, members, bootstrap, roster } = this.#options;
    const address = members.find(({ id }) => id === self)?.address;
    if (!bootstrap.isComplete || address === undefined) return undefined;
    const all = roster()!.members.map((member) => completed(member, members));
    const sought = all.find(({ id }) => id === to);
    // A replacement has no name until it has started.
    const name = sought?.name ?? all.find(({ id }) => id === sought?.replaces)?.name;
    return { address, seeks: markOf(name) };
  }

  /** Takes every hello, even one that is then refused. */
  onHello({ clusterId, replica, to, caller }: Hello): void {
    const { self, members, isRestored, clock, onOusted } = this.#options;
    const nextId = this.#firstLaterId();
    if (nextId === null) return;
    if (clusterId !== this.#options.clusterId) {
      // The settings do not lead to the id of a cluster that was restored, or of one whose members they no longer list.
      const own = markOf(members.find(({ id }) => id === self)?.name);
      const isSought = own !== 0 && caller?.seeks === own;
      if (isSought && members.length === 1 && !isRestored && this.#isYoung)
        onOusted([{ id: replica, address: caller.address }]);
    } else if (replica >= nextId) {
      if (caller !== undefined) this.#addresses.set(replica, caller.address);
      // It looks for a later member at this address, so there will be no link and no genesis to compare.
      if (to >= nextId) this.#count(replica, clock.now() + REFUSED_MS);
    }
  }

  /** Takes every genesis message. */
  onGenesis(from: ReplicaId, message: Uint8Array): void {
    const nextId = this.#firstLaterId();
    if (nextId === null || from < nextId) return;
    const theirs = message.subarray(1);
    if (bytesEqual(theirs, this.#options.bootstrap.message()!.subarray(1))) this.#hasGrown = true;
    else if (decodeGenesis(theirs) !== null) this.#count(from, Number.POSITIVE_INFINITY);
  }

  onLinkDown(peer: ReplicaId): void {
    this.#rivals.delete(peer);
  }

  get #isYoung(): boolean {
    return this.#options.clock.now() < this.#youngUntil;
  }

  /** The id of the first member that would join. Null if one has joined, or if this replica is such a one. */
  #firstLaterId(): ReplicaId | null {
    const { self, bootstrap, roster } = this.#options;
    if (!bootstrap.isComplete || this.#hasGrown) return null;
    const { nextId } = firstRoster(bootstrap.genesis!);
    return self < nextId && roster()!.nextId === nextId ? nextId : null;
  }

  #count(rival: ReplicaId, until: number): void {
    const { clock, bootstrap, onOusted } = this.#options;
    this.#rivals.set(rival, until);
    for (const [id, end] of this.#rivals) if (end < clock.now()) this.#rivals.delete(id);
    if (!this.#isYoung && this.#rivals.size <= bootstrap.genesis!.members.length) return;
    onOusted([...this.#rivals.keys()].map((id) => ({ id, address: this.#addresses.get(id) })));
  }
}

/**
 * 0 without a name, because an address alone may have been taken over by anybody. The token is no part of it: members
 * that joined later, or have dropped their first settings, do not know it.
 */
function markOf(name: string | undefined): number {
  return name === undefined ? 0 : crc32(encodeUtf8(name));
}
