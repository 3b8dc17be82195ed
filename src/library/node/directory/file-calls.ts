// The calls of the system on an open file. They run in Node's thread pool, or in the log's thread (`log-thread.ts`).
import { close, fdatasync, fstat, fsync, open, read, write } from "node:fs";

export type Done<T = void> = (error: Error | null, value: T) => void;

/** Like the functions of `node:fs`. A descriptor belongs to the object that has opened it. */
export interface FileCalls {
  open(path: string, flags: string | number, done: Done<number>): void;
  size(descriptor: number, done: Done<number>): void;
  /** Calls `done` with the number of bytes, which may be less than there is room for. */
  read(descriptor: number, into: Uint8Array, position: number, done: Done<number>): void;
  /** Calls `done` with the number of bytes, which may be less than all. */
  write(descriptor: number, bytes: Uint8Array, position: number, done: Done<number>): void;
  fdatasync(descriptor: number, done: Done): void;
  fsync(descriptor: number, done: Done): void;
  close(descriptor: number, done: Done): void;
}

export const FILE_MODE = 0o600;

export const POOL_CALLS: FileCalls = {
  open: (path, flags, done) => open(path, flags, FILE_MODE, done),
  size: (descriptor, done) => fstat(descriptor, (error, stats) => done(error, stats?.size)),
  read: (descriptor, into, position, done) => read(descriptor, into, 0, into.length, position, done),
  write: (descriptor, bytes, position, done) => write(descriptor, bytes, 0, bytes.length, position, done),
  fdatasync: (descriptor, done) => fdatasync(descriptor, (error) => done(error)),
  fsync: (descriptor, done) => fsync(descriptor, (error) => done(error)),
  close: (descriptor, done) => close(descriptor, (error) => done(error)),
};

/** Turns a call into a promise. */
export function settle<T = void>(action: (done: Done<T>) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    action((error, value) => {
      if (error) reject(error);
      else resolve(value);
    });
  });
}
