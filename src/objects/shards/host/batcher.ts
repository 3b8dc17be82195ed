// Proposes the calls of a shard in batches, each as one command of the log. Each shard has its own log, so without
// this, many shards would spend their time on syncs for a few calls each.
import { isBusy } from "../../../library/replica/calls/errors.js";
import type { BatchOutcome } from "../../machine/objects.js";
import type { Operation, RoutedCall } from "../../machine/operations.js";
import type { Group } from "../../node/group.js";

/** By `packedBytes`, so 64 small calls. A batch of this size is worth a sync of its own. */
const FULL_BYTES = 64 << 10;

interface Waiting {
  readonly routed: RoutedCall;
  resolve(outcome: unknown): void;
  reject(error: unknown): void;
}

export class Batcher {
  readonly #group: Group;
  readonly #waiting: Waiting[] = [];
  #waitingBytes = 0;
  #inFlight = 0;

  constructor(group: Group) {
    this.#group = group;
  }

  /**
   * With `mayWait`, the call waits until the batches in flight are done, so that more calls share the next one. That
   * costs it a round trip, which pays only on a busy host.
   */
  propose(routed: RoutedCall, bytes: number, mayWait: boolean): Promise<unknown> {
    if (this.#waitingBytes + bytes > FULL_BYTES) void this.#flush();
    this.#waitingBytes += bytes;
    // The other calls of this turn join the same batch.
    if (this.#waiting.length === 0 && (!mayWait || this.#inFlight === 0))
      void Promise.resolve().then(() => this.#flush());
    return new Promise((resolve, reject) => this.#waiting.push({ routed, resolve, reject }));
  }

  async #flush(): Promise<void> {
    const batch = this.#waiting.splice(0);
    const [first] = batch;
    if (first === undefined) return;
    this.#waitingBytes = 0;
    this.#inFlight += 1;
    await (batch.length === 1 ? this.#proposeAlone(first) : this.#proposeTogether(batch));
    this.#inFlight -= 1;
    if (this.#inFlight === 0) void this.#flush();
  }

  async #proposeTogether(batch: readonly Waiting[]): Promise<void> {
    try {
      const operation: Operation = { kind: "batch", calls: batch.map(({ routed }) => routed) };
      const { outcomes, skipped } = (await this.#group.propose(operation)) as BatchOutcome;
      for (const [i, waiting] of batch.entries()) {
        if (skipped.includes(i)) void this.#proposeAlone(waiting);
        else waiting.resolve(outcomes[i]);
      }
    } catch (error) {
      for (const waiting of batch) {
        if (isBusy(error)) waiting.reject(error);
        // It may concern only some calls, such as those that would grow the state on a full disk.
        else void this.#proposeAlone(waiting);
      }
    }
  }

  /** This way migrates the object if necessary, and gives the call its own error. */
  #proposeAlone({ routed, resolve, reject }: Waiting): Promise<void> {
    return this.#group.proposeMigrating(routed.call.id, { kind: "routed", routed }).then(resolve, reject);
  }
}
