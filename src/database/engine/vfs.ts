// SQLite's only way to files, time and chance: https://sqlite.org/vfs.html. It ignores names, so SQL can reach no file
// but its database and scratch files. Rule: no exception unwinds through SQLite.
import type { ByteFile } from "../blocks/files/scratch-file.js";
import { Code } from "./codes.js";
import { type Callback, I32, I64, type Instance } from "./instance.js";
import type { Pointer } from "./wasm.js";

/** What an engine gets from outside. */
export interface EngineHost {
  /** In milliseconds since 1970. */
  wallNow(): number;
  fillRandom(bytes: Uint8Array): void;
  /** For a journal, a sort or temporary tables. */
  openScratch(): ByteFile;
}

export interface VfsFile extends ByteFile {
  /** Returns false to refuse the write lock. */
  beginWriting?(): boolean;
  /** All writes of a transaction have been made. */
  commit?(): void;
  /** Follows a commit or a rollback. */
  endWriting?(): void;
}

/** SQLite asks for this many. */
export const SEED_BYTES = 44;
const OPEN_MAIN_DB = 0x100;
const OPEN_WAL = 0x80000;
const LOCK_SHARED = 1;
const FCNTL_COMMIT_PHASETWO = 22;
/** SAFE_APPEND, SEQUENTIAL and POWERSAFE_OVERWRITE: no journal is read after a crash, so it needs no precautions. */
const DEVICE = 0x1600;
const SECTOR_BYTES = 512;
/** The Julian day of 1970-01-01, in milliseconds. */
const UNIX_EPOCH = 2_440_587.5 * 86_400_000;

export class Vfs {
  readonly #instance: Instance;
  readonly #host: EngineHost;
  readonly #files = new Map<Pointer, VfsFile>();
  readonly #fileMethods: Pointer;
  #failure: { readonly thrown: unknown } | null = null;
  #seed: Uint8Array | null = null;
  /** The file of the connection that is being opened. */
  nextDatabase: VfsFile | null = null;

