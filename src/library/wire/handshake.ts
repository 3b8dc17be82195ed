// What replicas tell each other about themselves and their connection: encoding and decoding of all frames except
// `message`. Decoding never throws; malformed bytes give null.

import { assert } from "../../base/assert.js";
import { ByteReader, type ByteWriter } from "../../base/bytes.js";
import { PREVIOUS_VERSION, PROTOCOL_VERSION, RELEASES, SINCE } from "../../base/protocol-versions.js";
import { encodeUtf8 } from "../../base/utf8.js";
import type { ReplicaId } from "../../paxos/terms/ballot.js";
import { REPLICA, replicaOf, type Sentence, say, type Words } from "../faults/sentence.js";
import { FRAME_KINDS, type FrameKind, sealFrame, startFrame } from "./frame.js";

/**
 * "SYND", followed by the oldest version. Their position never changes, so any version can tell any other what is
 * wrong.
 */
const MAGIC = 0x53594e44;
const MAX_TEXT = 2000;
const MAX_ADDRESS = 300;
const MAX_REPLICA = 65535;
export const MAX_EARLIER_RUNS = 16;

/** One start of a data directory. Its copies count their starts alike, but draw other numbers for `run`. */
export interface Run {
  readonly incarnation: number;
  readonly run: number;
}

/** The first frame that each side of a connection sends. */
export interface Hello {
  /** 16 hex digits. */
  readonly clusterId: string;
  readonly replica: ReplicaId;
  /** The replica that the sender wants to reach; 0 if the sender is the side that accepted the connection. */
  readonly to: ReplicaId;
  /** 32 hex digits. */
  readonly diskId: string;
  readonly incarnation: number;
  readonly run: number;
  /** The newest protocol version that the sender knows. */
  readonly knownVersion: number;
  /** Only from the side that connects, once its cluster is formed. */
  readonly caller?: Caller | undefined;
  /** The last runs of the sender's directory, oldest first. Releases before 0.5.0 neither send nor read them. */
  readonly earlierRuns?: readonly Run[];
}

/** For a receiver that has lost its disk, and knows nothing of its cluster any more (G4). */
export interface Caller {
  /** At which the sender can be asked for a place. */
  readonly address: string;
  /** A checksum of the name of the member that the sender wants to reach; 0 if that has no name. */
  readonly seeks: number;
}

/** Takes the place of a missing caller if more fields follow. */
const NO_CALLER: Caller = { address: "", seeks: 0 };

/** A run of a replica that the sender has seen. Replicas pass these on so that a copied data directory is noticed. */
export interface Sighting {
  readonly replica: ReplicaId;
  readonly diskId: string;
  readonly incarnation: number;
  readonly run: number;
}

export type HelloResult =
  | { readonly kind: "hello"; readonly hello: Hello }
  | { readonly kind: "stranger" }
  | {
      readonly kind: "otherVersion";
      readonly version: number;
      /** 0: unknown. */
      readonly replica: ReplicaId;
    };

export function encodeHello(hello: Hello): Uint8Array {
  const writer = startFrame(FRAME_KINDS.hello);
  writer.u32(MAGIC);
  writer.u16(SINCE.rosters);
  writeHex(writer, hello.clusterId, 8);
  writer.u16(hello.to);
  writeRun(writer, hello);
  writer.u16(hello.knownVersion);
  const { caller = NO_CALLER, earlierRuns = [] } = hello;
  const { seeks, address } = caller.address.length <= MAX_ADDRESS ? caller : NO_CALLER;
  if (address !== "" || earlierRuns.length > 0) {
    writer.u32(seeks);
    writer.bytes(encodeUtf8(address));
  }
  if (earlierRuns.length > 0) writer.u8(earlierRuns.length);
  for (const { incarnation, run } of earlierRuns) {
    writer.u53(incarnation);
    writer.u53(run);
  }
  return sealFrame(writer);
}

/**
 * Decodes the first frame of a connection. If it is not a hello, it comes from a stranger. Later versions may add
 * fields at the end.
 */
export function decodeHello(payload: Uint8Array): HelloResult {
  const reader = new ByteReader(payload, 1);
  if (payload[0] !== FRAME_KINDS.hello || reader.u32() !== MAGIC) return { kind: "stranger" };
  const oldest = reader.u16();
  if (reader.failed) return { kind: "stranger" };
  const clusterId = readHex(reader, 8);
  const to = reader.u16();
  const run = readRun(reader);
  // So far, all versions have these fields in the same place. Version 3 has no more than these.
  const newest = reader.remaining < 2 ? oldest : reader.u16();
  if (oldest > PROTOCOL_VERSION || newest < SINCE.rosters) {
    const version = oldest > PROTOCOL_VERSION ? oldest : newest;
    return { kind: "otherVersion", version, replica: run?.replica ?? 0 };
  }
  if (run === null) return { kind: "stranger" };
  const optional = { ...readCaller(reader), ...readEarlierRuns(reader) };
  return { kind: "hello", hello: { clusterId, to, ...run, knownVersion: newest, ...optional } };
}

