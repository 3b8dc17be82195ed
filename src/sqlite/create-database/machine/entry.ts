// What the log has: transactions that one replica has tried, and the state that it has tried them on.
// docs/internals/format.md describes the bytes.
import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import { decodeUtf8, encodeUtf8 } from "../../../base/utf8.js";
import { MachineMismatch } from "../../../library/for-products/errors.js";
import type { StoredValue } from "../../../sql/queries/stored-value.js";

const KINDS = ["rows", "schema", "setting", "savepoint", "rollbackTo", "read"] as const;

/** A statement with all that its effect depends on. Reads are never logged. */
export interface Step {
  /** A `savepoint` also releases one. The names of savepoints are not those of the client. */
  readonly kind: (typeof KINDS)[number];
  readonly sql: string;
  readonly values: readonly StoredValue[];
  /** In milliseconds since 1970. */
  readonly now: number;
  /** Four times 32 bits, which the first run draws if it needs a random number. */
  seed: readonly number[] | null;
  /** Whether it has failed on trial. It is logged all the same, because `OR FAIL` keeps the rows before the failure. */
  fails: boolean;
}

export interface LoggedTransaction {
  /** What `last_insert_rowid()` is at first. */
  readonly rowid: bigint;
  readonly steps: readonly Step[];
}

export interface Entry {
  /** How many transactions had been committed in the state of the trial. In any other state, the entry is skipped. */
  readonly base: number;
  readonly hasForeignKeys: boolean;
  /** Whether it may need more space. */
  readonly grows: boolean;
  readonly transactions: readonly LoggedTransaction[];
}

/** No command of another machine of ours begins like this. The last byte is the version of the format. */
const START = [0xff, 0x53, 0x51, 1];
const HAS_FOREIGN_KEYS = 1;
const GROWS = 2;
/** Added to the kind of a step. */
const FAILS = 0x10;
const HAS_SEED = 0x20;
const Tag = { null: 0, count: 1, integer: 2, real: 3, text: 4, blob: 5 } as const;

const eight = new DataView(new ArrayBuffer(8));
const eightBytes = new Uint8Array(eight.buffer);

export function encodeEntry({ base, hasForeignKeys, grows, transactions }: Entry): Uint8Array {
  const writer = ByteWriter.forShort();
  for (const byte of START) writer.u8(byte);
  writer.u8((hasForeignKeys ? HAS_FOREIGN_KEYS : 0) + (grows ? GROWS : 0));
  writer.varint(base);
  writer.varint(transactions.length);
  const texts = new Map<string, number>();
  for (const { rowid, steps } of transactions) {
    writeValue(writer, rowid);
    writer.varint(steps.length);
    for (const step of steps) writeStep(writer, step, texts);
  }
  return writer.take();
}

/** A text follows its number when that is used first. */
function writeStep(
  writer: ByteWriter,
  { kind, sql, values, now, seed, fails }: Step,
  texts: Map<string, number>,
): void {
  writer.u8(KINDS.indexOf(kind) + (fails ? FAILS : 0) + (seed === null ? 0 : HAS_SEED));
  writer.varint(texts.get(sql) ?? texts.size);
  if (!texts.has(sql)) {
    texts.set(sql, texts.size);
    writer.bytes(encodeUtf8(sql));
  }
  writer.varint(now);
  for (const word of seed ?? []) writer.u32(word);
  writer.varint(values.length);
  for (const value of values) writeValue(writer, value);
}

function writeValue(writer: ByteWriter, value: StoredValue): void {
  if (value === null) writer.u8(Tag.null);
  else if (typeof value === "string" || typeof value === "object") {
    writer.u8(typeof value === "string" ? Tag.text : Tag.blob);
    writer.bytes(typeof value === "string" ? encodeUtf8(value) : value);
  } else if (typeof value === "bigint" && value >= 0n && value <= Number.MAX_SAFE_INTEGER) {
    writer.u8(Tag.count);
    writer.varint(Number(value));
  } else {
    if (typeof value === "bigint") eight.setBigInt64(0, value, true);
    else eight.setFloat64(0, value, true);
    writer.u8(typeof value === "bigint" ? Tag.integer : Tag.real);
    writer.raw(eightBytes);
  }
}

/** Without reading the rest. */
export function mayGrow(bytes: Uint8Array): boolean {
  return (bytes[START.length]! & GROWS) !== 0;
}

/** Throws `MachineMismatch` for a command of another machine, or of a later release. */
export function decodeEntry(bytes: Uint8Array): Entry {
  const reader = new ByteReader(bytes);
  if (!START.every((byte) => reader.u8() === byte)) throw notAnEntry();
  const flags = reader.u8();
  const base = reader.varint();
  const texts: string[] = [];
  const transactions = listOf(reader, () => ({
    rowid: readValue(reader) as bigint,
    steps: listOf(reader, () => readStep(reader, texts)),
  }));
  if (reader.failed || !reader.atEnd) throw notAnEntry();
  return {
    base,
    hasForeignKeys: (flags & HAS_FOREIGN_KEYS) !== 0,
    grows: (flags & GROWS) !== 0,
    transactions,
  };
}

function listOf<Item>(reader: ByteReader, read: () => Item): Item[] {
  const items: Item[] = [];
  for (let left = reader.varint(); left > 0 && !reader.failed; left -= 1) items.push(read());
  return items;
}

function readStep(reader: ByteReader, texts: string[]): Step {
  const head = reader.u8();
  const number = reader.varint();
  if (number === texts.length) texts.push(readText(reader));
  const kind = KINDS[head % FAILS];
  const sql = texts[number];
  if (kind === undefined || sql === undefined) throw notAnEntry();
  const now = reader.varint();
  const seed = (head & HAS_SEED) === 0 ? null : [reader.u32(), reader.u32(), reader.u32(), reader.u32()];
  return {
    kind,
    sql,
    now,
    seed,
    fails: (head & FAILS) !== 0,
    values: listOf(reader, () => readValue(reader)),
  };
}

function readValue(reader: ByteReader): StoredValue {
  const tag = reader.u8();
  if (tag === Tag.null) return null;
  if (tag === Tag.count) return BigInt(reader.varint());
  if (tag === Tag.text) return readText(reader);
  if (tag === Tag.blob) return reader.bytes();
  if (tag !== Tag.integer && tag !== Tag.real) throw notAnEntry();
  eightBytes.set(reader.raw(8));
  return tag === Tag.integer ? eight.getBigInt64(0, true) : eight.getFloat64(0, true);
}

function readText(reader: ByteReader): string {
  const text = decodeUtf8(reader.bytes());
  if (text === null) throw notAnEntry();
  return text;
}

function notAnEntry(): MachineMismatch {
  return new MachineMismatch(
    "the cluster has a command that is not from this version of createDatabase: start the program that the other replicas run",
  );
}
