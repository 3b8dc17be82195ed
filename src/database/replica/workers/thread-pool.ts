// The workers of one replica. They start when they are needed, and end when they have been idle or have grown large.
// Writes run in one worker. A connection with temporary objects cannot leave it, so then writes move on to another.
// Rule: no token takes all readers from the others, nor from the program.

import { busy, clientHasGone, SqlError } from "../../../sql/queries/sql-error.js";
import type { Client } from "../../../sql/writers/writer-queue.js";
import { Thread, type ThreadContext, WATCH_MS } from "./thread.js";

const MOST_READERS = 8;
const LEAST_READERS = 4;
/** About what a reader takes outside the budget for answers. So a small process has fewer of them. */
const READER_BYTES = 28 << 20;
/** These readers come on top. An owner with one read running may use all but one of them, and so on. */
const SPARE_READERS = 3;
const MOST_WRITERS = 4;
const IDLE_MS = 30_000;

interface WaitingRead {
  readonly client: Client;
  readonly owner: string;
  readonly since: number;
  resolve(thread: Thread): void;
  reject(error: unknown): void;
}

export class ThreadPool {
  readonly #context: ThreadContext;
  readonly #busyTimeoutMs: number;
  /** One that has ended stays in the list until a reader is next needed. */
  #readers: Thread[] = [];
  /** The readers that are taken, and for whom. */
  readonly #owners = new Map<Thread, string>();
  /** Only these workers keep connections for streams. There are at most `MOST_WRITERS`, and some may have ended. */
  #writers: Thread[] = [];
  /** This one of them has got the latest write that had no home. It is null once a read has taken it. */
  #latestWriter: Thread | null = null;
  /** The reads that wait for a reader, by owner and oldest first. No list is empty, and streams are limited. */
  readonly #waiting = new Map<string, WaitingRead[]>();
  /** The timer is set whenever reads wait. It rejects those that are late or abandoned, and tries the rest again. */
  #waitTimer: unknown;
  /** This timer ends idle workers. Starting a worker sets it, and it repeats while either list has a spare one. */
  #idleTimer: unknown;
  /** Once this is set, no worker is started. It resolves when those in both lists have ended. */
  #closed: Promise<unknown> | null = null;

  constructor(context: ThreadContext, busyTimeoutMs: number) {
    this.#context = context;
    this.#busyTimeoutMs = busyTimeoutMs;
  }

  /** How many streams have temporary objects. */
  get tenants(): number {
    return this.#writers.reduce((sum, { isAlive, tenants }) => sum + (isAlive ? tenants.size : 0), 0);
  }

  /** A worker that may keep connections: `home`, or else the one with the least other work. `release` it. */
  takeWriter(home: Thread | null): Thread {
    const thread = home ?? this.#quietestWriter();
    if (home === null) this.#latestWriter = thread;
    thread.users += 1;
    return thread;
  }

