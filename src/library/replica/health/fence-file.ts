// The file `diverged`, which keeps a replica fenced across restarts: its state differs from the majority's (C1).

import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import { crc32 } from "../../../base/crc32.js";
import type { ReplicaId, Slot } from "../../../paxos/terms/ballot.js";
import { listed, nameOf, REPLICA, type Sentence, say } from "../../faults/sentence.js";
import type { Disk } from "../../wal/disk.js";
import { replaceFile } from "../../wal/identity.js";
import { readIntact } from "../../wal/unreadable.js";

export const FENCE_NAME = "diverged";
const FORMAT = 1;

/** After `slot`, the replicas `members` agreed on a state that differs from this replica's. */
export interface Fence {
  /** 0 if the file could not be read. */
  readonly slot: Slot;
  readonly members: readonly ReplicaId[];
}

/** Returns null if there is no such file. A damaged one still fences, but names no members. */
export async function readFence(disk: Disk): Promise<Fence | null> {
  if (!(await disk.list()).includes(FENCE_NAME)) return null;
  return decode((await readIntact(disk, FENCE_NAME)) ?? new Uint8Array(0));
}

export function writeFence(disk: Disk, fence: Fence): Promise<void> {
  return replaceFile(disk, FENCE_NAME, encode(fence));
}

export async function removeFence(disk: Disk): Promise<void> {
  await disk.remove(FENCE_NAME);
  await disk.syncDirectory();
}

function encode({ slot, members }: Fence): Uint8Array {
  const writer = new ByteWriter(32);
  writer.u32(0);
  writer.u8(FORMAT);
  writer.varint(slot);
  writer.varint(members.length);
  for (const member of members) writer.varint(member);
  writer.patchU32(0, crc32(writer.finish().subarray(4)));
  return writer.finish();
}

function decode(bytes: Uint8Array): Fence {
  const reader = new ByteReader(bytes);
  const sum = reader.u32();
  const format = reader.u8();
  const slot = reader.varint();
  const members: ReplicaId[] = [];
  for (let count = reader.varint(); count > 0 && !reader.failed; count -= 1) members.push(reader.varint());
  const isGood = !reader.failed && reader.atEnd && format === FORMAT && crc32(bytes.subarray(4)) === sum;
  return isGood ? { slot, members } : { slot: 0, members: [] };
}

export function untilCopied({ members }: Fence): Sentence {
  const who =
    members.length === 0 ? say`another ${REPLICA}` : say`${REPLICA} ${listed(members.map(nameOf), " or ")}`;
  return say`it serves no requests until it has copied the state of ${who}`;
}
