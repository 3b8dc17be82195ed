// What one life of a replica has written to its log and promise files but not synced, according to the disk: this is
// the truth about durability, whatever the log reports.

/** Writes to one file that no sync covers yet. */
export interface FileWrites {
  count: number;
}

export class UnsyncedWrites {
  /** By file name. Entries are never removed, because that costs more than it saves. */
  readonly #writes: Map<string, FileWrites>;
  #all: number;

  constructor() {
    this.#writes = new Map();
    this.#all = 0;
  }

  get isEmpty(): boolean {
    return this.#all === 0;
  }

  /** A new life must not rely on unsynced writes of the previous one: it writes again what it needs (F10). */
  begin(): void {
    this.#writes.clear();
    this.#all = 0;
  }

  /** The writes to the file `name` in this life. */
  of(name: string): FileWrites {
    let writes = this.#writes.get(name);
    if (writes === undefined) {
      writes = { count: 0 };
      this.#writes.set(name, writes);
    }
    return writes;
  }

  /** To be called for every write to a file for which `isAwaited` is true. */
  written(writes: FileWrites): void {
    writes.count += 1;
    this.#all += 1;
  }

  /** A sync has succeeded that covers the first `covered` unsynced writes. */
  synced(writes: FileWrites, covered: number): void {
    const done = Math.min(covered, writes.count);
    writes.count -= done;
    this.#all -= done;
  }

  /** A half-prepared file was removed. */
  removed(name: string): void {
    const writes = this.of(name);
    this.synced(writes, writes.count);
  }
}

/** Whether the log vouches for the contents of this file. It does not for snapshots and a few small ones. */
export function isAwaited(name: string): boolean {
  return !NOT_OF_THE_LOG.some((start) => name.startsWith(start));
}

const NOT_OF_THE_LOG = ["snapshot-", "reserve", "diverged", "identity", "witness", "known-runs"];