function readEarlierRuns(reader: ByteReader): Pick<Hello, "earlierRuns"> {
  const earlierRuns = Array.from({ length: reader.u8() }, () => ({
    incarnation: reader.u53(),
    run: reader.u53(),
  }));
  return reader.failed || earlierRuns.length === 0 ? {} : { earlierRuns };
}

function readCaller(reader: ByteReader): Pick<Hello, "caller"> {
  const seeks = reader.u32();
  const address = String.fromCharCode(...Array.from(reader.bytes().subarray(0, MAX_ADDRESS), printable));
  return reader.failed || address === "" ? {} : { caller: { address, seeks } };
}

/** `bulk` has the same fields, for the sender's own run. */
export function encodeSighting(sighting: Sighting, kind: FrameKind = FRAME_KINDS.sighting): Uint8Array {
  const writer = startFrame(kind, 64);
  writeRun(writer, sighting);
  return sealFrame(writer);
}

export function decodeSighting(payload: Uint8Array): Sighting | null {
  const reader = new ByteReader(payload, 1);
  const run = readRun(reader);
  return reader.atEnd ? run : null;
}

/** Tells the other side why it is refused, for its log: printable ASCII, at most 2,000 characters. */
export function encodeRefusal(text: string): Uint8Array {
  const writer = startFrame(FRAME_KINDS.refusal);
  for (let i = 0; i < Math.min(text.length, MAX_TEXT); i += 1) writer.u8(printable(text.charCodeAt(i)));
  return sealFrame(writer);
}

/** Never fails. Anything but printable ASCII becomes a question mark, so that a peer cannot add lines to the log. */
export function decodeRefusal(payload: Uint8Array): string {
  const codes = Array.from(payload.subarray(1, 1 + MAX_TEXT), printable);
  return String.fromCharCode(...codes);
}

/** Why `self` does not work with `peer`, which uses another protocol version; for the logs of both. */
export function otherReleaseText(self: ReplicaId, peer: Words, version: number): Sentence {
  const releases =
    version > PROTOCOL_VERSION
      ? say`a newer release than ${replicaOf(self)}`
      : say`${releaseOf(version, "an old release")} and ${replicaOf(self)} a newer one`;
  return say`${peer} runs ${releases}, and the two cannot work together: stop all ${REPLICA}s, then start all of them with the newer release`;
}

/** The first release that knows `version`. */
export function releaseOf(version: number, ifUnknown = "the release of its peers"): string {
  return RELEASES.has(version) ? `Synod ${RELEASES.get(version)}` : ifUnknown;
}

/** Why a replica is refused that does not know `version`, which the cluster uses. */
export function tooOldText(version: number): string {
  return `its release of Synod is too old for this cluster: install ${releaseOf(version)} or a later one there`;
}

/** Explains why a peer that knows only `version` is refused, and the two ways to upgrade it (V8). */
export function skippedReleaseText(version: number): Sentence {
  const previous = releaseOf(PREVIOUS_VERSION);
  const ways = say`first upgrade all ${REPLICA}s to ${previous}, or stop all of them and then start them with the new release`;
  return say`it runs ${releaseOf(version)}, and a rolling upgrade to ${releaseOf(PROTOCOL_VERSION)} must start from ${previous}: ${ways}`;
}

/**
 * `welcome` gives the connection its number. `question` asks whether the connection with that number is still alive.
 */
export function encodeNumber(kind: FrameKind, number: number): Uint8Array {
  const writer = startFrame(kind, 32);
  writer.u53(number);
  return sealFrame(writer);
}

export function decodeNumber(payload: Uint8Array): number | null {
  const reader = new ByteReader(payload, 1);
  const number = reader.u53();
  return reader.failed || !reader.atEnd ? null : number;
}

/** `take`, `goodbye`, `ping` and `pong` consist of their kind alone. */
export function encodeBare(kind: FrameKind): Uint8Array {
  return sealFrame(startFrame(kind, 16));
}

function writeRun(writer: ByteWriter, sighting: Sighting): void {
  writer.u16(sighting.replica);
  writeHex(writer, sighting.diskId, 16);
  writer.u53(sighting.incarnation);
  writer.u53(sighting.run);
}

function readRun(reader: ByteReader): Sighting | null {
  const replica = reader.u16();
  const diskId = readHex(reader, 16);
  const incarnation = reader.u53();
  const run = reader.u53();
  const sound = !reader.failed && replica > 0 && replica <= MAX_REPLICA;
  return sound ? { replica, diskId, incarnation, run } : null;
}

function writeHex(writer: ByteWriter, digits: string, bytes: number): void {
  assert(digits.length === bytes * 2 && /^[0-9a-f]*$/.test(digits), `an id is ${bytes * 2} hex digits`);
  for (let i = 0; i < bytes; i += 1) writer.u8(Number.parseInt(digits.slice(i * 2, i * 2 + 2), 16));
}

function readHex(reader: ByteReader, bytes: number): string {
  let digits = "";
  for (const byte of reader.raw(bytes)) digits += byte.toString(16).padStart(2, "0");
  return digits;
}

function printable(code: number): number {
  return code >= 0x20 && code < 0x7f ? code : 0x3f;
}
