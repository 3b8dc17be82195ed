// Changes of the membership as bytes: the value of a slot, and what is saved with the state. Decoding never fails: a
// value that is not a valid change has no effect, and all replicas agree on that.
import { ByteReader, ByteWriter } from "../../base/bytes.js";
import { decodeUtf8, encodeUtf8 } from "../../base/utf8.js";
import type { ReplicaId, Slot } from "./ballot.js";
import type { Membership, MembershipChange, Memberships, Period } from "./membership.js";
import { KIND_MEMBERSHIP, type Value } from "./value.js";

const FORMAT = 1;
const MAX_VOTERS = 1024;
const MAX_ID = 65535;

export function encodeChange({ replaces, membership }: MembershipChange): Value {
  const writer = ByteWriter.forShort();
  writer.u8(KIND_MEMBERSHIP);
  writer.u8(FORMAT);
  writer.varint(replaces);
  writeMembership(writer, membership);
  return writer.take();
}

/** Null if `value` is something else, or not valid. */
export function changeIn(value: Value): MembershipChange | null {
  if (value.length < 2 || value[0] !== KIND_MEMBERSHIP || value[1] !== FORMAT) return null;
  const reader = new ByteReader(value, 2);
  const replaces = reader.varint();
  const membership = readMembership(reader);
  return membership === null || !reader.atEnd ? null : { replaces, membership };
}

/** The memberships after `value` was chosen in `slot`: the same object unless it is a change that has an effect. */
export function membershipsAfter(memberships: Memberships, slot: Slot, value: Value): Memberships {
  // This is called for every slot, and there is hardly ever a change.
  if (value[0] !== KIND_MEMBERSHIP) return memberships;
  const change = changeIn(value);
  return change === null ? memberships : memberships.after(slot, change);
}

export function writePeriod(writer: ByteWriter, { from, membership }: Period): void {
  writer.varint(from);
  writeMembership(writer, membership);
}

/** Null if the bytes are not valid. */
export function readPeriod(reader: ByteReader): Period | null {
  const from = reader.varint();
  const membership = readMembership(reader);
  return membership === null || from < 1 ? null : { from, membership };
}

function writeMembership(writer: ByteWriter, { voters, phase1, phase2, disks, witness }: Membership): void {
  writer.varint(phase1);
  writer.varint(phase2);
  writer.varint(voters.length);
  for (let i = 0; i < voters.length; i += 1) {
    writer.varint(voters[i]!);
    writer.bytes(encodeUtf8(disks?.[i] ?? ""));
  }
  writer.varint(witness ?? 0);
}

function readMembership(reader: ByteReader): Membership | null {
  const phase1 = reader.varint();
  const phase2 = reader.varint();
  const count = reader.varint();
  if (reader.failed || count > MAX_VOTERS || phase1 < 1 || phase2 < 1) return null;
  if (phase1 > count || phase2 > count || phase1 + phase2 <= count) return null;
  const voters: ReplicaId[] = [];
  const disks: string[] = [];
  for (let i = 0; i < count; i += 1) {
    const id = reader.varint();
    const disk = decodeUtf8(reader.bytes());
    if (reader.failed || disk === null || id <= (voters.at(-1) ?? 0) || id > MAX_ID) return null;
    voters.push(id);
    disks.push(disk);
  }
  const witness = reader.varint();
  if (reader.failed || (witness !== 0 && !voters.includes(witness))) return null;
  return { voters, phase1, phase2, disks, ...(witness === 0 ? {} : { witness }) };
}
