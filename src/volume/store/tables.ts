// Reads and writes the files in the tables. Rules: only the owner of the present epoch commits (M4), and each of its
// commits applies exactly once, however often it is tried (M5).
import { assert } from "../../base/assert.js";
import { bytesOfLatin1, latin1OfBytes } from "../../base/latin1.js";
import type { Batch } from "./batch.js";
import type { Connection, Row, Run, Value } from "./connection.js";
import { inodeOf, putInode } from "./inode-rows.js";
import { CHUNK_BYTES, type Entry, INDEX_BITS, type Inode, MAX_CHUNKS } from "./records.js";
import { createTables, FIRST_FORMAT, IDENTIFICATION, isVolume } from "./schema.js";
import { beginEpoch, type Claim, EpochLost } from "./tenure.js";

/** What an owner starts from. */
export interface Epoch {
  readonly epoch: number;
  readonly lastInode: number;
  /** The space in the database's file that no row uses. */
  readonly freeBytes: number;
}

export interface Commit {
  readonly epoch: number;
  /** From 1 in each epoch. */
  readonly number: number;
  readonly lastInode: number;
  readonly batch: Batch;
}

/** Begins an epoch, and creates the volume with `root` if there is none. Throws `EpochLost` or `NotAVolume`. */
export function takeOver(run: Run, claim: Claim, root: Inode): Epoch {
  if (!isVolume(run(IDENTIFICATION))) {
    createTables(run);
    putInode(run, FIRST_FORMAT, root);
  }
  beginEpoch(run, claim);
  const lastInode = Number(run("SELECT last_inode FROM volume_head")[0]![0]);
  return { epoch: claim.epoch, lastInode, freeBytes: freeBytesOf(run) };
}

/** Returns the space in the database's file that no row uses afterwards. Throws `EpochLost`. */
export function applyCommit(run: Run, { epoch, number, lastInode, batch }: Commit): number {
  const [head] = run("SELECT commits, format FROM volume_head WHERE epoch = ?", epoch);
  if (head === undefined) throw new EpochLost();
  const [commits, format] = head.map(Number);
  if (commits === number) return freeBytesOf(run);
  assert(commits === number - 1, "no commit is skipped (M5)");
  run("UPDATE volume_head SET commits = ?, last_inode = ?", number, lastInode);
  for (const [id, inode] of batch.inodes) {
    if (inode === null) run("DELETE FROM volume_inodes WHERE id = ?", id);
    else putInode(run, format!, inode);
  }
  for (const [directory, entries] of batch.entries)
    for (const [name, entry] of entries) putEntry(run, directory, name, entry);
  for (const [id, from] of batch.cuts)
    run("DELETE FROM volume_chunks WHERE key BETWEEN ? AND ?", keyOf(id, from), keyOf(id, MAX_CHUNKS - 1));
  for (const [id, chunks] of batch.chunks) {
    for (const [index, chunk] of chunks) {
      if (chunk === null) {
        run("DELETE FROM volume_chunks WHERE key = ?", keyOf(id, index));
        continue;
      }
      // The last chunk of a file has only the bytes that the file has.
      const bytes = chunk.subarray(0, Math.max(0, (batch.inodes.get(id)?.size ?? 0) - index * CHUNK_BYTES));
      run(
        "INSERT INTO volume_chunks VALUES (?, ?) ON CONFLICT DO UPDATE SET bytes = excluded.bytes",
        keyOf(id, index),
        bytes,
      );
    }
  }
  return freeBytesOf(run);
}

/** Reads what has been committed. */
export class Tables {
  readonly #read: Connection["read"];

  constructor(read: Connection["read"]) {
    this.#read = read;
  }

  async inode(id: number): Promise<Inode | null> {
    const [row] = await this.#read("SELECT * FROM volume_inodes WHERE id = ?", id);
    return row === undefined ? null : inodeOf(row);
  }

  async entry(directory: number, name: string): Promise<Entry | null> {
    const [row] = await this.#read(`${ENTRIES} AND name = ?`, directory, bytesOfLatin1(name));
    return row === undefined ? null : entryOf(row);
  }

  /** Up to `limit` entries, from the highest position down. */
  async entriesBelow(directory: number, position: number, limit: number): Promise<Entry[]> {
    const rows = await this.#read(
      `${ENTRIES} AND position < ? ORDER BY position DESC LIMIT ?`,
      directory,
      position,
      BigInt(limit),
    );
    return rows.map(entryOf);
  }

  /** Those from the index `first` to `last` that exist, up to `limit`, in their order. */
  async chunks(
    id: number,
    first: number,
    last: number,
    limit = MAX_CHUNKS,
  ): Promise<Map<number, Uint8Array>> {
    const rows = await this.#read(
      "SELECT key, bytes FROM volume_chunks WHERE key BETWEEN ? AND ? ORDER BY key LIMIT ?",
      keyOf(id, first),
      keyOf(id, last),
      BigInt(limit),
    );
    return new Map(rows.map(([key, bytes]) => [indexOf(key), bytes as Uint8Array]));
  }

  /** The indexes of what `chunks` would give. */
  async indexes(id: number, first: number, last: number, limit: number): Promise<number[]> {
    const sql = "SELECT key FROM volume_chunks WHERE key BETWEEN ? AND ? ORDER BY key LIMIT ?";
    const rows = await this.#read(sql, keyOf(id, first), keyOf(id, last), BigInt(limit));
    return rows.map(([key]) => indexOf(key));
  }

  /** The index from which `count` chunks exist up to `last`; null if fewer exist from `first` on. */
  async startOfLastChunks(id: number, first: number, last: number, count: number): Promise<number | null> {
    const sql = "SELECT key FROM volume_chunks WHERE key BETWEEN ? AND ? ORDER BY key DESC LIMIT 1 OFFSET ?";
    const [row] = await this.#read(sql, keyOf(id, first), keyOf(id, last), BigInt(count - 1));
    return row === undefined ? null : indexOf(row[0]);
  }

  /** The inodes that have no name, or chunks to delete. */
  async garbage(): Promise<number[]> {
    const rows = await this.#read("SELECT id FROM volume_inodes WHERE links = 0 OR stale_from IS NOT NULL");
    return rows.map(([id]) => Number(id));
  }
}

const ENTRIES = "SELECT name, inode, type, position FROM volume_entries WHERE directory = ?";

function freeBytesOf(run: Run): number {
  return Number(run("PRAGMA freelist_count")[0]![0]) * Number(run("PRAGMA page_size")[0]![0]);
}

function keyOf(id: number, index: number): bigint {
  return (BigInt(id) << BigInt(INDEX_BITS)) + BigInt(index);
}

function indexOf(key: Value | undefined): number {
  return Number(BigInt.asUintN(INDEX_BITS, key as bigint));
}

export function putEntry(run: Run, directory: number, name: string, entry: Entry | null): void {
  const bytes = bytesOfLatin1(name);
  if (entry === null) run("DELETE FROM volume_entries WHERE directory = ? AND name = ?", directory, bytes);
  else
    run(
      "REPLACE INTO volume_entries VALUES (?, ?, ?, ?, ?)",
      directory,
      bytes,
      entry.inode,
      entry.type,
      entry.position,
    );
}

function entryOf([name, inode, type, position]: Row): Entry {
  return {
    name: latin1OfBytes(name as Uint8Array),
    inode: Number(inode),
    type: Number(type),
    position: Number(position),
  };
}
