// What a client may send over HTTP/2: gRPC calls and web requests whose frames are interleaved with each other and with
// frames that control the connection. Each layer may be damaged: message, gRPC framing, header block, frame, stream.
import { deflateSync, gzipSync } from "node:zlib";
import { Flag, FrameKind, MAX_FRAME_BYTES, PREFACE } from "../../src/transport/http2/codes.js";
import { encodeHeaders } from "../../src/transport/http2/header-encoder.js";
import { STATIC_COUNT } from "../../src/transport/http2/static-table.js";
import { type Dice, latin1 } from "./dice.js";
import { damagedText, type Field, metadataOf, webRequestOf } from "./http1-input.js";
import { METHODS, messageOf } from "./messages.js";

const PATHS = [...METHODS.keys()];
/** They have the most complex messages, and a stranger's client tries them first. */
const COMMON_PATHS = PATHS.filter((path) => /KV|Watch/.test(path));
const NUMBERS = [0, 1, 100, 16_383, 16_384, 65_535, 2 ** 24, 2 ** 31 - 1, 2 ** 31, 2 ** 32 - 1];
/** `cache-control: no-cache` in Huffman's code (RFC 7541, C.4.2), as a field that is not kept. */
const HUFFMAN_FIELD = Buffer.from("0f0986a8eb10649cbf", "hex");
const NO_BYTES = Buffer.alloc(0);

export function http2Input(dice: Dice): Buffer[] {
  const table = new HeaderTable(dice);
  const streams = dice.several(1, 4, (i) => framesOfStream(2 * i + 1, table, dice));
  const frames = [latin1(PREFACE), frame(FrameKind.settings, 0, 0, NO_BYTES)];
  for (let begun = 0; streams.some(({ length }) => length > 0);) {
    // Streams begin in the order of their ids, in which their header blocks were encoded.
    const at = dice.below(Math.min(begun + 1, streams.length));
    begun = Math.max(begun, at + 1);
    frames.push(streams[at]!.shift() ?? NO_BYTES);
    if (dice.oneIn(8)) frames.push(controlFrame(dice, 2 * at + 1));
  }
  return dice.pieces(dice.damaged(Buffer.concat(frames)));
}

function framesOfStream(id: number, table: HeaderTable, dice: Dice): Buffer[] {
  const { method, path, fields, body } = dice.oneIn(4) ? webRequestOf(dice) : callOf(dice);
  const head: Field[] = [
    [":method", method],
    [":scheme", "http"],
    [":path", path],
    [":authority", "a"],
    ...fields,
  ];
  if (dice.oneIn(8)) head.push(["content-length", damagedText(`${body.length}`, dice)]);
  if (dice.errs()) head.splice(dice.below(head.length), dice.below(2), dice.pick(head));
  const pieces = piecesForFrames(body, dice);
  const end = dice.pick(["flag", "flag", "flag", "trailers", "none"]);
  const flagsOf = (isLast: boolean): number => (isLast && end === "flag" ? Flag.endStream : 0);
  return [
    headerFrames(id, table.encode(head), flagsOf(pieces.length === 0), dice),
    ...pieces.map((piece, i) => padded(FrameKind.data, flagsOf(i === pieces.length - 1), id, piece, dice)),
    ...(end === "trailers"
      ? [headerFrames(id, dice.damaged(encodeHeaders(["a", "b"])), Flag.endStream, dice)]
      : []),
  ];
}

function callOf(dice: Dice) {
  const path = dice.pick(dice.oneIn(2) ? PATHS : COMMON_PATHS);
  const { input, methodKind } = METHODS.get(path)!;
  const encoding = dice.oneIn(6) ? dice.pick(["gzip", "deflate"]) : "identity";
  const framed = (): Buffer => {
    const message = messageOf(input, dice);
    const isPacked = encoding !== "identity";
    const packed = isPacked ? dice.damaged((encoding === "gzip" ? gzipSync : deflateSync)(message)) : message;
    return Buffer.concat([
      dice.damaged(Buffer.concat([Buffer.of(Number(isPacked)), u32(packed.length)])),
      packed,
    ]);
  };
  const fields: Field[] = [
    ["content-type", "application/grpc"],
    ["te", "trailers"],
    ["grpc-encoding", damagedText(encoding, dice)],
    ...metadataOf(dice, ""),
  ];
  const body = Buffer.concat(dice.several(1, methodKind === "bidi_streaming" || dice.errs() ? 4 : 1, framed));
  return { method: "POST", path: damagedText(path, dice), fields, body };
}

