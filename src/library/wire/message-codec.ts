// Encodes all messages between replicas: a kind byte, then the fields in order, with numbers as varints. Decoding never
// throws. Invalid bytes give null, and the memory allocated is limited by the bytes received.
import { unreachable } from "../../base/assert.js";
import { ByteBlocks } from "../../base/byte-blocks.js";
import { ByteReader, ByteWriter } from "../../base/bytes.js";
import type { Message, MessageKind } from "../../paxos/terms/message.js";
import { readCommands, writeCommands } from "../../paxos/terms/value.js";
import { FRAME_KINDS, restartFrame, sealFrame } from "./frame.js";
import { HEALTH_FOLLOWS, readReport, readSurvey, writeReport, writeSurvey } from "./health-parts.js";
import {
  readAccepted,
  readBoolean,
  readDigests,
  readEntries,
  readFaulty,
  readNumbers,
  readReplica,
  readReplicaOrNone,
  readSlot,
  readValues,
  writeAccepted,
  writeDigests,
  writeFaulty,
  writeNumbers,
} from "./message-parts.js";
import type { PeerMessage } from "./peer-message.js";
import { readProgramMessage, writeProgramMessage } from "./question-messages.js";
import { readSnapshotMessage, writeSnapshotMessage } from "./snapshot-messages.js";

const KINDS: Readonly<Record<PeerMessage["kind"], number>> = {
  prepare: 1,
  promise: 2,
  accept: 3,
  accepted: 4,
  reject: 5,
  heartbeat: 6,
  heartbeatAck: 7,
  canvass: 8,
  canvassReply: 9,
  learn: 10,
  learned: 11,
  forward: 12,
  forwarded: 13,
  readIndex: 14,
  readIndexReply: 15,
  transfer: 16,
  genesis: 17,
  snapshotOffer: 18,
  snapshotRequest: 19,
  snapshotChunk: 20,
  question: 21,
  answer: 22,
  bundle: 23,
  history: 24,
};
const KIND_OF = new Map(Object.entries(KINDS).map(([kind, code]) => [code, kind as PeerMessage["kind"]]));

export function encodeMessage(message: PeerMessage, writer: ByteWriter): void {
  writer.u8(KINDS[message.kind]);
  switch (message.kind) {
    case "bundle":
      writer.u8(Number(message.isBulk));
      writer.bytes(message.bytes);
      break;
    case "history":
      writer.bytes(message.bytes);
      writer.u8(Number(message.wantsReply));
      writer.varint(message.forkedBy);
      writeNumbers(writer, message.majority);
      break;
    case "genesis":
      writer.bytes(message.bytes);
      break;
    case "snapshotOffer":
    case "snapshotRequest":
    case "snapshotChunk":
      writeSnapshotMessage(message, writer);
      break;
    case "question":
    case "answer":
      writeProgramMessage(message, writer);
      break;
    case "promise":
    case "accept":
    case "accepted":
    case "learned":
    case "forward":
      encodeLists(message, writer);
      break;
    default:
      encodeNumbers(message, writer);
      break;
  }
}

type ListKind = "promise" | "accept" | "accepted" | "learned" | "forward";
type ListMessage = Extract<Message, { kind: ListKind }>;
type NumberMessage = Exclude<Message, { kind: ListKind }>;

/** At least what a value takes up in a message, with the numbers around it. */
function roomFor(value: Uint8Array): number {
  return value.length + 48;
}

function encodeLists(message: ListMessage, writer: ByteWriter): void {
  switch (message.kind) {
    case "promise":
      writer.varint(message.ballot);
      writer.varint(message.from);
      writer.varint(message.to);
      writeAccepted(writer, message.accepted);
      writeFaulty(writer, message.faulty);
      writer.varint(message.chosenUpTo);
      writer.varint(message.compactedUpTo);
      break;
    case "accept":
      writer.varint(message.ballot);
      writer.varint(message.firstSlot);
      writer.varint(message.values.length);
      writer.reserve(message.values.reduce((size, value) => size + roomFor(value), 0));
      for (const value of message.values) writer.bytes(value);
      writer.varint(message.chosenUpTo);
      break;
    case "accepted":
      writer.varint(message.ballot);
      writer.varint(message.upTo);
      writeNumbers(writer, message.slots);
      break;
    case "learned":
      writer.varint(message.entries.length);
      writer.reserve(message.entries.reduce((size, { value }) => size + roomFor(value), 0));
      for (const entry of message.entries) {
        writer.varint(entry.slot);
        writer.bytes(entry.value);
      }
      break;
    case "forward":
      writeCommands(writer, message.commands);
      writer.varint(message.hops);
      break;
    default:
      unreachable(message);
  }
}

