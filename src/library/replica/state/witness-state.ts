// The file `witness`, which a witness has in place of a state: the slot up to which it needs no log to start, who
// votes, and who the members are.
import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import { crc32 } from "../../../base/crc32.js";
import { Sessions } from "../../../paxos/cluster/sessions.js";
import type { Slot } from "../../../paxos/terms/ballot.js";
import type { DurableState } from "../../machine/machine.js";
import type { Disk } from "../../wal/disk.js";
import { replaceFile } from "../../wal/identity.js";
import { readIntact } from "../../wal/unreadable.js";
import { encodeMeta, type StateMeta } from "./meta.js";

export const WITNESS_NAME = "witness";
const FORMAT = 1;

interface Held {
  readonly slot: Slot;
  readonly meta: Uint8Array;
}

const NOTHING: Held = { slot: 0, meta: new Uint8Array(0) };

export class WitnessState implements DurableState {
  readonly #disk: Disk;
  #held: Held;
  /** All replicas with a state have everything up to this slot, as far as this one has heard (W3). */
  neededAfter: Slot = 0;

  private constructor(disk: Disk, held: Held) {
    this.#disk = disk;
    this.#held = held;
  }

  /** If the file is damaged, the witness starts from what the others tell it. */
  static async open(disk: Disk): Promise<WitnessState> {
    const isThere = (await disk.list()).includes(WITNESS_NAME);
    const bytes = isThere ? await readIntact(disk, WITNESS_NAME) : null;
    return new WitnessState(disk, (bytes === null ? null : decode(bytes)) ?? NOTHING);
  }

  held(): Held {
    return this.#held;
  }

  async commit(slot: Slot, meta: Uint8Array): Promise<void> {
    const held = { slot, meta: meta.slice() };
    await replaceFile(this.#disk, WITNESS_NAME, encode(held));
    this.#held = held;
  }

  uncommittedBytes(): number {
    return 0;
  }

  async close(): Promise<void> {}
}

/** What a witness needs of the state of a leader. Clients' sessions and digests are of no use to it. */
export function metaForWitness({
  periods,
  roster,
  history,
}: Omit<StateMeta, "sessions" | "noted">): Uint8Array {
  return encodeMeta({ sessions: new Sessions(), noted: null, periods, roster, history });
}

function encode({ slot, meta }: Held): Uint8Array {
  const writer = new ByteWriter(64);
  writer.u32(0);
  writer.u8(FORMAT);
  writer.varint(slot);
  writer.bytes(meta);
  writer.patchU32(0, crc32(writer.finish().subarray(4)));
  return writer.finish();
}

function decode(bytes: Uint8Array): Held | null {
  const reader = new ByteReader(bytes);
  const sum = reader.u32();
  const format = reader.u8();
  const slot = reader.varint();
  const meta = reader.bytes().slice();
  const isGood = !reader.failed && reader.atEnd && format === FORMAT && crc32(bytes.subarray(4)) === sum;
  return isGood ? { slot, meta } : null;
}
