// Who may use the replica's one connection now. Anybody else ends the trial of an open transaction, which then has to
// run its statements again. Rule: after such a rerun the others wait twice as long as it took, so beside steady reads
// a transaction's time grows with its length, and not with the square of that.

import { isBusy } from "../../../library/for-products/errors.js";
import { type Replica, WitnessMachine, waitUntil } from "../../../library/for-products/replicas.js";
import type { DatabaseState } from "../machine/database-state.js";
import type { Step } from "../machine/entry.js";
import type { DatabaseMachine } from "../machine/machine.js";
import { Doubt } from "./doubt.js";

export type DatabaseReplica = Replica<Uint8Array, boolean, never, never>;

const PROTECTION_PER_COST = 2;
/** A rerun that is quicker costs less than a timer. */
const LEAST_COST_MS = 0.5;
/** A statement counts as taking at least this long, because some clocks are too coarse to measure it. */
const STEP_MS = 0.005;
const LONGEST_TURN_MS = 2;

export class Access {
  readonly replica: DatabaseReplica;
  readonly doubt: Doubt;
  /**
   * Until this time, others wait rather than end the present trial. A costly rerun sets it. It returns to 0 after a
   * cheap one, and when the trial's owner leaves.
   */
  #protectedUntil = 0;
  /** This is when `yieldIfDue` last let the event loop run. */
  #yieldedAt = 0;
  /** All who wait for the protection to end share this promise, so that they get the connection in one go. */
  #waiting: Promise<void> | null = null;

  constructor(replica: DatabaseReplica) {
    this.replica = replica;
    this.doubt = new Doubt(replica);
  }

  /** Resolves when this replica has every transaction that was committed before the call. */
  catchUp(): Promise<void> {
    const refusal = this.refusalOfWitness;
    return refusal === null ? this.replica.catchUp() : Promise.reject(refusal);
  }

  /** Null unless this replica is known to be a witness. */
  get refusalOfWitness(): Error | null {
    const { replica } = this;
    return replica.hasMachine && replica.machine instanceof WitnessMachine ? replica.machine.refusal : null;
  }

  get #state(): DatabaseState {
    const { machine } = this.replica;
    if (machine instanceof WitnessMachine) throw machine.refusal;
    return (machine as DatabaseMachine).durable.state;
  }

  /** How many transactions this replica has applied. */
  get commits(): number {
    return this.replica.withState(() => this.#state.commits);
  }

  get position(): number {
    return this.commits;
  }

  /** Calls `work` once the connection is free for `owner`. It must end the trial of another owner. */
  async use<T>(owner: object | null, work: (state: DatabaseState) => T): Promise<T> {
    const { replica } = this;
    if (replica.clock.now() < this.#protectedUntil) {
      const present = replica.withState(() => this.#state.trialOwner);
      if (present !== null && present !== owner) await this.#protectionEnded();
    }
    while (this.doubt.isOpen) await this.doubt.untilOver();
    return replica.withState(() => work(this.#state));
  }

  #protectionEnded(): Promise<void> {
    const isOver = (): boolean => this.#protectedUntil === 0;
    this.#waiting ??= waitUntil(this.replica, isOver, { at: this.#protectedUntil }).then(() => {
      this.#waiting = null;
    });
    return this.#waiting;
  }

  /** Calls `rerun`, which returns how many statements it has run. Returns the milliseconds that this has taken. */
  rerunning(rerun: () => number): number {
    const { clock } = this.replica;
    const begunAt = clock.now();
    const steps = rerun();
    const costMs = Math.max(clock.now() - begunAt, steps * STEP_MS);
    this.#protectedUntil = costMs < LEAST_COST_MS ? 0 : clock.now() + PROTECTION_PER_COST * costMs;
    return costMs;
  }

  /** Frees the connection, if `owner` still has it. */
  leave(owner: object): void {
    const { replica } = this;
    try {
      replica.withState(() => {
        if (this.#state.trialOwner !== owner) return;
        this.#state.endTrial();
        this.#protectedUntil = 0;
      });
    } catch (error) {
      // The replica has stopped, or waits for another state. It reports that itself, and this may run in a timer.
      if (!isBusy(error)) throw error;
    }
    if (this.#waiting !== null) replica.waiters.wake();
  }

  /** A client in this process may never wait for anything else, and the replica has heartbeats to send. */
  async yieldIfDue(): Promise<void> {
    const { clock } = this.replica;
    if (clock.now() < this.#yieldedAt + LONGEST_TURN_MS) return;
    await new Promise<void>((resolve) => clock.soon(resolve));
    this.#yieldedAt = clock.now();
  }

  /** Gives a statement its time. */
  stepOf({ kind, sql, values }: Pick<Step, "kind" | "sql" | "values">): Step {
    return { kind, sql, values, now: Math.floor(this.replica.wallNow()), seed: null, fails: false };
  }
}