/** Encodes fields in all the ways of HPACK, and remembers those that the server is told to keep. */
class HeaderTable {
  readonly #dice: Dice;
  /** The newest first. */
  readonly #kept: string[] = [];

  constructor(dice: Dice) {
    this.#dice = dice;
  }

  encode(fields: readonly Field[]): Buffer {
    const dice = this.#dice;
    const parts = fields.map((field) => this.#encodeField(field));
    if (dice.oneIn(4)) parts.push(dice.damaged(HUFFMAN_FIELD));
    // Changes the size of the table.
    if (dice.errs()) parts.unshift(Buffer.concat([Buffer.of(0x20 | dice.below(32)), dice.bytes(2)]));
    return dice.damaged(Buffer.concat(parts));
  }

  #encodeField([name, value]: Field): Uint8Array {
    const text = `${name}: ${value}`;
    const age = this.#kept.indexOf(text);
    if (age >= 0) return Buffer.of(0x80 | (STATIC_COUNT + 1 + age));
    if (this.#dice.oneIn(2) || value.length >= 0x7f) return encodeHeaders([name, value]);
    this.#kept.unshift(text);
    return Buffer.concat([
      Buffer.of(0x40, name.length),
      latin1(name),
      Buffer.of(value.length),
      latin1(value),
    ]);
  }
}

function headerFrames(id: number, block: Buffer, flags: number, dice: Dice): Buffer {
  const [first = NO_BYTES, ...rest] = piecesForFrames(block, dice);
  const endAfter = (count: number): number => (count === rest.length ? Flag.endHeaders : 0);
  const priority = dice.oneIn(8) ? Buffer.concat([u32(dice.below(4)), Buffer.of(1)]) : NO_BYTES;
  const all = flags | endAfter(0) | (priority.length > 0 ? Flag.priority : 0);
  return Buffer.concat([
    padded(FrameKind.headers, all, id, Buffer.concat([priority, first]), dice),
    ...rest.map((piece, i) => frame(FrameKind.continuation, endAfter(i + 1), id, piece)),
  ]);
}

/** They leave room for padding. */
function piecesForFrames(bytes: Buffer, dice: Dice): Buffer[] {
  const most = MAX_FRAME_BYTES - 300;
  return dice.pieces(bytes).flatMap((piece) => {
    const length = Math.ceil(piece.length / most);
    return Array.from({ length }, (_, i) => piece.subarray(i * most, (i + 1) * most));
  });
}

function padded(kind: number, flags: number, id: number, payload: Buffer, dice: Dice): Buffer {
  if (!dice.oneIn(6)) return frame(kind, flags, id, payload);
  const padding = dice.pick([0, 1, 255]);
  const announced = dice.errs() ? dice.below(256) : padding;
  return frame(
    kind,
    flags | Flag.padded,
    id,
    Buffer.concat([Buffer.of(announced), payload, Buffer.alloc(padding)]),
  );
}

function controlFrame(dice: Dice, id: number): Buffer {
  const number = (): Buffer => u32(dice.errs() ? dice.pick(NUMBERS) : 1 + dice.below(100));
  const [kind, stream, payload] = dice.pick<readonly [number, number, Buffer]>([
    [FrameKind.ping, 0, Buffer.alloc(8)],
    [FrameKind.windowUpdate, dice.pick([0, id]), number()],
    [FrameKind.resetStream, id, number()],
    [
      FrameKind.settings,
      0,
      Buffer.concat([Buffer.of(0, dice.pick([1, 3, 4, 4, 6, dice.below(10)])), number()]),
    ],
    [FrameKind.priority, id, Buffer.concat([number(), Buffer.of(0)])],
    [FrameKind.goaway, 0, Buffer.concat([number(), number()])],
    [dice.below(12), dice.pick([0, id, id + 2]), dice.bytes(12)],
  ]);
  const one = frame(kind, dice.errs() ? dice.below(256) : 0, stream, dice.damaged(payload));
  return dice.errs() ? Buffer.alloc(one.length * dice.pick([2, one.length < 100 ? 1_500 : 3]), one) : one;
}

function frame(kind: number, flags: number, id: number, payload: Buffer): Buffer {
  return Buffer.concat([u32(payload.length).subarray(1), Buffer.of(kind, flags), u32(id), payload]);
}

function u32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}
