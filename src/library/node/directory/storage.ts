// Opens the data directory of a replica: locks it, checks it, then opens the machine. Rule: two processes never use the
// same directory, and a refused directory is not changed.
import { readdir, rm, stat } from "node:fs/promises";
import { join, resolve } from "node:path";
import { lacksDescriptors } from "../../../base/no-descriptors.js";
import { isNoSpace } from "../../../base/no-space.js";
import { messageOf } from "../../../base/thrown.js";
import type { StateMachine } from "../../machine/machine.js";
import type { Storage } from "../../replica/startup/open-directory.js";
import { noSpaceToCreate } from "../../wal/data-directory-error.js";
import type { Disk } from "../../wal/disk.js";
import { RESERVE_NAME } from "../../wal/disk-space.js";
import { IDENTITY_NAME } from "../../wal/open-log.js";
import { type LockWait, lockDirectory } from "./directory-lock.js";
import { LogThread } from "./log-thread.js";
import { NodeDisk } from "./node-disk.js";
import { assertWhole } from "./whole-directory.js";

/**
 * Calls `openMachine` once the directory is locked and accepted by `prepare` and `assertWhole`. `tell` reports faults
 * to the operator. Rejects with their errors or with `DataDirectoryError`. If `isNoSpace` is true of the error, it can
 * be retried.
 */
export async function openStorage<C, R, Q, A>(
  dataDir: string,
  openMachine: (
    dataDir: string,
    tell: (fault: string) => void,
  ) => StateMachine<C, R, Q, A> | Promise<StateMachine<C, R, Q, A>>,
  prepare: (disk: Disk) => Promise<unknown>,
  wait?: LockWait,
): Promise<Storage<C, R, Q, A>> {
  const path = resolve(dataDir);
  const lock = await lockDirectory(path, wait);
  const faults: string[] = [];
  let thread: LogThread | undefined;
  const release = (): Promise<void> => {
    thread?.leave();
    thread = undefined;
    return lock.release();
  };
  try {
    thread = await joinLogThread(path, (fault) => faults.push(fault));
    const disk = NodeDisk.in(path, thread);
    await assertWhole(path, disk);
    await prepare(disk);
    const machine = await openMachine(path, (fault) => faults.push(fault));
    return { disk, machine, faults, release };
  } catch (error) {
    try {
      throw isNoSpace(error) ? await withoutRoom(path, error) : error;
    } finally {
      await release();
    }
  }
}

/**
 * Without a thread of its own, the log still works in the pool. A lack of descriptors is temporary, so the caller waits
 * for it to end instead.
 */
async function joinLogThread(path: string, tell: (fault: string) => void): Promise<LogThread | undefined> {
  const { dev } = await stat(path);
  try {
    return await LogThread.join(dev);
  } catch (error) {
    if (lacksDescriptors(error)) throw error;
    tell(
      `the thread of the log cannot start (${messageOf(error)}), so commits wait in Node's thread pool behind the application's work: allow worker threads`,
    );
    return undefined;
  }
}

/** Frees the reserve for the next attempt. A new directory is refused instead, because nothing depends on it yet. */
async function withoutRoom(path: string, error: Error): Promise<Error> {
  const names = await readdir(path);
  if (!names.includes(IDENTITY_NAME)) return noSpaceToCreate(error);
  await rm(join(path, RESERVE_NAME), { force: true });
  return error;
}
