// Encodes a command as a kind, followed by etcd's message if there is one for it. All replicas agree on which bytes are
// not a valid command, because the generated decoders depend on nothing but the bytes, and limit the nesting depth.

import { unreachable } from "../../../base/assert.js";
import { ByteBlocks } from "../../../base/byte-blocks.js";
import { ByteReader, ByteWriter, concatBytes } from "../../../base/bytes.js";
import { encodeMessage } from "../../../transport/proto/encode.js";
import { MigrationStep } from "../../../transport/proto/gen/migration.js";
import {
  CompactionRequest,
  DeleteRangeRequest,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  PutRequest,
  TxnRequest,
} from "../../../transport/proto/gen/rpc.js";
import { readText, writeText } from "../state/account-codec.js";
import { type Caller, MEMBER } from "../state/accounts.js";
import type { SessionUse } from "../state/client-sessions.js";
import type { ClientCommand, KvCommand } from "../state/commands.js";
import { readLeaseId, writeLeaseId } from "../state/lease-codec.js";
import type { GrantedLease, LeaseCheckpoint } from "../state/leases.js";
import { readLimitsChange, writeLimitsChange } from "../state/limits-codec.js";
import { readOrder, writeOrder } from "./account-orders.js";

const NO_BYTES = new Uint8Array(0);

const requestBlocks = new ByteBlocks();

const KIND_PUT = 1;
const KIND_DELETE_RANGE = 2;
const KIND_TXN = 3;
const KIND_COMPACT = 4;
const KIND_LEASE_GRANT = 5;
const KIND_LEASE_REVOKE = 6;
const KIND_LEASE_TIMES = 7;
/** Only old logs have this. It can still be encoded so that the searches can write such logs. */
const KIND_LEASE_EXPIRY_IN_ONE_REVISION = 8;
const KIND_SESSION_OPEN = 9;
const KIND_SESSION_WRITE = 10;
const KIND_SESSION_EXPIRY = 11;
const KIND_LEASE_EXPIRY = 12;
const KIND_LEASE_CHECKPOINT = 13;
const KIND_LIMITS = 20;
const KIND_ACCOUNTS = 21;
/** A caller, followed by its command. */
const KIND_CALLER = 22;
const KIND_MIGRATION = 23;

const PROOFS: readonly Caller["by"][] = ["token", "certificate", "member"];

const KINDS: Readonly<Record<KvCommand["kind"], number>> = {
  put: KIND_PUT,
  deleteRange: KIND_DELETE_RANGE,
  txn: KIND_TXN,
  compact: KIND_COMPACT,
  leaseGrant: KIND_LEASE_GRANT,
  leaseRevoke: KIND_LEASE_REVOKE,
  leaseTimes: KIND_LEASE_TIMES,
  leaseExpiry: KIND_LEASE_EXPIRY,
  leaseCheckpoint: KIND_LEASE_CHECKPOINT,
  sessionOpen: KIND_SESSION_OPEN,
  sessionWrite: KIND_SESSION_WRITE,
  sessionExpiry: KIND_SESSION_EXPIRY,
  limits: KIND_LIMITS,
  accounts: KIND_ACCOUNTS,
  migration: KIND_MIGRATION,
};

/** A command that cannot be encoded or decoded. */
export class MalformedCommand extends Error {
  override readonly name = "MalformedCommand";
  readonly code = "MALFORMED_COMMAND";
}

/** Throws `MalformedCommand` if the command holds a value that the format cannot represent. */
export function encodeCommand(command: KvCommand): Uint8Array {
  const { kind, encoded, caller } = command;
  if (encoded === undefined) {
    return caller === undefined
      ? encodeFields(command)
      : concatBytes([encodedCaller(caller), encodeFields(command)]);
  }
  const front = caller === undefined ? NO_BYTES : encodedCaller(caller);
  const bytes = requestBlocks.allocate(front.length + 1 + encoded.length);
  if (caller !== undefined) bytes.set(front);
  bytes[front.length] = KINDS[kind];
  bytes.set(encoded, front.length + 1);
  return bytes;
}

/** A client has the same caller for many commands. */
const encodedCallers = new WeakMap<Caller, Uint8Array>();

function encodedCaller(caller: Caller): Uint8Array {
  const known = encodedCallers.get(caller);
  if (known !== undefined) return known;
  const writer = new ByteWriter(64);
  writer.u8(KIND_CALLER);
  writer.u8(PROOFS.indexOf(caller.by));
  writer.varint(caller.revision);
  writeText(writer, caller.name);
  const bytes = writer.finish();
  encodedCallers.set(caller, bytes);
  return bytes;
}