function encodeNumbers(message: NumberMessage, writer: ByteWriter): void {
  switch (message.kind) {
    case "prepare":
      writer.varint(message.ballot);
      writer.varint(message.fromSlot);
      if (message.released !== undefined) writer.varint(message.released);
      break;
    case "reject":
      writer.varint(message.ballot);
      writer.varint(message.promised);
      break;
    case "heartbeat":
      writer.varint(message.ballot);
      writer.varint(message.chosenUpTo);
      writer.varint(message.round);
      writer.u8(message.quorumConnected ? 1 : 0);
      writer.varint(message.emptyAbove);
      writer.u8(message.full ? 1 : 0);
      writeDigests(writer, message.digests);
      if (message.survey !== undefined) writeSurvey(writer, message.survey);
      if (message.lease === undefined) break;
      writer.varint(message.lease.ms);
      writer.varint(message.lease.until);
      break;
    case "heartbeatAck":
      writer.varint(message.ballot);
      writer.varint(message.round);
      writer.varint(message.syncedUpTo);
      writer.varint(message.digestSlot);
      writer.varint(message.digest);
      writer.u8(message.damaged ? 1 : 0);
      writer.u8(message.full ? 1 : 0);
      if (message.health !== undefined) writeReport(writer, message.health);
      if (message.leaseUntil !== undefined) writer.varint(message.leaseUntil);
      break;
    case "canvass":
      writer.varint(message.round);
      writer.varint(message.chosenUpTo);
      break;
    case "canvassReply":
      writer.varint(message.round);
      writer.u8(message.willing ? 1 : 0);
      writer.varint(message.promised);
      writer.varint(message.chosenUpTo);
      writer.varint(message.leader);
      break;
    case "learn":
      writer.varint(message.fromSlot);
      break;
    case "forwarded":
      writer.varint(message.origin);
      writer.varint(message.ballot);
      writer.varint(message.chosenUpTo);
      break;
    case "readIndex":
      writer.varint(message.origin);
      writer.varint(message.id);
      writer.varint(message.hops);
      if (message.promised !== undefined) writer.varint(message.promised + 1);
      break;
    case "readIndexReply":
      writer.varint(message.origin);
      writer.varint(message.id);
      writer.varint(message.slot);
      writer.varint(message.ballot);
      writer.varint(message.chosenUpTo);
      break;
    case "transfer":
      writer.varint(message.ballot);
      writer.varint(message.to);
      if (message.hadLease) writer.u8(1);
      break;
    default:
      unreachable(message);
  }
}

/** Decodes a message; null if it is malformed. Values and payloads are views of `bytes`. Never throws. */
export function decodeMessage(bytes: Uint8Array): PeerMessage | null {
  const reader = new ByteReader(bytes);
  const kind = KIND_OF.get(reader.u8());
  if (kind === undefined) return null;
  const fields = decodeFields(kind, reader);
  const message = reader.atEnd ? fields : withLaterFields(fields, reader);
  return reader.failed || !reader.atEnd ? null : message;
}

/** These come last, and only from protocol version 5, 8 or 12 on (V7). All but the health are numbers from 1. */
function withLaterFields(message: PeerMessage, r: ByteReader): PeerMessage | null {
  switch (message.kind) {
    case "prepare":
      return { ...message, released: readSlot(r) };
    case "heartbeat": {
      const ms = r.varint();
      if (ms !== HEALTH_FOLLOWS) return { ...message, lease: { ms, until: readSlot(r) } };
      const surveyed = { ...message, survey: readSurvey(r) };
      return r.atEnd ? surveyed : { ...surveyed, lease: { ms: readSlot(r), until: readSlot(r) } };
    }
    case "heartbeatAck": {
      const leaseUntil = r.varint();
      if (leaseUntil !== HEALTH_FOLLOWS) return { ...message, leaseUntil };
      const reported = { ...message, health: readReport(r) };
      return r.atEnd ? reported : { ...reported, leaseUntil: readSlot(r) };
    }
    case "readIndex":
      return { ...message, promised: readSlot(r) - 1 };
    case "transfer":
      return readBoolean(r) ? { ...message, hadLease: true } : null;
    default:
      return null;
  }
}

