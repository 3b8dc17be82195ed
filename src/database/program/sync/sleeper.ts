// Lets the program's thread sleep until the replica's thread has answered. It takes all deliveries meanwhile, so the
// status is up to date afterwards (B2). That runs no code of the program: promises and listeners wait for their turn.
import { OutcomeUnknown, Unavailable } from "../../../library/for-products/errors.js";
import type { RemoteReplica, ReplicaHost } from "../remote-replica.js";
import type { Steps, Wait } from "./waits.js";

const NAP_MS = 250;
/**
 * The replica's thread rings once a second. If it stalls, calls fail after this time, until it rings again. The time is
 * counted in naps, because the whole process may have been paused.
 */
const MAX_SILENCE_MS = 10_000;
const SILENT = `the replica's thread has not answered for ${MAX_SILENCE_MS / 1000} s`;

export type TakeDelivery = NonNullable<ReplicaHost["takeDelivery"]>;

export class Sleeper {
  readonly #replica: RemoteReplica;
  readonly #takeDelivery: TakeDelivery;
  #lastRings = 0;
  #silentMs = 0;

  constructor(replica: RemoteReplica, takeDelivery: TakeDelivery) {
    this.#replica = replica;
    this.#takeDelivery = takeDelivery;
  }

  run<T>(steps: Steps<T>): T {
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done) return step.value;
      this.#sleepThrough(step.value);
    }
  }

  #sleepThrough(wait: Wait): void {
    const replica = this.#replica;
    const { port, shared } = replica;
    port.flush();
    for (;;) {
      // Before the deliveries are taken, so that no answer of a dead thread is missed.
      const { hasDied } = replica;
      const { rings } = shared;
      if (rings !== this.#lastRings) this.#silentMs = 0;
      this.#lastRings = rings;
      while (wait.outcome === null) {
        const delivery = this.#takeDelivery();
        if (delivery === undefined) break;
        port.receive(delivery);
      }
      if (wait.outcome !== null) return;
      if (hasDied) {
        wait.reject(wait.mayCommit ? replica.unansweredError() : replica.closedError());
        return;
      }
      if (this.#silentMs >= MAX_SILENCE_MS) break;
      shared.giveSignOfLife();
      shared.sleepUntilRing(rings, NAP_MS);
      this.#silentMs += NAP_MS;
    }
    if (wait.mayCommit) replica.abandonedCommits += 1;
    wait.reject(wait.mayCommit ? new OutcomeUnknown(SILENT) : new Unavailable(SILENT));
  }
}
