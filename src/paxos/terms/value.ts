// Values, the content of slots: a byte for the kind, then the commands if it is a batch, a change of the membership
// (`membership-change.ts`) or a roster (`roster.ts`). Values stay encoded from socket to disk, so they are never
// copied. Decoding never fails: bytes that are not a valid batch contain no commands, and all replicas agree on that.
import { ByteReader, ByteWriter, bytesEqual } from "../../base/bytes.js";
import type { ReplicaId } from "./ballot.js";

/**
 * An encoded value: a no-op, a batch of commands, a change of the membership or a roster. Two values are equal if their
 * bytes are.
 */
export type Value = Uint8Array;

/** A command for the state machine, with its place in the session of the replica it came from. */
export interface Command {
  /** The replica whose client sent it. */
  readonly origin: ReplicaId;
  /** The incarnation of `origin` in which it was sent. */
  readonly incarnation: number;
  /** Numbers the commands of this origin and incarnation, from 1. */
  readonly number: number;
  /** All commands of this origin up to this number are answered and will not be sent again. */
  readonly settled: number;
  readonly payload: Uint8Array;
}

const KIND_NOOP = 0;
const KIND_BATCH = 1;
export const KIND_MEMBERSHIP = 2;
export const KIND_ROSTER = 3;

/** The value that fills a gap (S7). */
export const NOOP: Value = Uint8Array.of(KIND_NOOP);

export function isNoop(value: Value): boolean {
  return value.length === 1 && value[0] === KIND_NOOP;
}

export function sameValue(a: Value, b: Value): boolean {
  return a === b || bytesEqual(a, b);
}

/** The most bytes that a command takes up in a batch. */
export function commandSize(command: Command): number {
  return command.payload.length + 40;
}

export function encodeBatch(commands: readonly Command[]): Value {
  const writer = ByteWriter.forShort();
  writer.u8(KIND_BATCH);
  writeCommands(writer, commands);
  return writer.take();
}

/** The commands in a value, in the order of execution. Other values and invalid bytes contain none. */
export function commandsOf(value: Value): readonly Command[] {
  if (value.length === 0 || value[0] !== KIND_BATCH) return [];
  const reader = new ByteReader(value, 1);
  const commands = readCommands(reader);
  return reader.failed || !reader.atEnd ? [] : commands;
}

export function writeCommands(writer: ByteWriter, commands: readonly Command[]): void {
  writer.varint(commands.length);
  let size = 0;
  for (const command of commands) size += commandSize(command);
  writer.reserve(size);
  for (const command of commands) {
    writer.varint(command.origin);
    writer.varint(command.incarnation);
    writer.varint(command.number);
    writer.varint(command.settled);
    writer.bytes(command.payload);
  }
}

/**
 * Reads what `writeCommands` wrote. Payloads are views, not copies. If the bytes are invalid, `reader.failed` is set.
 */
export function readCommands(reader: ByteReader): Command[] {
  const count = reader.varint();
  const commands: Command[] = [];
  for (let i = 0; i < count && !reader.failed; i += 1) {
    commands.push({
      origin: reader.varint(),
      incarnation: reader.varint(),
      number: reader.varint(),
      settled: reader.varint(),
      payload: reader.bytes(),
    });
  }
  return commands;
}
