// A message as a frame. Most are a few bytes long, so they are encoded in the same place and then share blocks of
// memory.
import { ByteBlocks } from "../../base/byte-blocks.js";
import { ByteWriter } from "../../base/bytes.js";
import { FRAME_KINDS, restartFrame, sealFrame } from "./frame.js";
import { encodeMessage } from "./message-codec.js";
import type { PeerMessage } from "./peer-message.js";

const SHORT_BYTES = 512;

const blocks = new ByteBlocks(16 * SHORT_BYTES);
let writer = new ByteWriter(SHORT_BYTES);

export function frameOf(message: PeerMessage): Uint8Array {
  encodeMessage(message, restartFrame(writer, FRAME_KINDS.message));
  const frame = sealFrame(writer);
  if (frame.length <= SHORT_BYTES) return blocks.copy(frame);
  writer = new ByteWriter(SHORT_BYTES);
  return frame;
}

/** About how much memory it takes to keep a frame. */
export function memoryOf(frame: Uint8Array): number {
  return frame.length <= SHORT_BYTES ? SHORT_BYTES : frame.buffer.byteLength;
}
