// A replica's disk in virtual time. Faults can make it slow or failing, and a dead process gets no more answers from
// it. `MemoryDisk` decides what a crash leaves; this file decides what happens to writes that a faulty disk drops or
// misdirects.
import { ioError, isIoError } from "../../../src/base/io-error.js";
import type { Random } from "../../../src/base/random.js";
import type { Disk, DiskCallback, DiskFile } from "../../../src/library/wal/disk.js";
import { MemoryDisk } from "../../../src/library/wal/memory-disk.js";
import type { EventQueue } from "../../../src/testing/virtual/event-queue.js";
import type { ProcessLife } from "../../../src/testing/virtual/process-life.js";
import { isAwaited, UnsyncedWrites } from "../observer/unsynced-writes.js";

/** How a disk behaves; faults change these values in place. Chances are per operation. */
export interface DiskManners {
  /** Milliseconds per operation; larger writes take longer. */
  slowness: number;
  /** Write speed in bytes per millisecond; a sync waits until everything is written. */
  bytesPerMs: number;
  writeError: number;
  syncError: number;
  readError: number;
  /** Chance that a write is acknowledged but not done. */
  dropped: number;
  /** Chance that a write lands some sectors away. */
  misdirected: number;
}

const GOOD: DiskManners = {
  slowness: 0.2,
  bytesPerMs: Number.POSITIVE_INFINITY,
  writeError: 0,
  syncError: 0,
  readError: 0,
  dropped: 0,
  misdirected: 0,
};

/** What can stay wrong with a disk, or with the files of a process, without stopping a replica. */
export type DiskAilment = "hangs" | "isHundredTimesSlower" | "hasNoDescriptors";

/** The slowest clock needs at most this much true time per unit of local time. */
const SLOWEST_CLOCK = 1.25;
const SECTOR = 512;
/** The largest distance of a misdirected write, in sectors. */
const ASTRAY = 24;
/** Most times that reading the same place fails: the third attempt succeeds, unless the sector is lost. */
const VAIN_READS = 2;
/** After this many later batches, at least one of them is on disk and reveals that an earlier batch is missing. */
const BATCHES_THAT_SHOW = 4;
/** After this many later batches, one of them is intact whichever sectors a fault damages. */
const BATCHES_THAT_LAST = 32;

export class SimDisk {
  readonly memory: MemoryDisk;
  readonly unsynced: UnsyncedWrites;
  readonly #random: Random;
  readonly #reached: (what: string) => void;
  readonly #queue: EventQueue;
  manners: DiskManners;
  /** Failed reads by file and position, since the disk was last healthy. */
  readonly #vain: Map<string, number>;
  /** True time at which the last operation that began while the disk was slow ends. */
  slowUntil: number;
  /** When everything written so far is on the medium, for a disk with limited write speed. */
  #writtenAt: number;
  /** Batches written to the log since a write was last dropped or misdirected. */
  #batchesSinceLie: number;
  /** Called when a sync begins. If it crashes the replica, the sync does not happen. */
  onSync: () => void;
  /** Called when a process has made the names of the files durable. */
  onDirectorySync: () => void;
  #life: ProcessLife | null;
  #ailment: DiskAilment | null = null;
  /** The operations of the running process that wait for a hung disk, oldest first. */
  #hung: (() => void)[] = [];

