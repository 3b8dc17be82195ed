// Reads chosen values from the log, many at a time, and verifies the checksum of each.
import { crc32 } from "../../base/crc32.js";
import type { Slot } from "../../paxos/terms/ballot.js";
import type { ChosenEntry } from "../../paxos/terms/message.js";
import type { Value } from "../../paxos/terms/value.js";
import type { SegmentFiles } from "./segment-files.js";
import { CHOSEN, type Position, type SlotIndex } from "./slot-index.js";

/** The most bytes read at once, including other records between the wanted ones. */
const READ_BYTES = 1024 * 1024;

export class LogReader {
  readonly #index: SlotIndex;
  readonly #segments: SegmentFiles;
  readonly #onDamaged: (slot: Slot) => void;
  /** How many values turned out to be damaged after they were written. */
  damaged = 0;

  /** `onDamaged` is called when the value of a slot that is known to be chosen cannot be read. */
  constructor(index: SlotIndex, segments: SegmentFiles, onDamaged: (slot: Slot) => void) {
    this.#index = index;
    this.#segments = segments;
    this.#onDamaged = onDamaged;
  }

  /**
   * Returns the chosen values from slot `from` on, up to the first slot that is damaged or not known to be chosen.
   * Returns at least one if possible, even if that exceeds `maxBytes`.
   */
  async readChosen(from: Slot, maxBytes: number): Promise<ChosenEntry[]> {
    const entries: ChosenEntry[] = [];
    let left = maxBytes;
    for (let slot = from; this.#index.state(slot) === CHOSEN;) {
      const run = this.#run(slot, left, entries.length === 0);
      if (run.length === 0) break;
      const values = await this.#values(run);
      for (const value of values) {
        entries.push({ slot, value });
        left -= value.length;
        slot += 1;
      }
      if (values.length < run.length) {
        this.#isDamaged(slot, run[values.length]!);
        break;
      }
    }
    return entries;
  }

  /** Checks about `maxBytes` of chosen values, from slot `from` to `upTo`. */
  async check(from: Slot, upTo: Slot, maxBytes: number): Promise<{ next: Slot; bytes: number }> {
    let slot = Math.max(from, this.#index.compactedUpTo + 1);
    while (slot <= upTo && this.#index.state(slot) !== CHOSEN) slot += 1;
    if (slot > upTo) return { next: slot, bytes: 0 };
    const run = this.#run(slot, maxBytes, true);
    const values = await this.#values(run);
    let bytes = 0;
    for (const value of values) bytes += value.length;
    if (values.length === run.length) return { next: slot + run.length, bytes };
    this.#isDamaged(slot + values.length, run[values.length]!);
    return { next: slot + values.length + 1, bytes };
  }

  /** Reports the damage, unless the slot was compacted during the read, since its file may then be gone. */
  #isDamaged(slot: Slot, { segment, offset }: Position): void {
    if (this.#index.state(slot) !== CHOSEN || this.#segments.isClosed) return;
    const now = this.#index.position(slot);
    if (now.segment === segment && now.offset === offset) this.#onDamaged(slot);
  }

  /** The value of a slot that has one; null if it is damaged. */
  async readOne(slot: Slot): Promise<Value | null> {
    return (await this.#values([this.#index.position(slot)]))[0] ?? null;
  }

  /** The positions of consecutive chosen slots that can be read at once, with at most `maxBytes` of values. */
  #run(from: Slot, maxBytes: number, atLeastOne: boolean): Position[] {
    const run: Position[] = [];
    let bytes = 0;
    let first: Position | null = null;
    let end = 0;
    for (let slot = from; this.#index.state(slot) === CHOSEN; slot += 1) {
      const position = this.#index.position(slot);
      bytes += position.length;
      if (bytes > maxBytes && !(atLeastOne && first === null)) break;
      if (first !== null) {
        const near = position.segment === first.segment && position.offset >= end;
        if (!near || position.offset + position.length - first.offset > READ_BYTES) break;
      }
      first ??= position;
      end = position.offset + position.length;
      run.push(position);
    }
    return run;
  }

  /** The values at the positions in `run`, up to the first damaged one. */
  async #values(run: readonly Position[]): Promise<Value[]> {
    const values: Value[] = [];
    const start = run[0]!.offset;
    const last = run[run.length - 1]!;
    const bytes = await this.#segments.read(last.segment, start, last.offset + last.length - start);
    if (bytes === null) return values;
    for (const { offset, length, crc } of run) {
      let value = bytes.subarray(offset - start, offset - start + length);
      // An earlier sector is unreadable, perhaps one between the values. This value itself has not been tried yet.
      if (value.length !== length && offset > start)
        value = (await this.#segments.read(last.segment, offset, length)) ?? value;
      if (value.length !== length || crc32(value) !== crc) {
        this.damaged += 1;
        break;
      }
      values.push(value);
    }
    return values;
  }
}
