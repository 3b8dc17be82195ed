// Writes a new file in bbolt's format, from entries in key order. Each tree grows from its leaves, so only the last
// node of each level is in memory.
import { writeFileSync, writeSync } from "node:fs";
import { assert } from "../../base/assert.js";
import {
  BRANCH,
  BUCKET_HEAD,
  ELEMENT,
  FORMAT,
  fnv,
  LEAF,
  MAGIC,
  META_BYTES,
  PAGE_HEAD,
} from "./bolt-file.js";

export const MAX_BOLT_KEY_BYTES = 32_768;

const PAGE_BYTES = 4096;
const META = 4;
const FREE_LIST = 16;
/** It follows the two meta pages. */
const FREE_LIST_PAGE = 2;
const IS_BUCKET = 1;
const NO_BYTES = new Uint8Array(0);

export interface Entry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** In key order. */
export type Entries = Iterable<Entry> | AsyncIterable<Entry>;

interface Element extends Entry {
  /** In a branch: the page that begins with this key. */
  readonly child?: number;
  readonly isBucket?: true;
}

/** Writes a node, and returns the number of its first page. */
type WriteNode = (kind: number, elements: readonly Element[]) => number;

/** `descriptor` is an empty file. Rejects with the system's error. */
export async function writeBolt(
  descriptor: number,
  buckets: Readonly<Record<string, Entries>>,
): Promise<void> {
  let pages = 0;
  const write: WriteNode = (kind, elements) => {
    const first = pages;
    const node = encodeNode(first, kind, elements);
    writeFileSync(descriptor, node);
    pages += node.length / PAGE_BYTES;
    return first;
  };
  for (const kind of [META, META, FREE_LIST]) write(kind, []);
  const heads: Element[] = [];
  for (const name of Object.keys(buckets).sort()) {
    const value = Buffer.alloc(BUCKET_HEAD);
    value.writeBigUInt64LE(BigInt(await writeTree(buckets[name]!, write)));
    heads.push({ key: Buffer.from(name), value, isBucket: true });
  }
  const root = await writeTree(heads, write);
  for (const page of [0, 1]) {
    const meta = encodeMeta(root, pages, page);
    writeSync(descriptor, meta, 0, meta.length, page * PAGE_BYTES + PAGE_HEAD);
  }
}

/**
 * Returns the root's page. Every other node gets at least two elements, as in bbolt, which panics when it deletes below
 * a branch with a single child.
 */
async function writeTree(entries: Entries, write: WriteNode): Promise<number> {
  const levels: { elements: Element[]; bytes: number }[] = [];
  const kindAt = (height: number): number => (height === 0 ? LEAF : BRANCH);
  const passUp = (height: number, elements: readonly Element[]): void =>
    add(height + 1, { key: elements[0]!.key, value: NO_BYTES, child: write(kindAt(height), elements) });
  const add = (height: number, element: Element): void => {
    levels[height] ??= { elements: [], bytes: PAGE_HEAD };
    const level = levels[height];
    // The element that did not fit waits for this one, and the two begin the next node.
    if (level.bytes > PAGE_BYTES && level.elements.length > 2) {
      passUp(height, level.elements.splice(0, level.elements.length - 1));
      level.bytes = nodeBytes(level.elements);
    }
    level.elements.push(element);
    level.bytes += elementBytes(element);
  };
  let last: Uint8Array = NO_BYTES;
  for await (const entry of entries) {
    assert(Buffer.compare(last, entry.key) < 0, "the keys of a bucket ascend");
    last = entry.key;
    add(0, entry);
  }
  let height = 0;
  for (; height < levels.length - 1; height += 1) passUp(height, levels[height]!.elements);
  return write(kindAt(height), levels[height]?.elements ?? []);
}

function elementBytes({ key, value }: Element): number {
  return ELEMENT + key.length + value.length;
}

function nodeBytes(elements: readonly Element[]): number {
  return elements.reduce((sum, element) => sum + elementBytes(element), PAGE_HEAD);
}

function encodeNode(page: number, kind: number, elements: readonly Element[]): Buffer {
  const pages = Math.ceil(nodeBytes(elements) / PAGE_BYTES);
  const node = Buffer.alloc(pages * PAGE_BYTES);
  node.writeBigUInt64LE(BigInt(page));
  node.writeUInt16LE(kind, 8);
  node.writeUInt16LE(elements.length, 10);
  node.writeUInt32LE(pages - 1, 12);
  let start = PAGE_HEAD + elements.length * ELEMENT;
  for (const [i, { key, value, child, isBucket }] of elements.entries()) {
    const at = PAGE_HEAD + i * ELEMENT;
    if (child === undefined) {
      node.writeUInt32LE(isBucket ? IS_BUCKET : 0, at);
      node.writeUInt32LE(start - at, at + 4);
      node.writeUInt32LE(key.length, at + 8);
      node.writeUInt32LE(value.length, at + 12);
    } else {
      node.writeUInt32LE(start - at, at);
      node.writeUInt32LE(key.length, at + 4);
      node.writeBigUInt64LE(BigInt(child), at + 8);
    }
    node.set(key, start);
    node.set(value, start + key.length);
    start += key.length + value.length;
  }
  return node;
}

function encodeMeta(root: number, pages: number, transaction: number): Buffer {
  const meta = Buffer.alloc(META_BYTES + 8);
  meta.writeUInt32LE(MAGIC, 0);
  meta.writeUInt32LE(FORMAT, 4);
  meta.writeUInt32LE(PAGE_BYTES, 8);
  meta.writeBigUInt64LE(BigInt(root), 16);
  meta.writeBigUInt64LE(BigInt(FREE_LIST_PAGE), 32);
  meta.writeBigUInt64LE(BigInt(pages), 40);
  meta.writeBigUInt64LE(BigInt(transaction), 48);
  meta.writeBigUInt64LE(fnv(meta.subarray(0, META_BYTES)), META_BYTES);
  return meta;
}