  constructor(random: Random, reached: (what: string) => void, queue: EventQueue) {
    this.#random = random;
    this.#reached = reached;
    this.manners = { ...GOOD };
    this.#vain = new Map();
    this.slowUntil = 0;
    this.#writtenAt = 0;
    this.#batchesSinceLie = Number.POSITIVE_INFINITY;
    this.onSync = () => {};
    this.onDirectorySync = () => {};
    this.#queue = queue;
    this.#life = null;
    this.unsynced = new UnsyncedWrites();
    this.memory = new MemoryDisk({
      schedule: (operation, bytes, work) => {
        const { bytesPerMs } = this.manners;
        const slowness = this.#slowness;
        const task = this.#unlessHung(work);
        let ms = operation === "sync" ? slowness * (0.5 + random.next()) : slowness * (0.1 + bytes / 65536);
        if (bytesPerMs < Number.POSITIVE_INFINITY) {
          this.#writtenAt =
            Math.max(this.#writtenAt, queue.now) + (operation === "write" ? bytes / bytesPerMs : 0);
          if (operation === "sync") ms += this.#writtenAt - queue.now;
        }
        // A write into the page cache takes no time unless the disk is slow.
        if (slowness > GOOD.slowness)
          this.slowUntil = Math.max(this.slowUntil, queue.now + SLOWEST_CLOCK * ms);
        if (operation === "write" && slowness === GOOD.slowness) this.#life?.defer(task);
        else this.#life?.after(ms, task);
      },
      fault: (operation) => {
        const chance = operation === "write" ? this.manners.writeError : this.manners.syncError;
        if (chance === 0 || random.next() >= chance) return null;
        reached(`EIO on ${operation}`);
        return new Error(`EIO: i/o error, ${operation}`);
      },
    });
  }

  /** Unlike `manners`, an ailment stays until this is called with null. */
  setAilment(ailment: DiskAilment | null): void {
    this.#ailment = ailment;
    for (const task of this.#hung.splice(0)) this.#life?.defer(this.#unlessHung(task));
  }

  get #slowness(): number {
    return this.manners.slowness * (this.#ailment === "isHundredTimesSlower" ? 100 : 1);
  }

  #unlessHung(task: () => void): () => void {
    return () => {
      if (this.#ailment === "hangs") this.#hung.push(task);
      else task();
    };
  }

  heal(): void {
    this.manners = { ...GOOD };
    this.#vain.clear();
  }

  /** The disk as one process sees it. */
  view(life: ProcessLife): Disk {
    this.#life = life;
    this.unsynced.begin();
    const { memory } = this;
    const run = <T>(task: () => Promise<T>) => this.#run(life, task);
    const opening = <T>(task: () => Promise<T>) =>
      run(async () => {
        if (this.#ailment !== "hasNoDescriptors") return task();
        throw Object.assign(new Error("EMFILE: too many open files"), { code: "EMFILE" });
      });
    return {
      list: () => opening(() => memory.list()),
      read: (name) => opening(() => this.#read(name, () => memory.read(name))),
      open: async (name, create) => this.#file(life, await opening(() => memory.open(name, create))),
      rename: (from, to) => run(() => memory.rename(from, to)),
      remove: (name) =>
        run(() => {
          this.unsynced.removed(name);
          return memory.remove(name);
        }),
      syncDirectory: () =>
        opening(() => {
          this.onDirectorySync();
          return memory.syncDirectory();
        }),
    };
  }

  /** Runs the task a little later, or never if the process dies first. */
  #run<T>(life: ProcessLife, task: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const start = (): void => {
        this.#queue.isStirred = true;
        task().then(resolve, reject);
      };
      life.after(this.#slowness * (0.5 + this.#random.next()), this.#unlessHung(start));
    });
  }

  async #read<T>(place: string, task: () => Promise<T>): Promise<T> {
    const { readError } = this.manners;
    const inVain = this.#vain.get(place) ?? 0;
    if (readError > 0 && this.#random.next() < readError && inVain < VAIN_READS) {
      this.#vain.set(place, inVain + 1);
      this.#reached("EIO on read");
      throw ioError("read");
    }
    return task().catch((error: unknown) => {
      if (isIoError(error)) this.#reached("EIO of a lost sector");
      throw error;
    });
  }

