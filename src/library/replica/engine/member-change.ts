// A change of the voters that somebody asked this replica for, from the request to the end. Rule: it is reported as
// done only when it is settled, because the replicas that were removed are needed until then (V3).
import type { ReplicaId, Slot } from "../../../paxos/terms/ballot.js";
import type { Event } from "../../../paxos/terms/event.js";
import {
  type Membership,
  type Memberships,
  membershipAfter,
  membershipOf,
  withWitness,
} from "../../../paxos/terms/membership.js";
import { type QuorumSizes, sizesRefusal } from "../../../paxos/terms/quorum-sizes.js";
import { Unavailable } from "../calls/errors.js";
import type { Clock } from "../ports.js";
import { PendingChange } from "./pending-change.js";

export interface MemberChangePorts {
  readonly clock: Clock;
  readonly timeoutMs: number;
  isLeading(): boolean;
  /** Who votes now, and the slot up to which everything is known to be chosen. */
  state(): { readonly memberships: Memberships; readonly chosenUpTo: Slot };
  /** The disk id of a replica; null if it has never been connected. */
  diskOf(replica: ReplicaId): string | null;
  post(event: Event): void;
}

interface Asked {
  readonly membership: Membership;
  /** The first slot of the voters before. */
  readonly replaces: Slot;
}

const LOST = "whether the voters have changed is unknown: see who they are before you try again";

export class MemberChange {
  readonly #ports: MemberChangePorts;
  readonly #pending: PendingChange<Asked>;

  constructor(ports: MemberChangePorts) {
    this.#ports = ports;
    this.#pending = new PendingChange({ ...ports, advice: LOST });
  }

  /**
   * Resolves when the change is settled. Rejects with `Unavailable` if it will never take effect. `witness` is the
   * voter without a state, if there is one. Without `sizes`, the quorum sizes are derived from the current ones.
   */
  begin(voters: readonly ReplicaId[], witness: ReplicaId | undefined, sizes?: QuorumSizes): Promise<void> {
    const { isLeading, state, diskOf, post } = this.#ports;
    const { memberships, chosenUpTo } = state();
    if (!isLeading()) throw new Unavailable("only the leader changes the voters: ask it");
    if (this.#pending.details !== null || memberships.isPending(chosenUpTo)) {
      throw new Unavailable("another change of the voters is in progress: wait until it is done");
    }
    const refusal = sizes === undefined ? null : sizesRefusal(voters.length, sizes);
    if (refusal !== null) throw new TypeError(refusal);
    const changed =
      sizes === undefined
        ? membershipAfter(memberships.newest.membership, voters)
        : membershipOf(voters, sizes);
    const disks = changed.voters.map((voter) => {
      const disk = diskOf(voter);
      if (disk !== null) return disk;
      throw new Unavailable(`replica ${voter} cannot become a voter: it is not connected to the leader`);
    });
    const membership = { ...withWitness(changed, witness), disks };
    const outcome = this.#pending.begin({ membership, replaces: memberships.newest.from });
    post({ kind: "changeMembers", membership });
    return outcome;
  }

  /** A change was chosen, perhaps another one. */
  changed({ newest, next, firstFrom }: Memberships): void {
    const asked = this.#pending.details;
    if (asked === null) return;
    const { membership, replaces } = asked;
    const isOurs = next !== null && firstFrom === replaces && isSame(next.membership, membership);
    if (!isOurs && newest.from > replaces) {
      this.#pending.end(new Unavailable("the voters were not changed: another change came first"));
    }
  }

  /** The voters from slot `from` on have everything. */
  settled(from: Slot): void {
    const asked = this.#pending.details;
    if (asked !== null && from > asked.replaces) this.#pending.end(null);
  }

  /** This replica does not lead any more, or stops. */
  lost(): void {
    this.#pending.lost();
  }
}

function isSame(a: Membership, b: Membership): boolean {
  if (a.phase1 !== b.phase1 || a.phase2 !== b.phase2) return false;
  return String(a.voters) === String(b.voters) && String(a.disks) === String(b.disks);
}
