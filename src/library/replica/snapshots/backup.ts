// A backup: a snapshot file of a replica, outside of its data directory. Everything is checked before anything is used.
import { sha256 } from "../../../base/sha256.js";
import type { DiskFile } from "../../wal/disk.js";
import { readPart } from "../../wal/unreadable.js";
import { BadBackup } from "./bad-backup.js";
import {
  decodeFirstSector,
  type FirstSector,
  FORMAT,
  framesOf,
  META,
  payloadOf,
  SECTOR,
  SnapshotDamaged,
} from "./format.js";

export class Backup {
  /** For error messages. */
  readonly path: string;
  readonly #file: DiskFile;
  readonly #first: FirstSector;
  /** 64 hex digits. Two backups with the same `sum` have the same content. */
  readonly sum: string;

  private constructor(path: string, file: DiskFile, first: FirstSector, sum: string) {
    this.path = path;
    this.#file = file;
    this.#first = first;
    this.sum = sum;
  }

  /** Reads the first sector, which identifies the content. Rejects with `BadBackup`. */
  static async open(path: string, file: DiskFile): Promise<Backup> {
    const sector = await readPart(file, 0, SECTOR);
    const first = decodeFirstSector(sector);
    if (first === null) {
      throw new BadBackup(`${path} is not a backup, or is damaged: use a file with the pieces of snapshot()`);
    }
    if (first.format !== FORMAT) {
      throw new BadBackup(
        `${path} has format ${first.format}, but this version supports ${FORMAT}: use a version that supports it`,
      );
    }
    const bytes = await file.size();
    if (bytes < first.bytes) {
      throw new BadBackup(`${path} is truncated: it has ${bytes} of ${first.bytes} bytes; use another copy`);
    }
    if (bytes > first.bytes) {
      throw new BadBackup(
        `${path} is longer than its content: if it comes from synod snapshot save, use synod snapshot restore`,
      );
    }
    const sum = Array.from(sha256(sector), (byte) => byte.toString(16).padStart(2, "0")).join("");
    return new Backup(path, file, first, sum);
  }

  /** The backup has the state after this slot. */
  get slot(): number {
    return this.#first.slot;
  }

  /** Reads all of it. Rejects with `BadBackup`. */
  async check(): Promise<void> {
    for await (const _ of this.state()) {
      // Only the checksums matter here.
    }
  }

  /** The machine's state. The memory of a chunk is reused for the next one. */
  async *state(): AsyncGenerator<Uint8Array> {
    try {
      for await (const frame of framesOf(this.#file, this.#first, false)) {
        if (frame.kind !== META) yield payloadOf(frame);
      }
    } catch (error) {
      if (!(error instanceof SnapshotDamaged)) throw error;
      throw new BadBackup(`${this.path} is damaged: use another copy (${error.message})`, { cause: error });
    }
  }
}
