// Computes the digests by which replicas compare their states (C1), in short steps if the machine supports that. If
// they take long, only every 2nd, 4th, ... is computed, so that slow and fast replicas still have slots in common.

import type { Sessions } from "../../../paxos/cluster/sessions.js";
import type { Slot } from "../../../paxos/terms/ballot.js";
import { StateCorrupt, type StateMachine, StateNotWritable } from "../../machine/machine.js";
import { digestOf, type NotedDigest } from "./meta.js";

/** If executing commands takes less than this many times as long as digests, every other digest is skipped. */
const LEAST_SHARE = 8;
/** If it takes this many times as long, fewer are skipped again. */
const AMPLE_SHARE = 32;
/** At least one of 64 digests is computed. */
const MOST_HALVINGS = 6;

export interface DigestingOptions {
  readonly machine: Pick<StateMachine<never, unknown, never, unknown>, "digest" | "digestInSteps">;
  /** Slots between two digests; 0 for none. */
  readonly interval: number;
  readonly now: () => number;
}

export class Digesting {
  readonly #options: DigestingOptions;
  #halvings = 0;
  #endedAt: number;
  /** Set while any command may make the states differ. */
  isForEverySlot = false;

  constructor(options: DigestingOptions) {
    this.#options = options;
    this.#endedAt = options.now();
  }

  isDue(slot: Slot): boolean {
    const { interval } = this.#options;
    return interval > 0 && (this.isForEverySlot || slot % (interval * 2 ** this.#halvings) === 0);
  }

  /** Nothing may be executed between the steps. Returns null if the state cannot be written, and so has no digest. */
  *compute(slot: Slot, sessions: Sessions, protocolVersion?: number): Generator<unknown, NotedDigest | null> {
    const { machine, now } = this.#options;
    const begunAt = now();
    let state = 0;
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
      if (thrown instanceof StateNotWritable) return null;
    } finally {
      if (!this.isForEverySlot) this.#adapt(begunAt);
    }
    return { slot, digest: digestOf(sessions, state), ...(this.#isInSteps && { isOfSteps: true }) };
  }

  #adapt(begunAt: number): void {
    const endedAt = this.#options.now();
    const taken = endedAt - begunAt;
    const between = begunAt - this.#endedAt;
    if (between < LEAST_SHARE * taken) this.#halvings = Math.min(this.#halvings + 1, MOST_HALVINGS);
    else if (between >= AMPLE_SHARE * taken) this.#halvings = Math.max(this.#halvings - 1, 0);
    this.#endedAt = endedAt;
  }

  get #isInSteps(): boolean {
    return this.#options.machine.digestInSteps !== undefined;
  }

  /** Null for a digest that was computed in another way, such as by version 0.1.0: after an upgrade it would differ. */
  comparable(noted: NotedDigest | null): NotedDigest | null {
    return (noted?.isOfSteps === true) === this.#isInSteps ? noted : null;
  }
}
