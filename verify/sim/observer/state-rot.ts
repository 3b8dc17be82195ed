// Corrupts states: some replicas execute an extra command at one slot, every time they execute that slot, as if their
// version of the library had a bug. Rule: clients see nothing of it. The extra command is refused, which only changes
// the digest. That difference is stored and sent with the state like any other part of it, and disappears only when
// another state replaces it.

import type { ReplicaId, Slot } from "../../../src/paxos/terms/ballot.js";
import type { KvCommand } from "../../../src/server/kv/state/commands.js";
import type { Ghost } from "./ghost.js";
import { areSame } from "./told-digests.js";

/** The extra command: it compacts at a revision that no store reaches, so it is always refused. */
export const NEVER_ASKED: KvCommand = {
  kind: "compact",
  request: { revision: 2 ** 40, physical: false },
} as const;

interface Strike {
  /** The error happens at the first slot from here on that holds a command. */
  readonly from: Slot;
  /** That slot; 0: no replica has reached it yet. */
  slot: Slot;
  /**
   * How often each affected replica executes the extra command: those with the same number have the same wrong state.
   */
  readonly times: ReadonlyMap<ReplicaId, number>;
}

export class StateRot {
  readonly #ghost: Ghost;
  #strikes: Strike[];

  constructor(ghost: Ghost) {
    this.#ghost = ghost;
    this.#strikes = [];
  }

  strike(times: ReadonlyMap<ReplicaId, number>): void {
    this.#strikes.push({ from: this.#ghost.visibleUpTo + 1, slot: 0, times });
  }

  /** How many extra commands `id` executes before the first command of `slot`. */
  timesOf(id: ReplicaId, slot: Slot): number {
    for (const strike of this.#strikes) {
      if (strike.slot === 0 && slot >= strike.from) {
        strike.slot = slot;
        this.#ghost.rotsFrom = Math.min(this.#ghost.rotsFrom, slot);
      }
      if (strike.slot === slot) return strike.times.get(id) ?? 0;
    }
    return 0;
  }

  /** Cancels the errors that no replica has reached yet. */
  calm(): void {
    this.#strikes = this.#strikes.filter(({ slot }) => slot > 0);
  }

  /**
   * Whether the states of `ids` are the same again: they announced equal digests for a slot after the last error, from
   * `from` on.
   */
  isOver(ids: readonly ReplicaId[], from: Slot = 0): boolean {
    const last = this.#strikes.at(-1);
    return last === undefined || (last.slot > 0 && areSame(this.#ghost, ids, Math.max(last.slot, from)));
  }
}
