// A disk that works as it should, in virtual time. A process that has died gets no more answers from it.
import type { Random } from "../../base/random.js";
import type { Disk, DiskFile } from "../../library/wal/disk.js";
import { MemoryDisk } from "../../library/wal/memory-disk.js";
import type { EventQueue } from "./event-queue.js";
import type { ProcessLife } from "./process-life.js";

/** Milliseconds that a sync takes, at least and at most. */
const SYNC_MS = [0.1, 0.3] as const;

export class VirtualDisk {
  readonly #memory: MemoryDisk;
  readonly #random: Random;
  #life: ProcessLife | null = null;

  constructor(queue: EventQueue, random: Random) {
    this.#random = random;
    this.#memory = new MemoryDisk({
      schedule: (operation, _bytes, task) => {
        const stirring = () => {
          queue.isStirred = true;
          task();
        };
        // A write into the page cache takes no time.
        if (operation === "write") this.#life?.defer(stirring);
        else this.#life?.after(SYNC_MS[0] + random.next() * (SYNC_MS[1] - SYNC_MS[0]), stirring);
      },
    });
  }

  /** For tests that fill or damage it. */
  get memory(): MemoryDisk {
    return this.#memory;
  }

  /** The disk as the process of `life` sees it. */
  view(life: ProcessLife): Disk {
    this.#life = life;
    return diskOf(life, this.#memory);
  }

  /** The power fails: each write that was not synced is lost, or survives by chance. */
  losePower(): void {
    this.#life = null;
    this.#memory.crash(this.#random);
  }

  /** The process has ended, and everything that it wrote remains. */
  endProcess(): void {
    this.#life = null;
    this.#memory.kill();
  }
}

/** `disk` for as long as the process of `life` lives. */
export function diskOf(life: ProcessLife, disk: Disk): Disk {
  const run = <T>(task: () => Promise<T>): Promise<T> => (life.isAlive ? task() : new Promise(() => {}));
  return {
    list: () => run(() => disk.list()),
    read: (name) => run(() => disk.read(name)),
    open: async (name, create) => guarded(life, await run(() => disk.open(name, create))),
    rename: (from, to) => run(() => disk.rename(from, to)),
    remove: (name) => run(() => disk.remove(name)),
    syncDirectory: () => run(() => disk.syncDirectory()),
  };
}

function guarded(life: ProcessLife, file: DiskFile): DiskFile {
  return {
    name: file.name,
    size: () => file.size(),
    read: (position, length, into) => file.read(position, length, into),
    write: (position, bytes, done) => {
      if (life.isAlive) file.write(position, bytes, done);
    },
    sync: (done) => {
      if (life.isAlive) file.sync(done);
    },
    close: () => file.close(),
  };
}
