// Messages for sending the state to a replica that needs values no longer in any log (L4): an offer, then pieces of the
// file on request. A file is identified by slot, length and checksum. If these are equal, so are the bytes, and any
// replica can send them.
import { unreachable } from "../../base/assert.js";
import type { ByteReader, ByteWriter } from "../../base/bytes.js";
import type { Slot } from "../../paxos/terms/ballot.js";
import { readSlot } from "./message-parts.js";

/** Identifies a snapshot: the state after `slot`, in a file of `bytes` bytes with the checksum `sum`. */
export interface SnapshotName {
  readonly slot: Slot;
  readonly bytes: number;
  readonly sum: number;
}

export interface SnapshotOfferMessage extends SnapshotName {
  readonly kind: "snapshotOffer";
}

/**
 * Requests the piece that starts at `offset`. If `offset` is the end of the file, it means that the last piece was
 * damaged.
 */
export interface SnapshotRequestMessage extends SnapshotName {
  readonly kind: "snapshotRequest";
  readonly offset: number;
}

export interface SnapshotChunkMessage extends SnapshotName {
  readonly kind: "snapshotChunk";
  readonly offset: number;
  readonly data: Uint8Array;
}

export type SnapshotMessage = SnapshotOfferMessage | SnapshotRequestMessage | SnapshotChunkMessage;

export function isSnapshotMessage(message: { readonly kind: string }): message is SnapshotMessage {
  const { kind } = message;
  return kind === "snapshotOffer" || kind === "snapshotRequest" || kind === "snapshotChunk";
}

export function writeSnapshotMessage(message: SnapshotMessage, writer: ByteWriter): void {
  writer.varint(message.slot);
  writer.varint(message.bytes);
  writer.varint(message.sum);
  if (message.kind !== "snapshotOffer") writer.varint(message.offset);
  if (message.kind === "snapshotChunk") writer.bytes(message.data);
}

// The fields of an object literal are evaluated in the order in which they are written, which is their order in the
// bytes.
export function readSnapshotMessage(kind: SnapshotMessage["kind"], reader: ByteReader): SnapshotMessage {
  const name = { slot: readSlot(reader), bytes: reader.varint(), sum: reader.varint() };
  switch (kind) {
    case "snapshotOffer":
      return { kind, ...name };
    case "snapshotRequest":
      return { kind, ...name, offset: reader.varint() };
    case "snapshotChunk":
      return { kind, ...name, offset: reader.varint(), data: reader.bytes() };
    default:
      return unreachable(kind);
  }
}