function encodeFields(command: KvCommand): Uint8Array {
  try {
    switch (command.kind) {
      case "put":
        return encodeMessage(PutRequest, command.request, KIND_PUT);
      case "deleteRange":
        return encodeMessage(DeleteRangeRequest, command.request, KIND_DELETE_RANGE);
      case "txn":
        return encodeMessage(TxnRequest, command.request, KIND_TXN);
      case "compact":
        return encodeMessage(CompactionRequest, command.request, KIND_COMPACT);
      case "leaseGrant":
        return encodeMessage(LeaseGrantRequest, command.request, KIND_LEASE_GRANT);
      case "leaseRevoke":
        return encodeMessage(LeaseRevokeRequest, command.request, KIND_LEASE_REVOKE);
      case "leaseTimes":
        return encodeLeaseTimes(KIND_LEASE_TIMES, command.ballot, []);
      case "leaseExpiry": {
        const kind = command.inOneRevision ? KIND_LEASE_EXPIRY_IN_ONE_REVISION : KIND_LEASE_EXPIRY;
        return encodeLeaseTimes(kind, command.ballot, command.leases);
      }
      case "leaseCheckpoint":
        return encodeLeaseCheckpoint(command.ballot, command.number, command.leases);
      case "sessionOpen":
        return encodeNumbers(KIND_SESSION_OPEN, [command.id]);
      case "sessionWrite": {
        const { session, number, settled } = command.write;
        const inner = encodeCommand(command.command);
        return encodeNumbers(KIND_SESSION_WRITE, [session, number, settled], inner);
      }
      case "sessionExpiry": {
        const numbers = command.sessions.flatMap(({ id, lastUse }) => [id, lastUse]);
        return encodeNumbers(KIND_SESSION_EXPIRY, numbers);
      }
      case "limits": {
        const writer = ByteWriter.forShort();
        writer.u8(KIND_LIMITS);
        writeLimitsChange(writer, command.change);
        return writer.take();
      }
      case "accounts": {
        const writer = ByteWriter.forShort();
        writer.u8(KIND_ACCOUNTS);
        writeOrder(writer, command.order);
        return writer.take();
      }
      case "migration":
        return encodeMessage(MigrationStep, command.step, KIND_MIGRATION);
      default:
        return unreachable(command);
    }
  } catch (error) {
    throw new MalformedCommand(`this command cannot be encoded: ${(error as Error).message}`, {
      cause: error,
    });
  }
}

function encodeLeaseTimes(kind: number, ballot: number, expired: readonly GrantedLease[]): Uint8Array {
  const writer = ByteWriter.forShort();
  writer.u8(kind);
  writer.varint(ballot);
  for (const { id, grant } of expired) {
    writeLeaseId(writer, id);
    writer.varint(grant);
  }
  return writer.take();
}

function encodeLeaseCheckpoint(
  ballot: number,
  number: number,
  leases: readonly LeaseCheckpoint[],
): Uint8Array {
  const writer = ByteWriter.forShort();
  writer.u8(KIND_LEASE_CHECKPOINT);
  writer.varint(ballot);
  writer.varint(number);
  for (const { id, grant, remainingMs } of leases) {
    writeLeaseId(writer, id);
    writer.varint(grant);
    writer.varint(remainingMs);
  }
  return writer.take();
}

function encodeNumbers(kind: number, numbers: readonly number[], rest: Uint8Array = NO_BYTES): Uint8Array {
  const writer = ByteWriter.forShort();
  writer.u8(kind);
  for (const number of numbers) writer.varint(number);
  writer.raw(rest);
  return writer.take();
}

function readWith<T>(message: Uint8Array, read: (reader: ByteReader) => T): T {
  const reader = new ByteReader(message);
  const value = read(reader);
  if (reader.failed) throw new TypeError("it is cut short");
  return value;
}

function readAll<T>(reader: ByteReader, read: () => T): T[] {
  const all: T[] = [];
  while (!reader.atEnd && !reader.failed) all.push(read());
  return all;
}

function readLeaseTimes(reader: ByteReader): { ballot: number; leases: GrantedLease[] } {
  const ballot = reader.varint();
  return { ballot, leases: readAll(reader, () => ({ id: readLeaseId(reader), grant: reader.varint() })) };
}

function readLeaseCheckpoint(reader: ByteReader): KvCommand {
  const ballot = reader.varint();
  const number = reader.varint();
  const read = () => ({ id: readLeaseId(reader), grant: reader.varint(), remainingMs: reader.varint() });
  return { kind: "leaseCheckpoint", ballot, number, leases: readAll(reader, read) };
}