  #file(life: ProcessLife, file: DiskFile): DiskFile {
    const run = <T>(task: () => Promise<T>) => this.#run(life, task);
    // Preparing a segment awaits a promise at each step, and there may be no other event to run its microtasks.
    let isMaking = false;
    const isLog = file.name.startsWith("log-");
    const speaks = isAwaited(file.name);
    const { unsynced } = this;
    const writes = unsynced.of(file.name);
    return {
      name: file.name,
      size: () => run(() => file.size()),
      read: (position, length) =>
        run(() => this.#read(`${file.name} ${position}`, () => file.read(position, length))),
      write: (position, bytes, done) => {
        if (!life.isAlive) return;
        // Position 0 is written only when a segment is prepared ahead of its use: no batch begins there.
        const makes = isLog && position === 0;
        if (speaks && !makes) unsynced.written(writes);
        if (!isLog) {
          file.write(position, bytes, this.#stirring(done));
          return;
        }
        isMaking = makes;
        if (!makes) this.#batchesSinceLie += 1;
        this.#writeToLog(file, position, bytes, isMaking ? this.#stirring(done) : done);
      },
      sync: (done) => {
        if (life.isAlive) this.onSync();
        if (!life.isAlive) return;
        const covered = writes.count;
        const told = isMaking || !isLog ? this.#stirring(done) : done;
        file.sync((error) => {
          if (error === null) unsynced.synced(writes, covered);
          told(error);
        });
      },
      close: () => file.close(),
    };
  }

  /** Makes sure that microtasks run after `done`. */
  #stirring(done: DiskCallback): DiskCallback {
    return (error) => {
      this.#queue.isStirred = true;
      done(error);
    };
  }

  /** A faulty disk may lose the data, but the file system still works: the file gets its full length and disk space. */
  #writeToLog(file: DiskFile, position: number, bytes: Uint8Array, done: DiskCallback): void {
    const aimed = this.#aim(position);
    const kept = this.#drops(bytes);
    if ((aimed === position && kept === bytes) || !this.memory.has(file.name)) {
      file.write(aimed, kept, done);
      return;
    }
    const { length } = this.memory.bytesOf(file.name);
    // Past the end of the file it would damage nothing, so it goes equally far in the other direction.
    const isBehind = aimed > position && aimed + bytes.length > length;
    const at = isBehind ? Math.max(0, 2 * position - aimed) : aimed;
    const more = Math.max(0, position + bytes.length - length);
    file.write(Math.min(at, length), kept.subarray(0, Math.max(0, length - at)), more > 0 ? () => {} : done);
    if (more > 0) file.write(length, new Uint8Array(more), done);
  }

  /** The position at which a write really lands. */
  #aim(position: number): number {
    if (this.manners.misdirected === 0 || this.#random.next() >= this.manners.misdirected) return position;
    this.#reached("misdirected write");
    this.#batchesSinceLie = 0;
    return Math.max(0, position + SECTOR * (this.#random.below(2 * ASTRAY + 1) - ASTRAY));
  }

  /**
   * The disk has dropped or misdirected a write of the log, and too few batches followed for a start to notice. No log
   * can tell this from a write that never happened.
   */
  get hasLiedUnseen(): boolean {
    return this.#batchesSinceLie < BATCHES_THAT_SHOW;
  }

  /** The disk has dropped or misdirected a write, and damage to the few batches after it could hide that. */
  get hasLiedOfLate(): boolean {
    return this.#batchesSinceLie < BATCHES_THAT_LAST;
  }

  /** The part of a write that reaches the disk: all of it or nothing. */
  #drops(bytes: Uint8Array): Uint8Array {
    if (this.manners.dropped === 0 || this.#random.next() >= this.manners.dropped) return bytes;
    this.#reached("dropped write");
    this.#batchesSinceLie = 0;
    return new Uint8Array(0);
  }

  /** Called when the process that used the disk has died, alone or with the power. */
  end(isPowerLoss: boolean, tears: boolean): void {
    this.#life = null;
    this.#hung = [];
    if (isPowerLoss) this.memory.crash(tears ? this.#random : null);
    else this.memory.kill();
  }

  /** Deletes everything. No process may be using the disk. */
  wipe(): void {
    for (const name of this.memory.names()) void this.memory.remove(name);
    void this.memory.syncDirectory();
  }
}
