// A replica that has skipped an entry which differed from its trial may be the damaged one, and lack an acknowledged
// write. Rule: it answers nothing from its rows until a majority has the same digest, or the rows are replaced.

import { OutcomeUnknown, Unavailable } from "../../../library/for-products/errors.js";
import {
  pause,
  type Replica,
  type StateCheck,
  WitnessMachine,
} from "../../../library/for-products/replicas.js";
import { NO_MAJORITY } from "../../../sql/writers/write-gate.js";
import type { DatabaseMachine } from "../machine/machine.js";

/** The arrival of a digest wakes nobody. */
const LOOK_MS = 10;

export class Doubt {
  readonly #replica: Replica<Uint8Array, boolean, never, never>;
  /** The machine had counted this many differences when the last check began. Any other count needs a new check. */
  #differences = 0;
  /** This tells whether a majority has confirmed the state in doubt. It is null until a check could begin. */
  #check: StateCheck | null = null;
  /** Each new difference sets this to "open", and it stays so until the check gives another verdict. */
  #verdict: ReturnType<StateCheck> = "confirmed";

  constructor(replica: Replica<Uint8Array, boolean, never, never>) {
    this.#replica = replica;
    // By the time of the next call, the members that could confirm the rows may be down.
    replica.waiters.observe(() => this.#update());
  }

  get isOpen(): boolean {
    this.#update();
    return this.#verdict === "open";
  }

  #update(): void {
    const replica = this.#replica;
    if (!replica.hasMachine || replica.machine instanceof WitnessMachine) return;
    const differences = (replica.machine as DatabaseMachine).differences();
    if (differences !== this.#differences) {
      this.#verdict = "open";
      this.#check = replica.checkState();
      if (this.#check !== null) this.#differences = differences;
    }
    if (this.#verdict === "open") this.#verdict = this.#check?.() ?? "open";
  }

  /** Before the rows are used. */
  async untilOver(): Promise<void> {
    await this.#waitWhile(() => this.isOpen);
    this.#replica.checkOpen();
    if (this.isOpen) throw new Unavailable(NO_MAJORITY);
  }

  /** After an own entry, which may have had another result on the other replicas. */
  async untilConfirmed(): Promise<void> {
    await this.#waitWhile(() => this.isOpen);
    if (this.#verdict !== "confirmed")
      throw new OutcomeUnknown("the database of this replica may have been damaged");
  }

  /** Resolves with false if the replicas' states still differ without a majority at the `deadline`. */
  async untilMajority(deadline: number): Promise<boolean> {
    await this.#waitWhile(() => this.#replica.areStatesDivided, deadline);
    return !this.#replica.areStatesDivided;
  }

  async #waitWhile(holds: () => boolean, deadline?: number): Promise<void> {
    const replica = this.#replica;
    const until = deadline ?? replica.clock.now() + replica.options.requestTimeoutMs;
    while (replica.isOpen && holds() && replica.clock.now() < until) await pause(replica, LOOK_MS);
  }
}
