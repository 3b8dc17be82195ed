// Finds replicas whose state has become wrong (C1). After every k-th slot all replicas send a digest of their state.
// Each replica compares them for itself, and the leader has one vote like everyone else: a corrupt leader must not make
// healthy replicas stop serving (F14).
import type { ReplicaId, Slot } from "../../terms/ballot.js";
import type { StateDigest } from "../../terms/message.js";

/**
 * Digests kept for each replica, so that a replica that is behind can still compare its own with those of the others.
 */
const KEPT = 16;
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
  const camps = new Map<number, ReplicaId[]>();
  let silent = 0;
  for (const voter of voters) {
    const digest = at(voter);
    if (digest === undefined) silent += 1;
    else if (camps.has(digest)) camps.get(digest)!.push(voter);
    else camps.set(digest, [voter]);
  }
  const majority = Math.floor(voters.length / 2) + 1;
  let largest = 0;
  for (const [digest, members] of camps) {
    if (members.length >= majority) return digest === own ? SOUND : { kind: "diverged", slot, members };
    largest = Math.max(largest, members.length);
  }
  return camps.size > 1 ? { kind: "divided", slot, isFinal: largest + silent < majority } : OPEN;
}

/** Searches from the end, because the newest slots are looked up most. */
function voiceAt(voices: readonly StateDigest[], slot: Slot): StateDigest | undefined {
  for (let i = voices.length - 1; i >= 0; i -= 1) if (voices[i]!.slot === slot) return voices[i];
  return undefined;
}

export class Digests {
  /** The latest digests of each replica, in ascending order of slots. */
  voices = new Map<ReplicaId, readonly StateDigest[]>();
  /** The last result of `newest`, until another digest arrives. */
  newestVoices: { readonly voters: readonly ReplicaId[]; readonly all: readonly StateDigest[] } | null;
  /** This replica's state differs from the majority's. It answers no reads and does not lead. */
  isFenced = false;
  /** Since when some digests have differed without a majority; Infinity if that is not so. */
  dividedSince = Number.POSITIVE_INFINITY;
  /** The slot for which we reported that no majority can be found; 0 if we have not. */
  dividedAt: Slot = 0;

  constructor() {
    this.newestVoices = null;
  }

  /**
   * Stores a digest and returns whether it is new. A later digest of the same replica and slot replaces the earlier
   * one.
   */
  note(voice: StateDigest): boolean {
    const { replica, slot, digest } = voice;
    if (slot < 1) return false;
    const before = this.voices.get(replica) ?? NONE;
    // Every heartbeat repeats the latest digests.
    if (voiceAt(before, slot)?.digest === digest) return false;
    const isNewest = before.length === 0 || before[before.length - 1]!.slot < slot;
    const others = isNewest ? before : before.filter((other) => other.slot !== slot);
    const after = [...others, voice];
    if (!isNewest) after.sort((a, b) => a.slot - b.slot);
    if (after.length > KEPT) after.shift();
    this.voices.set(replica, after);
    this.newestVoices = null;
    return after.includes(voice);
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
    const voices = this.voices.get(replica) ?? NONE;
    for (let i = voices.length - 1; i >= 0; i -= 1) if (voices[i]!.slot <= upTo) return voices[i];
    return undefined;
  }

  /** The newest digest of each voter. */
  newest(voters: readonly ReplicaId[]): readonly StateDigest[] {
    if (this.voices.size === 0) return NONE;
    if (this.newestVoices?.voters === voters) return this.newestVoices.all;
    const all: StateDigest[] = [];
    for (const voter of voters) {
      const voice = this.of(voter);
      if (voice !== undefined) all.push(voice);
    }
    this.newestVoices = { voters, all };
    return all;
  }

  /** Goes by the newest slot that allows a conclusion: once a state is wrong, it stays wrong. */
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
    return voiceAt(this.voices.get(replica) ?? NONE, slot)?.digest;
  }

  copy(): Digests {
    const copy = Object.assign(new Digests(), this);
    copy.voices = new Map(this.voices);
    return copy;
  }
}
