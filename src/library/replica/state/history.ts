// A short summary of all chosen values up to a slot, by which two replicas can tell that they have chosen different
// ones (G12), long after their logs have dropped them. Rule: it follows from those values alone, whatever the machine
// makes of them. So a difference is proof, and never a guess.
import { assert } from "../../../base/assert.js";
import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import { crc32 } from "../../../base/crc32.js";
import type { ReplicaId, Slot } from "../../../paxos/terms/ballot.js";
import type { ChosenEntry } from "../../../paxos/terms/message.js";
import { type Command, isNoop } from "../../../paxos/terms/value.js";

const MAX_LANDMARKS = 32;
const RECENT_SLOTS = 4096;

/** `sum` is the running checksum of the values up to `slot`. */
interface Point {
  readonly slot: Slot;
  readonly sum: number;
}

export interface Comparison {
  /** The last slot up to which both are known to have the same values; 0 if there is none. */
  readonly sameUpTo: Slot;
  /** The first slot by which they are known to differ; infinite if there is none. */
  readonly forkedBy: Slot;
}

export class History {
  #end: Point;
  /**
   * Oldest first, and never empty: the rosters, the changes of the voters, and the first command after each start of a
   * replica. Going back to a copy of a disk takes a start, so that is where histories fork.
   */
  readonly #landmarks: Point[];
  /** The latest incarnation of each replica that has proposed a command. */
  readonly #incarnations: Map<ReplicaId, number>;
  /** A ring of the last sums, which is not saved. Its first element was that of `#recentFrom`. */
  readonly #recent: number[];
  readonly #recentFrom: Slot;

  private constructor(end: Point, landmarks: Point[], incarnations: Map<ReplicaId, number>) {
    this.#end = end;
    this.#landmarks = landmarks;
    this.#incarnations = incarnations;
    this.#recent = [end.sum];
    this.#recentFrom = end.slot;
  }

  static beginningWith({ slot, value }: ChosenEntry): History {
    const first = { slot, sum: crc32(value) };
    return new History(first, [first], new Map());
  }

  get upTo(): Slot {
    return this.#end.slot;
  }

  get lastLandmark(): Slot {
    return this.#landmarks.at(-1)!.slot;
  }

  /** `commands` are those in the entry's value. */
  add({ slot, value }: ChosenEntry, commands: readonly Command[]): void {
    // A witness has the leader's history, which may go further than its own log (W3).
    if (slot <= this.upTo) return;
    assert(slot === this.upTo + 1, "a history has no gaps");
    this.#end = { slot, sum: crc32(value, this.#end.sum) };
    this.#recent[(slot - this.#recentFrom) % RECENT_SLOTS] = this.#end.sum;
    let isLandmark = commands.length === 0 && !isNoop(value);
    for (const { origin, incarnation } of commands) {
      if (incarnation <= (this.#incarnations.get(origin) ?? 0)) continue;
      this.#incarnations.set(origin, incarnation);
      isLandmark = true;
    }
    if (isLandmark && this.#landmarks.push(this.#end) > MAX_LANDMARKS) this.#landmarks.shift();
  }

  compare(other: History): Comparison {
    let sameUpTo = 0;
    let forkedBy = Number.POSITIVE_INFINITY;
    for (const [one, another] of [
      [this, other],
      [other, this],
    ] as const) {
      for (const { slot, sum } of [...one.#landmarks, one.#end]) {
        const theirs = another.sumAt(slot);
        if (theirs === sum) sameUpTo = Math.max(sameUpTo, slot);
        else if (theirs !== undefined) forkedBy = Math.min(forkedBy, slot);
      }
      for (const { slot } of one.#landmarks) {
        if (another.#lacksLandmark(slot)) forkedBy = Math.min(forkedBy, slot);
      }
    }
    return { sameUpTo, forkedBy };
  }

  /** Undefined unless the slot is a recent one, or a landmark. */
  sumAt(slot: Slot): number | undefined {
    const isRecent = slot <= this.upTo && slot > this.upTo - this.#recent.length;
    return isRecent ? this.#recent[(slot - this.#recentFrom) % RECENT_SLOTS] : this.#landmarkAt(slot)?.sum;
  }

  #landmarkAt(slot: Slot): Point | undefined {
    return this.#landmarks.find((landmark) => landmark.slot === slot);
  }

  /** False if it may have forgotten one there, or has not come that far. */
  #lacksLandmark(slot: Slot): boolean {
    return slot > this.#landmarks[0]!.slot && slot <= this.upTo && this.#landmarkAt(slot) === undefined;
  }

  encode(): Uint8Array {
    const writer = new ByteWriter(64);
    writer.u8(this.#landmarks.length);
    for (const { slot, sum } of [...this.#landmarks, this.#end]) {
      writer.varint(slot);
      writer.u32(sum);
    }
    for (const [replica, incarnation] of this.#incarnations) {
      writer.varint(replica);
      writer.varint(incarnation);
    }
    return writer.finish();
  }

  /** Null if the bytes are not a history. */
  static decode(bytes: Uint8Array): History | null {
    const reader = new ByteReader(bytes);
    const readPoint = (): Point => ({ slot: reader.varint(), sum: reader.u32() });
    const landmarks = Array.from({ length: reader.u8() }, readPoint);
    const end = readPoint();
    const incarnations = new Map<ReplicaId, number>();
    while (!reader.atEnd && !reader.failed) incarnations.set(reader.varint(), reader.varint());
    return reader.failed || landmarks.length === 0 ? null : new History(end, landmarks, incarnations);
  }
}
