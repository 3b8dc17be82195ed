// Checks on frames before their content is processed (RFC 9113, section 6).
import { ConnectionFault, ErrorCode, Flag } from "./codes.js";
import { type FrameReader, uint31At } from "./frame-reader.js";

const broken = (text: string): ConnectionFault => new ConnectionFault(ErrorCode.protocolError, text);

export function expectLength(frame: FrameReader, length: number): void {
  if (frame.to - frame.from === length) return;
  throw new ConnectionFault(ErrorCode.frameSizeError, "a frame has the wrong length");
}

/** Some kinds of frames belong to a stream, the others to the connection. */
export function expectStream(frame: FrameReader, isOfStream: boolean): void {
  if ((frame.id !== 0) === isOfStream) return;
  throw broken(isOfStream ? "a frame names no stream" : "a frame about the connection names a stream");
}

/** A stream must not depend on itself, although priorities are otherwise ignored here. */
export function expectOtherStream(frame: FrameReader, at: number): void {
  if (uint31At(frame.bytes, at) === frame.id) throw broken("a stream depends on itself");
}

/** Length of the padding at the end of the payload, which the first byte of the payload gives. */
export function paddingOf(frame: FrameReader): number {
  if ((frame.flags & Flag.padded) === 0) return 0;
  const length = frame.to - frame.from;
  const padding = length === 0 ? 0 : frame.bytes[frame.from]!;
  if (padding >= length) throw broken("a frame has more padding than bytes");
  return padding;
}
