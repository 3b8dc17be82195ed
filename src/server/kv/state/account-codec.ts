// Encodes changes of users and roles, for the store and for snapshots, and their parts for commands.
import { type ByteReader, ByteWriter } from "../../../base/bytes.js";
import { decodeUtf8, encodeUtf8 } from "../../../base/utf8.js";
import type { Permission } from "../../../transport/proto/gen/permission.js";
import type { AccountChange } from "./accounts.js";
import { bytesOfPermissions } from "./permission-list.js";

const KINDS = ["settings", "user", "role", "noUser", "noRole"] as const;

export function writeAccountChange(writer: ByteWriter, change: AccountChange): void {
  writer.u8(KINDS.indexOf(change.kind));
  if (change.kind === "settings") {
    writer.varint(change.revision);
    writer.bytes(change.secret);
    return;
  }
  writeText(writer, change.name);
  if (change.kind === "user") {
    writer.varint(change.id);
    writer.varint(change.since);
    writeText(writer, change.hash);
    writer.u8(Number(change.noPassword));
    writer.varint(change.roles.length);
    for (const role of change.roles) writeText(writer, role);
  } else if (change.kind === "role") {
    writer.varint(change.permissions.length);
    writer.raw(bytesOfPermissions(change.permissions));
  }
}

export function encodeAccountChange(change: AccountChange): Uint8Array {
  const writer = ByteWriter.forShort();
  writeAccountChange(writer, change);
  return writer.take();
}

/** What it returns means nothing if the reader has failed. Bytes are copies. */
export function readAccountChange(reader: ByteReader): AccountChange {
  const kind = KINDS[reader.u8()] ?? fail(reader, "noUser");
  if (kind === "settings") return { kind, revision: reader.varint(), secret: readCopy(reader) };
  const name = readText(reader);
  if (kind === "role") return { kind, name, permissions: readList(reader, readPermission) };
  if (kind !== "user") return { kind, name };
  const id = reader.varint();
  const since = reader.varint();
  const hash = readText(reader);
  return { kind, name, id, since, hash, noPassword: reader.u8() === 1, roles: readList(reader, readText) };
}

export function writeText(writer: ByteWriter, text: string): void {
  writer.bytes(encodeUtf8(text));
}

export function readText(reader: ByteReader): string {
  return decodeUtf8(reader.bytes()) ?? fail(reader, "");
}

export function readPermission(reader: ByteReader): Permission {
  const permType = reader.u8() as Permission["permType"];
  return { permType, key: readCopy(reader), rangeEnd: readCopy(reader) };
}

/** Not `slice`, which makes no copy of a `Buffer`. */
export function readCopy(reader: ByteReader): Uint8Array {
  return new Uint8Array(reader.bytes());
}

function readList<T>(reader: ByteReader, read: (reader: ByteReader) => T): T[] {
  const list: T[] = [];
  for (let left = reader.varint(); left > 0 && !reader.failed; left -= 1) list.push(read(reader));
  return list;
}

function fail<T>(reader: ByteReader, instead: T): T {
  reader.failed = true;
  return instead;
}
