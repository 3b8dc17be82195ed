// Keeps a member within the memory limit of its container or systemd unit, beyond which the kernel kills it. Clients
// get a share of the limit. Near it, the member refuses what adds data, because the index of the keys is in memory.

import { formatSize } from "../../base/byte-size.js";
import type { Timers } from "../../base/clock.js";
import { repeat } from "../../base/wait.js";
import type { Logger } from "../../library/for-products/replicas.js";
import { DEFAULT_LIMITS, MESSAGE_OVERHEAD_BYTES } from "../etcd/calls/limits.js";
import type { MemberMemory } from "../etcd/calls/member-memory.js";

/** The rest is for calls in progress, child processes and the page cache. */
const SHORT_FROM = 0.8;
const SHORT_UNTIL = 0.75;
/** A write is copied several times on its way to the log, the other members and the store. */
const SHARE_OF_CALLS = 1 / 16;
/** Between these, the next check comes before memory that grows at this rate could be short. */
const CHECK_MS = 100;
const LATEST_CHECK_MS = 1_000;
const GROWTH_BYTES_PER_MS = 500_000;
/** A forced collection stops the member, so the next one waits for a second, and for 20 times its duration. */
const LEAST_PAUSE_MS = 1_000;
const PAUSE_FACTOR = 20;

export interface MemoryPorts {
  /** In bytes; 0 without one. */
  readonly limit: number;
  used(): number;
  /** The keys are on V8's heap, which has a limit of its own: about half of the container's. */
  heap(): { readonly used: number; readonly limit: number };
  collect(): void;
}

export class MemoryWatch implements MemberMemory {
  readonly limit: number;
  readonly used: () => number;
  isShort = false;
  readonly #ports: MemoryPorts;
  readonly #logger: Pick<Logger, "info" | "warn">;
  readonly #clock: Timers;
  readonly #isMigrating: () => boolean;
  readonly stop: () => void;
  #collectAt = 0;
  /** A burst of requests can also fill the memory. That is logged only if a collection has not ended it. */
  #collections = 0;

  constructor(
    logger: Pick<Logger, "info" | "warn">,
    ports: MemoryPorts,
    clock: Timers,
    isMigrating: () => boolean = () => false,
  ) {
    this.#isMigrating = isMigrating;
    this.#clock = clock;
    this.limit = ports.limit;
    this.used = ports.used;
    this.#ports = ports;
    this.#logger = logger;
    this.stop = this.limit > 0 ? repeat(clock, CHECK_MS, () => this.#check()) : () => {};
  }

  /** The memory for the requests of all clients. Two of the largest always fit. */
  bytesForCalls(maxRequestBytes: number): number {
    if (this.limit === 0) return DEFAULT_LIMITS.maxBytes;
    const least = 2 * (maxRequestBytes + MESSAGE_OVERHEAD_BYTES);
    return Math.min(DEFAULT_LIMITS.maxBytes, Math.max(least, Math.floor(this.limit * SHARE_OF_CALLS)));
  }

  /** Returns the time until the next check. */
  #check(): number {
    const all = { used: this.used(), limit: this.limit };
    const heap = this.#ports.heap();
    const tighter = heap.used / heap.limit > all.used / all.limit ? heap : all;
    const { used, limit } = tighter;
    this.isShort = used >= limit * (this.isShort ? SHORT_UNTIL : SHORT_FROM);
    if (!this.isShort) {
      if (this.#collections > 1) this.#logger.info({}, "this member has enough memory again");
      this.#collections = 0;
      const room = Math.min(all.limit * SHORT_FROM - all.used, heap.limit * SHORT_FROM - heap.used);
      return Math.min(LATEST_CHECK_MS, Math.max(CHECK_MS, room / GROWTH_BYTES_PER_MS));
    }
    const since = this.#clock.now();
    if (since < this.#collectAt) return CHECK_MS;
    this.#collections += 1;
    if (this.#collections === 2) {
      this.#logger.warn(
        {},
        `this member uses ${formatSize(used)} of its ${tighter === heap ? "heap" : "memory"} limit of ${formatSize(limit)}, so it refuses ` +
          `requests that add data; raise the limit${this.#isMigrating() ? "" : ", or delete keys and compact"}`,
      );
    }
    // V8 would not do it by itself, because a member that refuses writes allocates little.
    this.#ports.collect();
    const now = this.#clock.now();
    this.#collectAt = now + Math.max(LEAST_PAUSE_MS, PAUSE_FACTOR * (now - since));
    return CHECK_MS;
  }
}
