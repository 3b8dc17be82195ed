// The interface of the pages to a disk: one folder. Reads are synchronous, because SQLite and `apply` cannot wait.
// An operation that finds the disk full fails with the code ENOSPC, and may have written a part.
import { crc32 } from "../../../base/crc32.js";
import { isIoError, READ_TRIES } from "../../../base/io-error.js";
import type { WaitForDescriptors } from "../../../base/no-descriptors.js";
import { Unreadable } from "../blocks.js";

export interface ReadableFile {
  /** For messages. */
  readonly path: string;
  /** Fills `into`, and returns how many bytes were read: fewer only at the end of the file. */
  read(position: number, into: Uint8Array): number;
}

/** Disappears when it is closed, or when its thread ends. */
export interface TemporaryFile extends ReadableFile {
  write(position: number, bytes: Uint8Array): void;
  close(): void;
}

/** All that a worker needs for writing. */
export interface ScratchDisk {
  openTemporary(): TemporaryFile;
}

export interface StoredFile extends ReadableFile {
  size(): Promise<number>;
  /** `bytes` must not change until this is done. */
  write(position: number, bytes: Uint8Array): Promise<void>;
  /** Makes the file shorter. */
  truncate(size: number): Promise<void>;
  /** A failure is final, so it never has the code ENOSPC. */
  sync(): Promise<void>;
  close(): Promise<void>;
}

export interface PageDisk extends ScratchDisk {
  list(): Promise<string[]>;
  /** Creates the file if it does not exist. It stays usable when it is renamed or removed. */
  open(name: string): Promise<StoredFile>;
  rename(from: string, to: string): Promise<void>;
  /** Does nothing if the file does not exist. */
  remove(name: string): Promise<void>;
  syncDirectory(): Promise<void>;
  freeBytes(): number;
  /** Resolves when other work has had a turn. */
  pause(): Promise<void>;
}

/** The same disk, but the operations that need a descriptor and can wait for one do so. */
export function waitingPageDisk(disk: PageDisk, wait: WaitForDescriptors): PageDisk {
  return {
    openTemporary: () => disk.openTemporary(),
    list: () => wait(() => disk.list()),
    open: (name) => wait(() => disk.open(name)),
    rename: (from, to) => disk.rename(from, to),
    remove: (name) => disk.remove(name),
    syncDirectory: () => wait(() => disk.syncDirectory()),
    freeBytes: () => disk.freeBytes(),
    pause: () => disk.pause(),
  };
}

export class Damaged extends Unreadable {
  readonly file: ReadableFile;
  readonly problem: string;

  constructor(file: ReadableFile, problem: string, cause?: unknown) {
    super("damaged", `${file.path} is damaged: ${problem}`, cause);
    this.file = file;
    this.problem = problem;
  }
}

/** Fills `into` and returns it, or throws `Unreadable`. */
export function readExactly(file: ReadableFile, position: number, into: Uint8Array): Uint8Array {
  for (let tries = 1; ; tries += 1) {
    try {
      if (file.read(position, into) === into.length) return into;
      throw new Damaged(file, `it ends before byte ${position + into.length}`);
    } catch (error) {
      if (!isIoError(error)) throw error;
      if (tries === READ_TRIES) throw new Damaged(file, `the disk cannot read byte ${position}`, error);
    }
  }
}

/** Rule 3: every block comes from the disk through this function. */
export function readChecked(file: ReadableFile, position: number, sum: number, into: Uint8Array): Uint8Array {
  if (crc32(readExactly(file, position, into)) === sum) return into;
  throw new Damaged(file, `the block at byte ${position} has a wrong checksum`);
}