  constructor(instance: Instance, host: EngineHost) {
    this.#instance = instance;
    this.#host = host;
    this.#fileMethods = this.#storeFileMethods();
    const { api } = instance;
    while (api.sqlite3_vfs_find(0) !== 0) api.sqlite3_vfs_unregister(api.sqlite3_vfs_find(0));
    api.sqlite3_vfs_register(this.#storeVfs(), 1);
    this.reseed(null);
  }

  /** The next random number starts from this seed of `SEED_BYTES`, or else from a new one of the host. */
  reseed(seed: Uint8Array | null): void {
    this.#seed = seed;
    this.#instance.api.sqlite3_randomness(0, 0);
  }

  /** Returns what a callback has thrown first since the last call. */
  takeFailure(): { readonly thrown: unknown } | null {
    const failure = this.#failure;
    this.#failure = null;
    return failure;
  }

  /** A function pointer that returns `SQLITE_IOERR` if `callback` throws. A number stands for so many of `I32`. */
  guarded(parameters: number | readonly number[], callback: Callback, results = [I32]): Pointer {
    const types = typeof parameters === "number" ? Array<number>(parameters).fill(I32) : parameters;
    return this.#instance.functionPointer(types, results, (...values) => {
      try {
        return callback(...values);
      } catch (thrown) {
        this.#failure ??= { thrown };
        return Code.IOERR;
      }
    });
  }

  /** Does not call SQLite, so it also works after a trap. */
  closeFiles(): void {
    for (const file of this.#files.values()) file.close();
    this.#files.clear();
  }

  #storeVfs(): Pointer {
    const instance = this.#instance;
    return instance.storeStruct({
      iVersion: 2,
      szOsFile: 8,
      mxPathname: 64,
      pNext: 0,
      zName: instance.store("synod"),
      pAppData: 0,
      xOpen: this.guarded(5, (_vfs, _name, file: Pointer, flags: number, out: Pointer) =>
        this.#open(file, flags, out),
      ),
      xDelete: this.guarded(3, () => Code.OK),
      xAccess: this.guarded(4, (_vfs, _name, _flags, exists: Pointer) => instance.setWords(exists, [0])),
      xFullPathname: this.guarded(
        4,
        (_vfs, _name, _size, out: Pointer) => void instance.bytes.write("synod\0", out),
      ),
      xDlOpen: 0,
      xDlError: 0,
      xDlSym: 0,
      xDlClose: 0,
      xRandomness: this.guarded(3, (_vfs, length: number, out: Pointer) => {
        if (this.#seed === null) this.#host.fillRandom(instance.bytesAt(out, length));
        else instance.bytes.fill(this.#seed, out, out + length);
        return length;
      }),
      xSleep: this.guarded(2, () => 0),
      xCurrentTime: 0,
      xGetLastError: 0,
      xCurrentTimeInt64: this.guarded(2, (_vfs, out: Pointer) =>
        instance.view.setBigInt64(out, BigInt(UNIX_EPOCH + Math.floor(this.#host.wallNow())), true),
      ),
    });
  }

  #open(pointer: Pointer, flags: number, outFlags: Pointer): number {
    // SQLite closes a file that has methods even if opening it has failed.
    this.#instance.setWords(pointer, [0]);
    if (flags & OPEN_WAL) return Code.CANTOPEN;
    const file = flags & OPEN_MAIN_DB ? this.nextDatabase : this.#host.openScratch();
    this.nextDatabase = null;
    if (file === null) return Code.CANTOPEN;
    this.#files.set(pointer, file);
    this.#instance.setWords(pointer, [this.#fileMethods]);
    if (outFlags !== 0) this.#instance.setWords(outFlags, [flags]);
    return Code.OK;
  }

  #storeFileMethods(): Pointer {
    const instance = this.#instance;
    const fileAt = (pointer: Pointer): VfsFile => this.#files.get(pointer)!;
    const transfer = [I32, I32, I32, I64];
    return instance.storeStruct({
      iVersion: 1,
      xClose: this.guarded(1, (file: Pointer) => {
        fileAt(file).close();
        this.#files.delete(file);
      }),
      xRead: this.guarded(transfer, (file: Pointer, into: Pointer, length: number, position: bigint) => {
        const found = fileAt(file).read(Number(position), instance.bytesAt(into, length));
        return found === length ? Code.OK : Code.IOERR_SHORT_READ;
      }),
      xWrite: this.guarded(transfer, (file: Pointer, from: Pointer, length: number, position: bigint) => {
        fileAt(file).write(Number(position), instance.bytesAt(from, length));
      }),
      xTruncate: this.guarded(
        [I32, I64],
        (file: Pointer, size: bigint) => void fileAt(file).truncate(Number(size)),
      ),
      xSync: this.guarded(2, () => Code.OK),
      xFileSize: this.guarded(2, (file: Pointer, out: Pointer) =>
        instance.view.setBigInt64(out, BigInt(fileAt(file).size), true),
      ),
      // After SQLITE_BUSY, SQLite might try again.
      xLock: this.guarded(2, (file: Pointer, level: number) =>
        level > LOCK_SHARED && fileAt(file).beginWriting?.() === false ? Code.READONLY : Code.OK,
      ),
      xUnlock: this.guarded(2, (file: Pointer) => void fileAt(file).endWriting?.()),
      xCheckReservedLock: this.guarded(2, (_file, out: Pointer) => instance.setWords(out, [0])),
      xFileControl: this.guarded(3, (file: Pointer, operation: number) => {
        if (operation !== FCNTL_COMMIT_PHASETWO) return Code.NOTFOUND;
        // SQLite goes on after some failures of a file, and nothing may be committed then.
        if (this.#failure !== null) return Code.IOERR;
        fileAt(file).commit?.();
        return Code.OK;
      }),
      xSectorSize: this.guarded(1, () => SECTOR_BYTES),
      xDeviceCharacteristics: this.guarded(1, () => DEVICE),
    });
  }
}
