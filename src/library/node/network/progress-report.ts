// The frame with which a receiver tells the sender how much of a slow message has arrived since its last report (E1).
import { ByteReader } from "../../../base/bytes.js";
import type { LinkProgress } from "../../replica/ports.js";
import { FRAME_KINDS, sealFrame, startFrame } from "../../wire/frame.js";

export function encodeProgress({ bytes, ms }: LinkProgress): Uint8Array {
  const writer = startFrame(FRAME_KINDS.progress, 32);
  writer.varint(bytes);
  writer.varint(Math.round(ms));
  return sealFrame(writer);
}

/** Null if it is malformed. */
export function decodeProgress(payload: Uint8Array): LinkProgress | null {
  const reader = new ByteReader(payload, 1);
  const progress = { bytes: reader.varint(), ms: reader.varint() };
  return reader.failed || !reader.atEnd ? null : progress;
}
