// The memory that all answers of a process share: their rows from the thread that collects them to the socket, and what
// SQLite takes to compute them. The counters are shared memory, so a worker is refused before it allocates.
import { formatSize } from "../../base/byte-size.js";
import type { AnswerMemory } from "../../sql/hrana/backend.js";
import { busy, type SqlError, tooBig } from "../../sql/queries/sql-error.js";

/** Counters have this unit, so that 32 bits are enough. */
const UNIT = 1024;
/** The rest is left to small answers, so that exports do not stop them. */
const SHARE_OF_LARGE = 7 / 8;
/** The rows of writers may exceed the budget by this much in all, because they cannot wait. */
const OVERDRAFT_BYTES = 8 << 20;

/** What is guaranteed to reads may take the use up to this multiple of the budget. */
const GUARANTEE_CEILING = 1.5;

/** What memory is taken for. */
export type Need = "growth" | "large" | "small" | "writer";

export const MEMORY_IS_TAKEN =
  "other responses are using the memory that this one needs: try again, or ask for fewer rows at a time";

function newCounter(): Int32Array {
  return new Int32Array(new SharedArrayBuffer(4));
}

/** What the whole process has, and the part of that which one database has. */
interface Tally {
  readonly total: Int32Array;
  readonly part: Int32Array;
}

function newTally(total = newCounter()): Tally {
  return { total, part: newCounter() };
}

/** Returns the new total. */
function add({ total, part }: Tally, units: number): number {
  Atomics.add(part, 0, units);
  return Atomics.add(total, 0, units) + units;
}

function unitsOf(bytes: number): number {
  return Math.ceil(bytes / UNIT);
}

function limitFor(need: Need, totalBytes: number): number {
  if (need === "writer") return totalBytes + OVERDRAFT_BYTES;
  return need === "small" ? totalBytes : Math.floor(SHARE_OF_LARGE * totalBytes);
}

/** All replicas' threads have a `MemoryBudget` on the same counters. */
export interface SharedBudget {
  readonly totalBytes: number;
  readonly used: Tally;
  /** The sum of what the accounts have set aside. It is real memory, so it is kept within `totalBytes`. */
  readonly aside: Tally;
}

export class MemoryBudget implements AnswerMemory {
  readonly totalBytes: number;
  readonly shared: SharedBudget;

  constructor(totalBytes: number, { used, aside } = { used: newTally(), aside: newTally() }) {
    this.totalBytes = totalBytes;
    this.shared = { totalBytes, used, aside };
  }

  /** The same budget, for a database whose use of it is also counted by itself. */
  newPart(): MemoryBudget {
    const { used, aside } = this.shared;
    return new MemoryBudget(this.totalBytes, { used: newTally(used.total), aside: newTally(aside.total) });
  }

  /** Gives back all that this part has, because the threads that should do so have died. */
  forfeit(): void {
    for (const tally of [this.shared.used, this.shared.aside]) add(tally, -Atomics.load(tally.part, 0));
  }

  get usedBytes(): number {
    return UNIT * Atomics.load(this.shared.used.total, 0);
  }

  get isScarce(): boolean {
    return !this.hasPlentyFor(0);
  }

  hasPlentyFor(bytes: number): boolean {
    return this.usedBytes + bytes <= this.totalBytes / 2;
  }

  hold(bytes: number): () => void {
    add(this.shared.used, unitsOf(bytes));
    return () => void add(this.shared.used, -unitsOf(bytes));
  }

  openAccount(): MemoryAccount {
    return new MemoryAccount({
      totalBytes: this.totalBytes,
      used: this.shared.used,
      own: newCounter(),
      aside: newCounter(),
      guaranteed: newCounter(),
      earlier: newCounter(),
    });
  }

  /** For a worker that stays without work: what SQLite has grown by no longer keeps answers waiting. */
  setAside(account: MemoryAccount): void {
    const room = Math.max(0, this.totalBytes - UNIT * Atomics.load(this.shared.aside.total, 0));
    const units = Math.floor(Math.min(account.bytes, room) / UNIT);
    add(this.shared.aside, units);
    Atomics.add(account.shared.aside, 0, units);
    account.giveBack(UNIT * units);
  }

  /** Call this once, when its worker has ended. */
  closeAccount(account: MemoryAccount): void {
    add(this.shared.aside, -unitsOf(account.asideBytes));
    account.giveBack(account.bytes);
  }
}

export interface SharedAccount {
  readonly totalBytes: number;
  readonly used: Tally;
  readonly own: Int32Array;
  readonly aside: Int32Array;
  readonly guaranteed: Int32Array;
  readonly earlier: Int32Array;
}

/** One worker's part of the budget. The replica sees it too, and gives it back when the worker has ended. */
export class MemoryAccount {
  readonly shared: SharedAccount;

  constructor(shared: SharedAccount) {
    this.shared = shared;
  }

  get bytes(): number {
    return UNIT * Atomics.load(this.shared.own, 0);
  }

  /** They count only against further growth of this worker, which could otherwise grow with every read. */
  get asideBytes(): number {
    return UNIT * Atomics.load(this.shared.aside, 0);
  }

  /** From now on, it may have this much even if others have taken the budget. */
  guarantee(bytes: number): void {
    Atomics.store(this.shared.guaranteed, 0, unitsOf(bytes));
  }

  /** The earlier results of the running read's response hold this much, and no wait can free it. */
  noteEarlier(bytes: number): void {
    Atomics.store(this.shared.earlier, 0, unitsOf(bytes));
  }

  /** `bytes` must be whole KiB. Returns the error for the statement if they are not free. */
  take(bytes: number, need: Need): SqlError | null {
    const { totalBytes, used, own, guaranteed, earlier } = this.shared;
    const limit = limitFor(need, totalBytes);
    const ofResponse = UNIT * Atomics.load(earlier, 0) + this.bytes + bytes;
    if (ofResponse + (need === "growth" ? this.asideBytes : 0) > limit)
      return tooBig(
        `the response would exceed the ${formatSize(limit)} of memory that this process allows for all responses: ask for fewer rows or shorter values, or give the process more memory`,
      );
    const units = unitsOf(bytes);
    const isGuaranteed = Atomics.add(own, 0, units) + units <= Atomics.load(guaranteed, 0);
    if (UNIT * add(used, units) <= (isGuaranteed ? GUARANTEE_CEILING * totalBytes : limit)) return null;
    this.giveBack(bytes);
    return busy(MEMORY_IS_TAKEN);
  }

  giveBack(bytes: number): void {
    const units = unitsOf(bytes);
    Atomics.sub(this.shared.own, 0, units);
    add(this.shared.used, -units);
  }
}
