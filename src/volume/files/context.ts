// What the operations of a file system share. Rules: they run one at a time, and each first reads all that it needs,
// and then makes its changes without a pause. A failed operation changes nothing, and commits split none (M1).
import type { Clock } from "../../base/clock.js";
import { persist } from "../store/connection.js";
import type { DiskSpace } from "../store/disk-space.js";
import { type Epoch, Tables } from "../store/tables.js";
import { Committer, type CommitterPorts } from "./committer.js";
import { FileError } from "./file-error.js";
import { View } from "./view.js";

/** A change takes room in the log, in a journal and in the database's file. */
const COPIES_ON_DISK = 3;

export interface FilePorts extends CommitterPorts {
  /** Of the disk with the data directory. */
  disk(): DiskSpace;
}

/** The time of day, in nanoseconds since 1970. */
export function nanosecondsOf(clock: Clock): bigint {
  return BigInt(Math.floor(clock.wallNow() * 1000)) * 1000n;
}

export class Context {
  readonly ports: FilePorts;
  readonly tables: Tables;
  readonly committer: Committer;
  readonly view: View;
  /** Settles when the last operation in line has ended. */
  #line: Promise<unknown> = Promise.resolve();

  constructor(ports: FilePorts, start: Epoch) {
    const { connection, clock, signal } = ports;
    this.ports = ports;
    // An election only delays a read (M5).
    this.tables = new Tables((sql, ...values) =>
      persist(clock, signal, () => connection.read(sql, ...values)),
    );
    this.committer = new Committer(ports, start);
    this.view = new View(this.tables, this.committer);
  }

  now(): bigint {
    return nanosecondsOf(this.ports.clock);
  }

  /** What the files may still grow by. */
  get room(): number {
    const { freeBytes, uncommittedBytes } = this.committer;
    const onDisk = Math.max(0, this.ports.disk().freeBytes - this.ports.sizes.reservedBytes);
    return Math.max(0, onDisk + freeBytes - COPIES_ON_DISK * uncommittedBytes);
  }

  checkRoom(bytes: number): void {
    if (this.room <= bytes) throw new FileError("ENOSPC");
  }

  /** For an operation that only reads. */
  inLine<T>(operation: () => Promise<T>): Promise<T> {
    const result = this.#line.then(operation);
    // Its caller gets the error.
    this.#line = Promise.allSettled([result]);
    return result;
  }

  /** Runs an operation that writes. While too much is uncommitted, it waits outside the queue, so reads continue. */
  async changing<T>(operation: () => Promise<T>): Promise<T> {
    for (;;) {
      const done = await this.inLine(async () =>
        this.committer.isFull ? null : { result: await operation() },
      );
      if (done !== null) return done.result;
      await this.committer.nextCommit();
    }
  }
}