function readSessionUses(reader: ByteReader): SessionUse[] {
  return readAll(reader, () => ({ id: reader.varint(), lastUse: reader.varint() }));
}

function readSessionWrite(reader: ByteReader): KvCommand {
  const write = { session: reader.varint(), number: reader.varint(), settled: reader.varint() };
  const inner = reader.raw(reader.remaining);
  // Checked first, so that no depth of nesting can overflow the stack.
  if (inner[0]! > KIND_LEASE_REVOKE) throw new TypeError("a session contains only commands of clients");
  return { kind: "sessionWrite", write, command: decodeCommand(inner) as ClientCommand };
}

/** Commands in a row often have the same caller, and decoding its name takes as long as the rest of a put. */
let lastDecoded = { caller: MEMBER, bytes: encodedCaller(MEMBER) };

function decodeWithCaller(bytes: Uint8Array): KvCommand {
  if (!startsWith(bytes, lastDecoded.bytes)) {
    const reader = new ByteReader(bytes, 1);
    const by = PROOFS[reader.u8()];
    const revision = reader.varint();
    const name = readText(reader);
    if (by === undefined || reader.failed) throw new TypeError("its caller is invalid");
    lastDecoded = {
      caller: { by, name, revision },
      bytes: new Uint8Array(bytes.subarray(0, reader.position)),
    };
  }
  const at = lastDecoded.bytes.length;
  if (bytes[at] === KIND_CALLER) throw new TypeError("it has two callers");
  const command: { caller?: Caller | undefined } & KvCommand = decodeFrom(bytes, at);
  command.caller = lastDecoded.caller;
  return command;
}

function startsWith(bytes: Uint8Array, start: Uint8Array): boolean {
  for (let i = 0; i < start.length; i += 1) if (bytes[i] !== start[i]) return false;
  return true;
}

/** The inverse of `encodeCommand`. The result may contain views of `bytes`. Throws `MalformedCommand`. */
export function decodeCommand(bytes: Uint8Array): KvCommand {
  return decodeFrom(bytes, 0);
}

function decodeFrom(bytes: Uint8Array, at: number): KvCommand {
  const message = bytes[at] === KIND_CALLER ? NO_BYTES : bytes.subarray(at + 1);
  try {
    switch (bytes[at]) {
      case KIND_PUT:
        return { kind: "put", request: PutRequest.decode(message) };
      case KIND_DELETE_RANGE:
        return { kind: "deleteRange", request: DeleteRangeRequest.decode(message) };
      case KIND_TXN:
        return { kind: "txn", request: TxnRequest.decode(message) };
      case KIND_COMPACT:
        return { kind: "compact", request: CompactionRequest.decode(message) };
      case KIND_LEASE_GRANT:
        return { kind: "leaseGrant", request: LeaseGrantRequest.decode(message) };
      case KIND_LEASE_REVOKE:
        return { kind: "leaseRevoke", request: LeaseRevokeRequest.decode(message) };
      case KIND_LEASE_TIMES:
        return { kind: "leaseTimes", ballot: readWith(message, readLeaseTimes).ballot };
      case KIND_LEASE_EXPIRY:
        return { kind: "leaseExpiry", ...readWith(message, readLeaseTimes) };
      case KIND_LEASE_EXPIRY_IN_ONE_REVISION:
        return { kind: "leaseExpiry", ...readWith(message, readLeaseTimes), inOneRevision: true };
      case KIND_LEASE_CHECKPOINT:
        return readWith(message, readLeaseCheckpoint);
      case KIND_SESSION_OPEN:
        return { kind: "sessionOpen", id: readWith(message, (reader) => reader.varint()) };
      case KIND_SESSION_WRITE:
        return readWith(message, readSessionWrite);
      case KIND_SESSION_EXPIRY:
        return { kind: "sessionExpiry", sessions: readWith(message, readSessionUses) };
      case KIND_LIMITS:
        return { kind: "limits", change: readWith(message, readLimitsChange) };
      case KIND_ACCOUNTS:
        return { kind: "accounts", order: readWith(message, readOrder) };
      case KIND_MIGRATION:
        return { kind: "migration", step: MigrationStep.decode(message) };
      case KIND_CALLER:
        return decodeWithCaller(bytes);
    }
  } catch (error) {
    throw new MalformedCommand(`a command cannot be decoded: ${(error as Error).message}`, { cause: error });
  }
  throw new MalformedCommand(`a command has the unknown kind ${bytes[at] ?? "(none)"}`);
}
