// Decides when to compute the digests by which replicas compare their states (C1), and computes them, in short steps if
// the machine supports that. Digests can only be compared at the same slot, so replicas choose slots that others are
// likely to choose too:
//   - a multiple of the cluster's interval. If digests take long, only every 2nd, 4th, ... of those;
//   - in between, a few times a second, a multiple of a power of two that grows with the load;
//   - the last slot before a pause.

import { SINCE } from "../../../base/protocol-versions.js";
import type { Sessions } from "../../../paxos/cluster/sessions.js";
import type { Slot } from "../../../paxos/terms/ballot.js";
import { StateCorrupt, type StateMachine, StateNotWritable } from "../../machine/machine.js";
import { digestOf, type NotedDigest } from "./meta.js";

/** If executing commands takes less than this many times as long as digests, every other interval is skipped. */
const LEAST_SHARE = 8;
/** If it takes this many times as long, fewer are skipped again. */
const AMPLE_SHARE = 32;
/** At least one of 64 intervals has a digest. */
const MOST_HALVINGS = 6;
/** Digests travel with heartbeats, so more frequent ones would not be compared. */
const PERIOD_MS = 100;
/** The time between two digests is at least this many times as long as the last one took. */
const PERIOD_PER_COST = 100;
/** A pause is this long, and this many times as long as the last digest took. */
const PAUSE_MS = 50;
const PAUSE_PER_COST = 10;

export interface DigestingOptions {
  readonly machine: Pick<
    StateMachine<never, unknown, never, unknown>,
    "digest" | "digestInSteps" | "control"
  >;
  /** In slots; 0 for no digests at all. */
  readonly interval: number;
  readonly now: () => number;
  /** The protocol version in force. Default: the newest. */
  readonly version?: () => number;
}

export class Digesting {
  readonly #options: DigestingOptions;
  #halvings = 0;
  /** When the digest at the last multiple of the interval ended. */
  #intervalEndedAt: number;
  /** The last digest of any kind. */
  #lastSlot: Slot = 0;
  #lastEndedAt: number;
  #lastCostMs = 0;
  #executedAt: number;

  constructor(options: DigestingOptions) {
    const now = options.now();
    this.#options = options;
    this.#intervalEndedAt = now;
    this.#lastEndedAt = now;
    this.#executedAt = now;
  }

  /** The state has been opened or replaced, and came with the digest of `slot`; 0: with none. */
  resumeFrom(slot: Slot): void {
    this.#lastSlot = slot;
  }

  /** Call this once for each slot, when it has been executed. */
  isDue(slot: Slot): boolean {
    this.#executedAt = this.#options.now();
    if (this.#isOfInterval(slot)) return true;
    const periodMs = Math.max(PERIOD_MS, PERIOD_PER_COST * this.#lastCostMs);
    const elapsedMs = this.#executedAt - this.#lastEndedAt;
    if (elapsedMs < periodMs || !this.#isComparable) return false;
    const slotsPerPeriod = ((slot - this.#lastSlot) * periodMs) / elapsedMs;
    return slot % 2 ** Math.max(0, Math.ceil(Math.log2(slotsPerPeriod))) === 0;
  }

  /** Whether `slot`, the last one, has no digest yet, and none has followed it for a while. */
  isDueAtRest(slot: Slot): boolean {
    if (slot <= this.#lastSlot || !this.#isComparable) return false;
    const pauseMs = Math.max(PAUSE_MS, PAUSE_PER_COST * this.#lastCostMs);
    return this.#options.now() - this.#executedAt >= pauseMs;
  }

  #isOfInterval(slot: Slot): boolean {
    const { interval } = this.#options;
    return interval > 0 && slot % (interval * 2 ** this.#halvings) === 0;
  }

  /**
   * Until the cluster has recorded its first state, each replica has that of its own program. And while a member may
   * run 0.2.0, a digest can take far longer than the state is large.
   */
  get #isComparable(): boolean {
    const { interval, machine, version } = this.#options;
    const isUpgraded = version === undefined || version() >= SINCE.hashState;
    return interval > 0 && isUpgraded && machine.control?.first?.isKnown() !== false;
  }

  /** Nothing may be executed between the steps. Returns null if the state cannot be written, and so has no digest. */
  *compute(slot: Slot, sessions: Sessions, protocolVersion?: number): Generator<unknown, NotedDigest | null> {
    const { machine, now } = this.#options;
    const begunAt = now();
    let state: number | null = 0;
    try {
      const steps = machine.digestInSteps?.(protocolVersion);
      state =
        steps === undefined
          ? (machine.digest?.(protocolVersion) ?? 0)
          : yield* { [Symbol.iterator]: () => steps };
    } catch (thrown) {
      if (thrown instanceof StateCorrupt) throw thrown;
      // Not the same on all replicas: one that restored a snapshot of an earlier version may have a value that can be
      // written here. All other errors are, so they count as the digest 0.
      if (thrown instanceof StateNotWritable) state = null;
    }
    this.#ended(slot, begunAt);
    if (state === null) return null;
    return { slot, digest: digestOf(sessions, state), ...(this.#isInSteps && { isOfSteps: true }) };
  }

  #ended(slot: Slot, begunAt: number): void {
    const endedAt = this.#options.now();
    const costMs = endedAt - begunAt;
    this.#lastSlot = slot;
    this.#lastEndedAt = endedAt;
    this.#lastCostMs = costMs;
    if (!this.#isOfInterval(slot)) return;
    const betweenMs = begunAt - this.#intervalEndedAt;
    if (betweenMs < LEAST_SHARE * costMs) this.#halvings = Math.min(this.#halvings + 1, MOST_HALVINGS);
    else if (betweenMs >= AMPLE_SHARE * costMs) this.#halvings = Math.max(this.#halvings - 1, 0);
    this.#intervalEndedAt = endedAt;
  }

  get #isInSteps(): boolean {
    return this.#options.machine.digestInSteps !== undefined;
  }

  /** Null for a digest that was computed in another way, such as by version 0.1.0: after an upgrade it would differ. */
  comparable(noted: NotedDigest | null): NotedDigest | null {
    return (noted?.isOfSteps === true) === this.#isInSteps ? noted : null;
  }
}
