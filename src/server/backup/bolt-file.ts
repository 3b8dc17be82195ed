// Reads bbolt's files, in which etcd keeps its data: a tree of buckets, each a B+ tree of pages. Only one path through
// a tree is in memory. Rule: the pages have no checksums, so no number in them is used before it is checked.
import { closeSync, fstatSync, openSync, readSync } from "node:fs";

export const MAGIC = 0xed0cdaed;
export const FORMAT = 2;
/** A page begins with its number, its kind, how many elements it has, and over how many more pages it runs. */
export const PAGE_HEAD = 16;
export const ELEMENT = 16;
export const BRANCH = 1;
export const LEAF = 2;
/** A meta page has this much after its head, and then the checksum of that. */
export const META_BYTES = 56;
/** What a bucket's entry has before its page, if it is small enough to be kept in the entry. */
export const BUCKET_HEAD = 16;
const MAX_DEPTH = 64;
const MAX_NODE_BYTES = 1 << 30;

/** The message continues "the file is damaged: ". */
export class BoltDamage extends Error {
  override readonly name = "BoltDamage";
}

export interface BoltEntry {
  readonly key: Buffer;
  readonly value: Buffer;
}

interface Meta {
  readonly pageBytes: number;
  readonly root: number;
  readonly pages: number;
  readonly transaction: number;
}

/** `head` is the start of a file. */
export function isBolt(head: Buffer): boolean {
  return head.length >= PAGE_HEAD + 4 && head.readUInt32LE(PAGE_HEAD) === MAGIC;
}

/** Everything throws `BoltDamage`, or the system's error. */
export class BoltFile {
  readonly #descriptor: number;
  readonly #meta: Meta;

  constructor(path: string) {
    this.#descriptor = openSync(path, "r");
    try {
      this.#meta = this.#newestMeta();
      if (this.bytes > fstatSync(this.#descriptor).size) throw truncated();
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** The length of all pages, free ones included. */
  get bytes(): number {
    return this.#meta.pages * this.#meta.pageBytes;
  }

  /** Counts the writes of the file, as it is now. */
  transaction(): number {
    return this.#newestMeta().transaction;
  }

  /** By name. The values are for `entries`. */
  buckets(): Map<string, Buffer> {
    const entries = this.#tree(this.#node(this.#meta.root));
    return new Map(Array.from(entries, ({ key, value }) => [key.toString("latin1"), value]));
  }

  /** In key order. Their bytes stay valid. */
  entries(bucket: Buffer): Iterable<BoltEntry> {
    if (bucket.length < BUCKET_HEAD) throw new BoltDamage("a bucket is invalid");
    const root = numberAt(bucket, 0);
    return this.#tree(root === 0 ? bucket.subarray(BUCKET_HEAD) : this.#node(root));
  }

  close(): void {
    closeSync(this.#descriptor);
  }

  /** bbolt would use the older one if the newer is damaged, and so lose its last writes without a word. */
  #newestMeta(): Meta {
    const first = this.#metaAt(0);
    const second = this.#metaAt(first.pageBytes);
    return second.transaction > first.transaction ? second : first;
  }

  #metaAt(position: number): Meta {
    const meta = this.#read(position + PAGE_HEAD, META_BYTES + 8);
    if (
      meta.readUInt32LE(0) !== MAGIC ||
      fnv(meta.subarray(0, META_BYTES)) !== meta.readBigUInt64LE(META_BYTES)
    )
      throw new BoltDamage("the checksum of one of its first two pages is wrong");
    const pageBytes = meta.readUInt32LE(8);
    if (meta.readUInt32LE(4) !== FORMAT || pageBytes < 512) throw new BoltDamage("its format is unknown");
    return {
      pageBytes,
      root: numberAt(meta, 16),
      pages: numberAt(meta, 40),
      transaction: numberAt(meta, 48),
    };
  }

  *#tree(root: Buffer): Generator<BoltEntry> {
    let last: Buffer | null = null;
    for (const entry of this.#below(root, new Set(), 0)) {
      if (last !== null && last.compare(entry.key) >= 0) throw new BoltDamage("its entries are out of order");
      last = entry.key;
      yield entry;
    }
  }

  *#below(node: Buffer, visited: Set<number>, depth: number): Generator<BoltEntry> {
    const head = partOf(node, 0, PAGE_HEAD);
    const kind = head.readUInt16LE(8);
    if (kind !== BRANCH && kind !== LEAF) throw invalid(node);
    for (let i = 0; i < head.readUInt16LE(10); i += 1) {
      const at = PAGE_HEAD + i * ELEMENT;
      const element = partOf(node, at, ELEMENT);
      if (kind === LEAF) {
        const start = at + element.readUInt32LE(4);
        const key = partOf(node, start, element.readUInt32LE(8));
        yield { key, value: partOf(node, start + key.length, element.readUInt32LE(12)) };
        continue;
      }
      const child = numberAt(element, 8);
      if (visited.has(child) || depth === MAX_DEPTH) throw invalid(node);
      visited.add(child);
      yield* this.#below(this.#node(child), visited, depth + 1);
    }
  }

  /** A page, with those over which it runs. */
  #node(number: number): Buffer {
    const { pageBytes, pages } = this.#meta;
    if (number < 2 || number >= pages)
      throw new BoltDamage(`it refers to page ${number}, which it does not have`);
    const page = this.#read(number * pageBytes, pageBytes);
    const count = 1 + page.readUInt32LE(12);
    if (numberAt(page, 0) !== number || number + count > pages || count * pageBytes > MAX_NODE_BYTES)
      throw new BoltDamage(`page ${number} is invalid`);
    return count === 1 ? page : this.#read(number * pageBytes, count * pageBytes);
  }

  #read(position: number, length: number): Buffer {
    const bytes = Buffer.allocUnsafe(length);
    for (let done = 0; done < length;) {
      const count = readSync(this.#descriptor, bytes, done, length - done, position + done);
      if (count === 0) throw truncated();
      done += count;
    }
    return bytes;
  }
}

function numberAt(bytes: Buffer, at: number): number {
  return Number(bytes.readBigUInt64LE(at));
}

function partOf(node: Buffer, start: number, length: number): Buffer {
  if (start + length > node.length) throw invalid(node);
  return node.subarray(start, start + length);
}

/** A page that is kept in its bucket's entry has no number. */
function invalid(node: Buffer): BoltDamage {
  const number = node.length < PAGE_HEAD ? 0 : numberAt(node, 0);
  return new BoltDamage(`${number === 0 ? "a bucket" : `page ${number}`} is invalid`);
}

function truncated(): BoltDamage {
  return new BoltDamage("it is truncated");
}

/** FNV-1a, with 64 bits. */
export function fnv(bytes: Uint8Array): bigint {
  let hash = 0xcbf29ce484222325n;
  for (const byte of bytes) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  return hash;
}