  /** The same for a read with temporary objects. Such reads may run for long, so they leave one worker to writes. */
  takeHome(home: Thread | null): Thread {
    const homes = this.#writers.filter((thread) => thread.isAlive && this.#isHome(thread)).sort(byLoad);
    const thread = home ?? homes.at(1 - MOST_WRITERS) ?? this.#quietestWriter();
    if (thread === this.#latestWriter) this.#latestWriter = null;
    return this.takeWriter(thread);
  }

  #isHome(thread: Thread): boolean {
    return thread.tenants.size > 0 || (thread.users > 0 && thread !== this.#latestWriter);
  }

  #quietestWriter(): Thread {
    this.#writers = this.#writers.filter(({ isAlive }) => isAlive);
    const [quietest] = this.#writers.toSorted(byLoad);
    if (quietest !== undefined && (loadOf(quietest) === 0 || this.#writers.length === MOST_WRITERS))
      return quietest;
    return this.#start(this.#writers);
  }

  /** Resolves with a worker that does nothing else. `release` it. `owner` stands for a token, or for the program. */
  takeReader(client: Client, owner: string): Promise<Thread> {
    return new Promise((resolve, reject) => {
      this.#addWaiting({ client, owner, since: this.#context.clock.now(), resolve, reject });
      this.#serveReads();
    });
  }

  /** The owner of each running read, and the bytes that it has of the budget. */
  memoryOfReads(): [string, number][] {
    return Array.from(this.#owners, ([thread, owner]) => [owner, thread.memory.bytes]);
  }

  release(thread: Thread): void {
    thread.users -= 1;
    this.#owners.delete(thread);
    endIfBloated(thread);
    if (thread.users === 0) thread.setMemoryAside();
    if (this.#waiting.size > 0) this.#serveReads();
  }

  /** Closes the connection of a stream with temporary objects. */
  evict(home: Thread, stream: number): void {
    home.drop(stream);
    endIfBloated(home);
  }

  /** Ends all statements. */
  async close(): Promise<void> {
    this.#closed ??= Promise.all([...this.#readers, ...this.#writers].map((thread) => thread.end(closed())));
    this.#context.clock.cancel(this.#waitTimer);
    this.#context.clock.cancel(this.#idleTimer);
    for (const { reject } of this.#takeWaiting()) reject(closed());
    await this.#closed;
  }

  #start(group: Thread[]): Thread {
    if (this.#closed !== null) throw closed();
    const thread = new Thread(this.#context);
    group.push(thread);
    this.#endIdleLater();
    return thread;
  }

  #addWaiting(read: WaitingRead): void {
    const reads = this.#waiting.get(read.owner);
    if (reads === undefined) this.#waiting.set(read.owner, [read]);
    else reads.push(read);
  }

  #takeWaiting(): WaitingRead[] {
    const all = [...this.#waiting.values()].flat();
    this.#waiting.clear();
    return all;
  }

  #serveReads(): void {
    const { clock } = this.#context;
    this.#readers = this.#readers.filter(({ isAlive }) => isAlive);
    while (this.#waiting.size > 0) {
      const reads = this.#nextInLine();
      const { owner, resolve, reject } = reads[0]!;
      const free = this.#readers.find(isIdle);
      if (!this.#mayRead(owner) || (free === undefined && !this.#isAnotherReaderUseful())) {
        this.#waitTimer ??= clock.at(clock.now() + WATCH_MS, () => this.#reviewWaiting());
        return;
      }
      reads.shift();
      if (reads.length === 0) this.#waiting.delete(owner);
      try {
        const thread = free ?? this.#start(this.#readers);
        thread.users += 1;
        thread.usedAt = clock.now();
        this.#owners.set(thread, owner);
        resolve(thread);
      } catch (error) {
        reject(error);
      }
    }
  }

  /** The waiting reads of the owner with the fewest readers. A tie goes to the owner that has waited longest. */
  #nextInLine(): WaitingRead[] {
    const order = ([a]: WaitingRead[], [b]: WaitingRead[]): number =>
      this.#readersOf(a!.owner) - this.#readersOf(b!.owner) || a!.since - b!.since;
    return [...this.#waiting.values()].sort(order)[0]!;
  }

  #readersOf(owner: string): number {
    return [...this.#owners.values()].filter((each) => each === owner).length;
  }

  #mayRead(owner: string): boolean {
    const affordable = Math.floor(this.#context.memory.totalBytes / READER_BYTES);
    const usual = Math.min(MOST_READERS, Math.max(LEAST_READERS, affordable));
    return this.#owners.size < usual + Math.max(0, SPARE_READERS - this.#readersOf(owner));
  }

  /** More readers than cores help only if all of them have slow statements. */
  #isAnotherReaderUseful(): boolean {
    const { clock, platform } = this.#context;
    const areSlow = this.#readers.every(({ usedAt }) => clock.now() >= usedAt + 4 * WATCH_MS);
    return this.#readers.length < platform.cores || areSlow;
  }

  #reviewWaiting(): void {
    const oldest = this.#context.clock.now() - this.#busyTimeoutMs;
    this.#waitTimer = undefined;
    for (const read of this.#takeWaiting()) {
      if (read.client.isGone) read.reject(clientHasGone());
      else if (read.since > oldest) this.#addWaiting(read);
      else
        read.reject(
          busy(
            `other reads have kept all threads busy for ${this.#busyTimeoutMs} ms: run fewer slow queries at a time`,
          ),
        );
    }
    this.#serveReads();
  }

  #endIdleLater(): void {
    const { clock } = this.#context;
    this.#idleTimer ??= clock.at(clock.now() + IDLE_MS, () => {
      this.#idleTimer = undefined;
      // The first of each kind stays, because starting one takes longer than most statements.
      const others = [...this.#readers.slice(1), ...this.#writers.slice(1)];
      for (const thread of others)
        if (isIdle(thread) && clock.now() >= thread.usedAt + IDLE_MS) void thread.end();
      if (others.some(({ isAlive }) => isAlive)) this.#endIdleLater();
    });
  }
}

function isIdle({ users, tenants }: Thread): boolean {
  return users === 0 && tenants.size === 0;
}

function endIfBloated(thread: Thread): void {
  if (thread.isBloated && isIdle(thread)) void thread.end();
}

function closed(): SqlError {
  return new SqlError("CLOSED", "the database is closed");
}

function loadOf({ users, tenants }: Thread): number {
  return users + tenants.size;
}

function byLoad(a: Thread, b: Thread): number {
  return loadOf(a) - loadOf(b);
}