function decodeFields(kind: PeerMessage["kind"], reader: ByteReader): PeerMessage {
  switch (kind) {
    case "bundle":
      return { kind, isBulk: readBoolean(reader), bytes: reader.bytes() };
    case "history":
      return {
        kind,
        bytes: reader.bytes(),
        wantsReply: readBoolean(reader),
        forkedBy: reader.varint(),
        majority: readNumbers(reader),
      };
    case "genesis":
      return { kind, bytes: reader.bytes() };
    case "snapshotOffer":
    case "snapshotRequest":
    case "snapshotChunk":
      return readSnapshotMessage(kind, reader);
    case "question":
    case "answer":
      return readProgramMessage(kind, reader);
    case "promise":
    case "accept":
    case "accepted":
    case "learned":
    case "forward":
      return decodeLists(kind, reader);
    default:
      return decodeNumbers(kind, reader);
  }
}

// The fields of an object literal are evaluated in the order in which they are written, which is their order in the
// bytes.
function decodeLists(kind: ListKind, reader: ByteReader): Message {
  const r = reader;
  switch (kind) {
    case "promise":
      return {
        kind,
        ballot: r.varint(),
        from: readSlot(r),
        to: readSlot(r),
        accepted: readAccepted(r),
        faulty: readFaulty(r),
        chosenUpTo: r.varint(),
        compactedUpTo: r.varint(),
      };
    case "accept": {
      const message = { kind, ballot: r.varint(), firstSlot: readSlot(r), values: readValues(r) };
      if (message.firstSlot + message.values.length > Number.MAX_SAFE_INTEGER) r.failed = true;
      return { ...message, chosenUpTo: r.varint() };
    }
    case "accepted":
      return { kind, ballot: r.varint(), upTo: r.varint(), slots: readNumbers(r) };
    case "learned":
      return { kind, entries: readEntries(r) };
    case "forward":
      return { kind, commands: readCommands(r), hops: r.varint() };
    default:
      return unreachable(kind);
  }
}

function decodeNumbers(kind: Exclude<MessageKind, ListKind>, reader: ByteReader): Message {
  const r = reader;
  switch (kind) {
    case "prepare":
      return { kind, ballot: r.varint(), fromSlot: readSlot(r) };
    case "reject":
      return { kind, ballot: r.varint(), promised: r.varint() };
    case "heartbeat":
      return {
        kind,
        ballot: r.varint(),
        chosenUpTo: r.varint(),
        round: r.varint(),
        quorumConnected: readBoolean(r),
        emptyAbove: r.varint(),
        full: readBoolean(r),
        digests: readDigests(r),
      };
    case "heartbeatAck":
      return {
        kind,
        ballot: r.varint(),
        round: r.varint(),
        syncedUpTo: r.varint(),
        digestSlot: r.varint(),
        digest: r.varint(),
        damaged: readBoolean(r),
        full: readBoolean(r),
      };
    case "canvass":
      return { kind, round: r.varint(), chosenUpTo: r.varint() };
    case "canvassReply":
      return {
        kind,
        round: r.varint(),
        willing: readBoolean(r),
        promised: r.varint(),
        chosenUpTo: r.varint(),
        leader: readReplicaOrNone(r),
      };
    case "learn":
      return { kind, fromSlot: readSlot(r) };
    case "forwarded":
      return { kind, origin: readReplica(r), ballot: r.varint(), chosenUpTo: r.varint() };
    case "readIndex":
      return { kind, origin: readReplica(r), id: r.varint(), hops: r.varint() };
    case "readIndexReply":
      return {
        kind,
        origin: readReplica(r),
        id: r.varint(),
        slot: r.varint(),
        ballot: r.varint(),
        chosenUpTo: r.varint(),
      };
    case "transfer":
      return { kind, ballot: r.varint(), to: readReplicaOrNone(r) };
    default:
      return unreachable(kind);
  }
}

const SHORT_BYTES = 512;

const blocks = new ByteBlocks(16 * SHORT_BYTES);
let frameWriter = new ByteWriter(SHORT_BYTES);

/** Most frames are a few bytes long, so they are encoded in the same place and then share blocks of memory. */
export function frameOf(message: PeerMessage): Uint8Array {
  encodeMessage(message, restartFrame(frameWriter, FRAME_KINDS.message));
  const frame = sealFrame(frameWriter);
  if (frame.length <= SHORT_BYTES) return blocks.copy(frame);
  frameWriter = new ByteWriter(SHORT_BYTES);
  return frame;
}

/** About how much memory it takes to keep a frame. */
export function memoryOf(frame: Uint8Array): number {
  return frame.length <= SHORT_BYTES ? SHORT_BYTES : frame.buffer.byteLength;
}
