// The log's interface to a disk: a single directory of files. Frequent operations (write, sync) use callbacks, so that
// a simulator can run them without promises. Opening and recovery use promises. The tests are in `contract.ts`.

export interface Disk {
  /** The names of all files, sorted. */
  list(): Promise<string[]>;
  /**
   * Returns the whole content. Rejects if the file does not exist. `unreadable.ts` handles errors with the code EIO.
   */
  read(name: string): Promise<Uint8Array>;
  /** Opens a file for reading and writing. With `create`, it makes an empty file, which must not exist yet. */
  open(name: string, create: boolean): Promise<DiskFile>;
  /** Atomic, and replaces `to` if it exists. Durable after `syncDirectory`. */
  rename(from: string, to: string): Promise<void>;
  remove(name: string): Promise<void>;
  /** Makes created, renamed and removed files durable. */
  syncDirectory(): Promise<void>;
  /** How many bytes are free. A quota may allow less. Without this method, only an attempt to write can tell. */
  freeBytes?(): Promise<number>;
}

export type DiskCallback = (error: Error | null) => void;

export interface DiskFile {
  readonly name: string;
  size(): Promise<number>;
  /**
   * Returns up to `length` bytes from `position`, fewer only at the end of the file. May use `into`, which has that
   * length.
   */
  read(position: number, length: number, into?: Uint8Array): Promise<Uint8Array>;
  /** Writes all of `bytes`, which must not change until this is done. Durable only after `sync`. */
  write(position: number, bytes: Uint8Array, done: DiskCallback): void;
  /** Like fdatasync: everything written before the call is durable when it is done. A failure is final. */
  sync(done: DiskCallback): void;
  /**
   * `write` and then `sync` of these bytes in one operation, which is faster. One at a time for each file. Optional:
   * without this method, the log calls the other two.
   */
  writeAndSync?(position: number, bytes: Uint8Array, done: DiskCallback): void;
  /**
   * Like `write`, for space that many short writes will overwrite later, if that makes those faster. After a failure,
   * any part of it may be missing.
   */
  prefill?(position: number, bytes: Uint8Array, done: DiskCallback): void;
  close(): Promise<void>;
}
