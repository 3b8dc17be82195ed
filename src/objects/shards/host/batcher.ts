// Proposes the calls of a shard in batches, each as one command of the log. Each shard has its own log, so without
// this, many shards would spend their time on syncs for a few calls each.
import { isBusy } from "../../../library/replica/calls/errors.js";
import type { BatchOutcome, RoutedCall } from "../../machine/objects.js";
import type { Group } from "../../node/group.js";

/** By `packedBytes`, so 64 small calls. A batch of this size is worth a sync of its own. */
const FULL_BYTES = 64 << 10;

interface Waiting {
  readonly call: RoutedCall;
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

  /** `mayWait` for the batches in flight: saving work matters more than a round trip. */
  propose(call: RoutedCall, bytes: number, mayWait: boolean): Promise<unknown> {
    if (this.#waitingBytes + bytes > FULL_BYTES) void this.#flush();
    this.#waitingBytes += bytes;
    // The other calls of this turn join the same batch.
    if (this.#waiting.length === 0 && (!mayWait || this.#inFlight === 0))
      void Promise.resolve().then(() => this.#flush());
    return new Promise((resolve, reject) => this.#waiting.push({ call, resolve, reject }));
  }

  async #flush(): Promise<void> {
    const batch = this.#waiting.splice(0);
    if (batch.length === 0) return;
    this.#waitingBytes = 0;
    this.#inFlight += 1;
    await (batch.length === 1 ? this.#proposeAlone(batch[0]!) : this.#proposeTogether(batch));
    if (--this.#inFlight === 0) void this.#flush();
  }

  async #proposeTogether(batch: readonly Waiting[]): Promise<void> {
    try {
      const command = { batch: batch.map(({ call }) => call) };
      const { outcomes, skipped } = (await this.#group.replica.propose(command)) as BatchOutcome;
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
  #proposeAlone({ call, resolve, reject }: Waiting): Promise<void> {
    const [, [id]] = call;
    return this.#group.propose(id, { routed: call }).then(resolve, reject);
  }
}
