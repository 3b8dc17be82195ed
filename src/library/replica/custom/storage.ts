// Where a replica keeps its log and its snapshots, if not in a directory: the interface that programs implement, and
// how the log uses it.
import { DISK_CONTRACT } from "../../wal/contract.js";
import type { Disk, DiskFile } from "../../wal/disk.js";

/**
 * Storage of your own for one replica: a set of named files. Test it with `storageContract`. If it is full, reject with
 * an error whose `code` is `ENOSPC`: then the replica waits for space. With the code `EMFILE` or `ENFILE`, which must
 * mean that nothing has changed, the replica repeats `list`, `create`, `open` or the `sync` of the storage later. After
 * any other failure it stops.
 */
export interface ReplicaStorage {
  /** The names of all files. */
  list(): Promise<readonly string[]>;
  /** Creates an empty file. Rejects if it exists. */
  create(name: string): Promise<StorageFile>;
  /** Opens a file for reading and writing. Rejects if it does not exist. */
  open(name: string): Promise<StorageFile>;
  /** Atomic, and replaces `to` if it exists. A file that is open can still be used. */
  rename(from: string, to: string): Promise<void>;
  remove(name: string): Promise<void>;
  /** Resolves when all files that were created, renamed or removed before the call survive a power failure as such. */
  sync(): Promise<void>;
  /** If present, the replica stops accepting commands before the storage is full. */
  freeBytes?(): Promise<number>;
}

export interface StorageFile {
  size(): Promise<number>;
  /** Returns `length` bytes from `position`, fewer only at the end of the file. */
  read(position: number, length: number): Promise<Uint8Array>;
  /** Writes all of `bytes`. A gap before `position` reads as zeros. */
  write(position: number, bytes: Uint8Array): Promise<void>;
  /** Resolves when everything written before the call survives a power failure. */
  sync(): Promise<void>;
  close(): Promise<void>;
}

export interface StorageContractCase {
  readonly name: string;
  /** `make` returns a new and empty storage. Throws if it does not do what `ReplicaStorage` says. */
  run(make: () => Promise<ReplicaStorage>): Promise<void>;
}

/** Tests for a `ReplicaStorage`, to run with any test runner. They cannot cause power failures. */
export const storageContract: readonly StorageContractCase[] = DISK_CONTRACT.map(({ name, run }) => ({
  name,
  run: (make) => run(async () => diskOf(await make())),
}));

const METHODS = ["list", "create", "open", "rename", "remove", "sync"] as const;

/** Throws a `TypeError` that names the missing methods. */
export function checkStorage(storage: unknown): asserts storage is ReplicaStorage {
  const methods = (storage ?? {}) as Readonly<Record<string, unknown>>;
  const missing = METHODS.filter((name) => typeof methods[name] !== "function");
  if (missing.length > 0) throw new TypeError(`storage has no method ${missing.join(", ")}`);
}

export function diskOf(storage: ReplicaStorage): Disk {
  const open = async (name: string, create: boolean) =>
    fileOf(name, await (create ? storage.create(name) : storage.open(name)));
  return {
    open,
    list: async () => [...(await storage.list())].sort(),
    async read(name) {
      const file = await open(name, false);
      try {
        return await file.read(0, await file.size());
      } finally {
        await file.close();
      }
    },
    rename: (from, to) => storage.rename(from, to),
    remove: (name) => storage.remove(name),
    syncDirectory: () => storage.sync(),
    ...(storage.freeBytes !== undefined && { freeBytes: () => storage.freeBytes!() }),
  };
}

function fileOf(name: string, file: StorageFile): DiskFile {
  const settle = (action: () => Promise<void>, done: (error: Error | null) => void) => {
    // `done` comes after the promise, so that what it throws is not taken for a failed write.
    const ended = action().then(
      () => null,
      (error: unknown) => (error instanceof Error ? error : new Error(`${name}: ${String(error)}`)),
    );
    void ended.then(done);
  };
  return {
    name,
    size: () => file.size(),
    read: (position, length) => file.read(position, length),
    write: (position, bytes, done) => settle(async () => file.write(position, bytes), done),
    sync: (done) => settle(async () => file.sync(), done),
    close: () => file.close(),
  };
}
