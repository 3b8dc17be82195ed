// Encodes changes of leases, for the store and for snapshots: a grant as its number, id and TTL, an end as 0 and the
// id, a checkpoint as a grant with a TTL of 0, followed by the remaining time. A grant to a user has `OWNED` added to
// its TTL, and ends with the owner.
import type { ByteReader, ByteWriter } from "../../../base/bytes.js";
import type { LeaseChange } from "./leases.js";

/** More than any TTL. */
const OWNED = 2 ** 34;

/** Arithmetic with bigints would take ten times as long. */
const halves = new DataView(new ArrayBuffer(8));
const eight = new Uint8Array(halves.buffer);

/** Writes the id in eight bytes. */
export function setLeaseId(bytes: Uint8Array, at: number, id: bigint): void {
  halves.setBigInt64(0, id, true);
  bytes.set(eight, at);
}

export function writeLeaseId(writer: ByteWriter, id: bigint): void {
  halves.setBigInt64(0, id, true);
  writer.u32(halves.getUint32(0, true));
  writer.u32(halves.getUint32(4, true));
}

export function readLeaseId(reader: ByteReader): bigint {
  halves.setUint32(0, reader.u32(), true);
  halves.setUint32(4, reader.u32(), true);
  return halves.getBigInt64(0, true);
}

export function writeLeaseChange(writer: ByteWriter, change: LeaseChange): void {
  if (typeof change === "bigint") {
    writer.varint(0);
    writeLeaseId(writer, change);
    return;
  }
  writer.varint(change.grant);
  writeLeaseId(writer, change.id);
  if ("remainingMs" in change) {
    writer.varint(0);
    writer.varint(change.remainingMs);
  } else if (change.owner === undefined || change.owner === 0) writer.varint(change.ttl);
  else {
    writer.varint(OWNED + change.ttl);
    writer.varint(change.owner);
  }
}

/** What it returns means nothing if the reader has failed. */
export function readLeaseChange(reader: ByteReader): LeaseChange {
  const grant = reader.varint();
  const id = readLeaseId(reader);
  if (grant === 0) return id;
  const ttl = reader.varint();
  if (ttl > OWNED) return { id, ttl: ttl - OWNED, grant, owner: reader.varint() };
  return ttl === 0 ? { id, grant, remainingMs: reader.varint() } : { id, ttl, grant };
}
