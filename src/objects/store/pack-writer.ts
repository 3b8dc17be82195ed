// Appends the rows of one commit to new packs, and lists them in new directories.
import { ByteWriter } from "../../base/bytes.js";
import {
  encodeDirectory,
  firstPackOf,
  PACK_SPAN,
  PACKS_PER_DIRECTORY,
  type PackEntry,
} from "./pack-format.js";
import type { Transaction } from "./table.js";

export interface PackLimits {
  /** Less than `PACK_SPAN`. A longer row has a pack of its own. */
  readonly packBytes: number;
  /** A directory ends when its rows have this many bytes, because it is cleaned at once. */
  readonly directoryBytes: number;
}

export class PackWriter {
  /** The entries of each directory that has been written. */
  readonly directories: (readonly PackEntry[])[] = [];
  readonly #transaction: Transaction;
  readonly #limits: PackLimits;
  readonly #pack = new ByteWriter(2 * PACK_SPAN);
  #directory: number;
  /** Within the directory. */
  #packs = 0;
  #bytes = 0;
  #entries: PackEntry[] = [];

  constructor(transaction: Transaction, limits: PackLimits, firstDirectory: number) {
    this.#transaction = transaction;
    this.#limits = limits;
    this.#directory = firstDirectory;
  }

  /** Without bytes, `row` deletes the object. */
  add(hash: number, replaced: number | null, row: Uint8Array): void {
    const { length } = row;
    if (this.#pack.length + length > this.#limits.packBytes) this.#endPack();
    if (this.#packs === PACKS_PER_DIRECTORY || this.#bytes >= this.#limits.directoryBytes) this.end();
    const place = (firstPackOf(this.#directory) + this.#packs) * PACK_SPAN + this.#pack.length;
    this.#entries.push({ hash, place, length, replaced });
    this.#pack.raw(row);
    this.#bytes += length;
  }

  #endPack(): void {
    if (this.#pack.length === 0) return;
    this.#transaction
      .statement("INSERT INTO packs VALUES (?, ?)")
      .run(firstPackOf(this.#directory) + this.#packs, this.#pack.finish());
    this.#pack.clear();
    this.#packs += 1;
  }

  /** Ends the present directory. */
  end(): void {
    if (this.#entries.length === 0) return;
    this.#endPack();
    this.#transaction
      .statement("INSERT INTO directories VALUES (?, ?)")
      .run(this.#directory, encodeDirectory(this.#directory, this.#entries));
    this.directories.push(this.#entries);
    this.#directory += 1;
    this.#packs = 0;
    this.#bytes = 0;
    this.#entries = [];
  }
}
