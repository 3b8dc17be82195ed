// Whether the rights in a member's state can be relied on. A member that joins, replays its log or repairs its store
// goes through old states, in which authentication may have been off. So it first has to catch up with a majority.
import type { CancelSignal } from "../../../base/cancel.js";
import { sleep } from "../../../base/wait.js";
import type { Access } from "../../kv/requests/authorize.js";
import { CallSignal } from "../calls/call-signal.js";
import { type KvReplica, limitsOf } from "../calls/kv-replica.js";

const RETRY_MS = 100;

export class FirstCatchUp {
  readonly #replica: KvReplica;
  readonly #access: Access;
  readonly #stopped = new CallSignal();
  #isDone = false;

  constructor(replica: KvReplica, access: Access) {
    this.#replica = replica;
    this.#access = access;
    void this.#keepTrying();
    // The copy that replaces a wrong state may be an older one.
    replica.on("fault", () => {
      if (!this.#isDone || replica.isReadable || !access.accounts.areUsed) return;
      this.#isDone = false;
      void this.#keepTrying();
    });
  }

  /** Whether calls must wait for it. A voter that cannot catch up need not, if it has never stored a user. */
  get isNeeded(): boolean {
    if (this.#isDone) return false;
    const replica = this.#replica;
    if (this.#access.accounts.areUsed || replica.isLearner || limitsOf(replica).isMigrating) return true;
    const { leader, isOutOfSpace, appliedUpTo, chosenUpTo, rebuildingUpTo } = replica.status();
    return appliedUpTo < Math.max(chosenUpTo, rebuildingUpTo) || (leader !== 0 && !isOutOfSpace);
  }

  /**
   * A watch also shows the states to come. A member that takes no part yet may be about to join, and a first member
   * may start long after the others.
   */
  get holdsWatches(): boolean {
    if (this.#isDone) return false;
    return this.isNeeded || this.#replica.roster === null || this.#replica.status().appliedUpTo === 0;
  }

  /** Catches up, for the first time or again. Resolves with the revision, and rejects like a linearizable read. */
  async run(signal: CancelSignal): Promise<number> {
    const { revision } = await this.#replica.read({ kind: "revision" }, { signal });
    // Its state may have been found wrong since the answer.
    this.#isDone ||= this.#replica.isReadable;
    return revision;
  }

  stop(): void {
    this.#stopped.abort();
  }

  /** It does not wait for the first call, because the majority may be gone by then. */
  async #keepTrying(): Promise<void> {
    const replica = this.#replica;
    const signal = this.#stopped;
    while (!this.#isDone && !signal.aborted) {
      await replica.waiters.until(() => replica.leader !== 0, { signal });
      // Calls make attempts of their own, and are told why those fail.
      await this.run(signal).catch(() => sleep(replica.clock, RETRY_MS, signal));
    }
  }
}
