// Diverging states. Paxos gives all replicas the same log, but a command that is not deterministic, or a flipped bit,
// can still give one replica another state. Without this extension, that replica would give wrong answers for ever.
//
// So from time to time each replica sends a digest, which is a checksum of its state after some slot. Each replica
// compares the digests for itself, and stops serving if a majority contradicts it (C1). The leader's digest counts like
// any other, because a corrupt leader must not make healthy replicas stop (F14). Source: Chandra et al., "Paxos Made
// Live", section 6.2.
import type { ReplicaId, Slot } from "../../terms/ballot.js";
import type { StateDigest } from "../../terms/message.js";

/** How many digests of each replica are kept, so that a replica that is behind can still compare its own. */
const MAX_DIGESTS = 16;
const NONE: readonly StateDigest[] = [];

export type Verdict =
  /** Too few digests are known, and none of them differ. */
  | { readonly kind: "open" }
  /** A majority has the same digest as this replica. */
  | { readonly kind: "sound" }
  /** A majority, `members`, has the same digest as each other, but not as this replica. */
  | { readonly kind: "diverged"; readonly slot: Slot; readonly members: readonly ReplicaId[] }
  /** Some digests differ and no majority agrees. `isFinal`: the missing digests cannot change that. */
  | { readonly kind: "divided"; readonly slot: Slot; readonly isFinal: boolean };

const OPEN: Verdict = { kind: "open" };
const SOUND: Verdict = { kind: "sound" };

/** What `self` can conclude from the digests of one slot; `at` returns the digest of a replica, if known. */
export function judgeSlot(
  self: ReplicaId,
  voters: readonly ReplicaId[],
  slot: Slot,
  at: (replica: ReplicaId) => number | undefined,
): Verdict {
  const own = at(self);
  if (own === undefined) return OPEN;
  const groups = new Map<number, ReplicaId[]>();
  let silent = 0;
  for (const voter of voters) {
    const digest = at(voter);
    if (digest === undefined) silent += 1;
    else if (groups.has(digest)) groups.get(digest)!.push(voter);
    else groups.set(digest, [voter]);
  }
  const majority = Math.floor(voters.length / 2) + 1;
  let largest = 0;
  for (const [digest, members] of groups) {
    if (members.length >= majority) return digest === own ? SOUND : { kind: "diverged", slot, members };
    largest = Math.max(largest, members.length);
  }
  return groups.size > 1 ? { kind: "divided", slot, isFinal: largest + silent < majority } : OPEN;
}

/** Searches from the end, because the newest slots are looked up most. */
function digestAt(digests: readonly StateDigest[], slot: Slot): StateDigest | undefined {
  for (let i = digests.length - 1; i >= 0; i -= 1) if (digests[i]!.slot === slot) return digests[i];
  return undefined;
}

export class Digests {
  /** The latest digests of each replica, in ascending order of slots. A list is replaced, but never changed. */
  voices = new Map<ReplicaId, readonly StateDigest[]>();
  /** Caches the last result of `newest`; null if the digests have changed since. */
  newestVoices: { readonly voters: readonly ReplicaId[]; readonly all: readonly StateDigest[] } | null;
  /** Whether this replica's state differs from the majority's. If so, it answers no reads and does not lead. */
  isFenced = false;
  /** Since when some digests have differed without a majority; Infinity if that is not so. */
  dividedSince = Number.POSITIVE_INFINITY;
  /** The slot for which this replica has reported that no majority can be found; 0 if it has not. */
  dividedAt: Slot = 0;

  constructor() {
    this.newestVoices = null;
  }

  /**
   * Stores a digest and returns whether it is new. A later digest of the same replica and slot replaces the earlier
   * one.
   */
  note(entry: StateDigest): boolean {
    const { replica, slot, digest } = entry;
    if (slot < 1) return false;
    const before = this.voices.get(replica) ?? NONE;
    // Every heartbeat repeats the latest digests.
    if (digestAt(before, slot)?.digest === digest) return false;
    const isNewest = before.length === 0 || before[before.length - 1]!.slot < slot;
    const others = isNewest ? before : before.filter((other) => other.slot !== slot);
    const after = [...others, entry];
    if (!isNewest) after.sort((a, b) => a.slot - b.slot);
    if (after.length > MAX_DIGESTS) after.shift();
    this.voices.set(replica, after);
    this.newestVoices = null;
    return after.includes(entry);
  }

  get isDivided(): boolean {
    return this.dividedSince < Number.POSITIVE_INFINITY;
  }

  forget(replica: ReplicaId): void {
    this.voices.delete(replica);
    this.newestVoices = null;
  }

  forgetAll(): void {
    this.voices.clear();
    this.newestVoices = null;
  }

  /** The newest digest of `replica`, of slot `upTo` at most. */
  of(replica: ReplicaId, upTo: Slot = Number.POSITIVE_INFINITY): StateDigest | undefined {
    const digests = this.voices.get(replica) ?? NONE;
    for (let i = digests.length - 1; i >= 0; i -= 1) if (digests[i]!.slot <= upTo) return digests[i];
    return undefined;
  }

  /** The newest digest of each voter. */
  newest(voters: readonly ReplicaId[]): readonly StateDigest[] {
    if (this.voices.size === 0) return NONE;
    if (this.newestVoices?.voters === voters) return this.newestVoices.all;
    const all: StateDigest[] = [];
    for (const voter of voters) {
      const entry = this.of(voter);
      if (entry !== undefined) all.push(entry);
    }
    this.newestVoices = { voters, all };
    return all;
  }

  /**
   * Compares the digests of the newest slot that allows a conclusion. That is enough, because a wrong state stays
   * wrong.
   */
  judge(self: ReplicaId, voters: readonly ReplicaId[]): Verdict {
    const own = this.voices.get(self) ?? NONE;
    let divided: Verdict = OPEN;
    for (let i = own.length - 1; i >= 0; i -= 1) {
      const { slot } = own[i]!;
      const verdict = judgeSlot(self, voters, slot, (replica) => this.#at(replica, slot));
      if (verdict.kind === "diverged") return verdict;
      // Agreement at an earlier slot does not rule out a difference that arose later.
      if (verdict.kind === "sound") return divided.kind === "divided" ? divided : verdict;
      if (divided.kind === "open") divided = verdict;
    }
    return divided;
  }

  /** Whether a majority has the same digest as `self`, after the slot `from` or a later one. */
  confirms(self: ReplicaId, voters: readonly ReplicaId[], from: Slot): boolean {
    return (this.voices.get(self) ?? NONE).some(
      ({ slot }) => slot >= from && judgeSlot(self, voters, slot, (voter) => this.#at(voter, slot)) === SOUND,
    );
  }

  #at(replica: ReplicaId, slot: Slot): number | undefined {
    return digestAt(this.voices.get(replica) ?? NONE, slot)?.digest;
  }

  copy(): Digests {
    const copy = Object.assign(new Digests(), this);
    copy.voices = new Map(this.voices);
    return copy;
  }
}
