// The memory that all answers of a process share: their rows from the thread that collects them to the socket, and what
// SQLite takes to compute them. The counters are shared memory, so a worker is refused before it allocates.
import { formatSize } from "../../base/byte-size.js";
import type { AnswerMemory } from "../../sqlite/shared/hrana/backend.js";
import { busy, type SqlError, tooBig } from "../../sqlite/shared/queries/sql-error.js";

/** Counters have this unit, so that 32 bits are enough. */
const UNIT = 1024;
/** The rest is left to small answers, so that exports do not stop them. */
const SHARE_OF_LARGE = 7 / 8;

export const MEMORY_IS_TAKEN =
  "other answers have taken the memory that this one needs: try again, or ask for fewer rows at a time";

function newCounter(): Int32Array {
  return new Int32Array(new SharedArrayBuffer(4));
}

function unitsOf(bytes: number): number {
  return Math.ceil(bytes / UNIT);
}

export class MemoryBudget implements AnswerMemory {
  readonly totalBytes: number;
  readonly #used = newCounter();

  constructor(totalBytes: number) {
    this.totalBytes = totalBytes;
  }

  get usedBytes(): number {
    return UNIT * Atomics.load(this.#used, 0);
  }

  get isScarce(): boolean {
    return this.usedBytes > this.totalBytes / 2;
  }

  hold(bytes: number): () => void {
    Atomics.add(this.#used, 0, unitsOf(bytes));
    return () => void Atomics.sub(this.#used, 0, unitsOf(bytes));
  }

  openAccount(): MemoryAccount {
    return new MemoryAccount({ totalBytes: this.totalBytes, used: this.#used, own: newCounter() });
  }
}

export interface SharedAccount {
  readonly totalBytes: number;
  readonly used: Int32Array;
  readonly own: Int32Array;
}

/** One worker's part of the budget. The main thread sees it too, and gives it back when the worker has ended. */
export class MemoryAccount {
  readonly shared: SharedAccount;

  constructor(shared: SharedAccount) {
    this.shared = shared;
  }

  get bytes(): number {
    return UNIT * Atomics.load(this.shared.own, 0);
  }

  /** `bytes` must be whole KiB. Returns the error for the statement if they are not free. */
  take(bytes: number, isSmall = false): SqlError | null {
    const { totalBytes, used, own } = this.shared;
    const limit = isSmall ? totalBytes : Math.floor(SHARE_OF_LARGE * totalBytes);
    if (this.bytes + bytes > limit)
      return tooBig(
        `the answer would take more than the ${formatSize(limit)} of memory that this process has for all: ask for fewer rows or shorter values, or give it more memory`,
      );
    const units = unitsOf(bytes);
    Atomics.add(own, 0, units);
    if (UNIT * (Atomics.add(used, 0, units) + units) <= limit) return null;
    this.giveBack(bytes);
    return busy(MEMORY_IS_TAKEN);
  }

  giveBack(bytes: number): void {
    const units = unitsOf(bytes);
    Atomics.sub(this.shared.own, 0, units);
    Atomics.sub(this.shared.used, 0, units);
  }
}
