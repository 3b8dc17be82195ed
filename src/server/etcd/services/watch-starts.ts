// Where a watch without a start revision begins. It catches up first, so that it gets nothing that was confirmed before
// its call. But writes go on meanwhile, and it must not miss those that have come to this member after it.
import type { CancelSignal } from "../../../base/cancel.js";
import { inTime } from "../../../base/wait.js";
import { Unavailable } from "../../../library/for-products/errors.js";
import { pause, waitUntil } from "../../../library/for-products/replicas.js";
import { needsOf } from "../../kv/requests/authorize.js";
import { type Bounds, overlap } from "../../kv/state/bounds.js";
import type { KvCommand } from "../../kv/state/commands.js";
import type { Watches } from "../../kv/watch/watches.js";
import type { FirstCatchUp } from "../auth/first-catch-up.js";
import type { KvReplica } from "../calls/kv-replica.js";

export interface WatchStartsOptions {
  readonly replica: KvReplica;
  readonly watches: Pick<Watches, "revision">;
  readonly catchUp: FirstCatchUp;
  readonly electionMs: number;
}

interface Starting {
  readonly bounds: Bounds;
  /** It must get all changes after this revision. */
  latest: number;
}

export class WatchStarts {
  readonly #options: WatchStartsOptions;
  readonly #starting = new Set<Starting>();

  constructor(options: WatchStartsOptions) {
    this.#options = options;
  }

  /** To be called when the request arrives. Resolves with the revision after which the watch begins. */
  async find(bounds: Bounds, signal: CancelSignal): Promise<number> {
    const arrival = this.#options.watches.revision;
    const starting = { bounds, latest: Number.POSITIVE_INFINITY };
    this.#starting.add(starting);
    try {
      const caughtUp = await this.catchUp(signal);
      await this.#untilWritesAreKnown(signal);
      return Math.max(arrival, Math.min(caughtUp, starting.latest));
    } finally {
      this.#starting.delete(starting);
    }
  }

  /** A read can see the first commands of a slow slot, but `written` hears of them only when that slot has ended. */
  async #untilWritesAreKnown(signal: CancelSignal): Promise<void> {
    const { replica } = this.#options;
    const slot = replica.begunUpTo;
    if (replica.appliedUpTo >= slot) return;
    await waitUntil(replica, () => replica.appliedUpTo >= slot, { signal });
    // The results pass through several promises on their way here.
    await pause(replica, 0, signal);
  }

  /** A write that this member has proposed has ended at this revision; 0: its outcome is unknown. */
  written(command: KvCommand, revision: number): void {
    if (this.#starting.size === 0) return;
    const write = command.kind === "sessionWrite" ? command.command : command;
    const ranges = needsOf(write).flatMap((need) =>
      need.kind === "keys" && need.right === "write" ? need.bounds : [],
    );
    for (const starting of this.#starting) {
      if (write.kind === "leaseRevoke" || ranges.some((range) => overlap(range, starting.bounds)))
        starting.latest = Math.min(starting.latest, revision - 1);
    }
  }

  /** Resolves with the revision, or with 0 if there is no majority. A member's first catch-up is never skipped. */
  async catchUp(signal: CancelSignal): Promise<number> {
    const { replica, catchUp, electionMs } = this.#options;
    for (;;) {
      const read = catchUp.run(signal).catch((error: unknown) => {
        if (error instanceof Unavailable && !signal.aborted && replica.status().isServing) return 0;
        throw error;
      });
      let revision: number | null;
      do revision = await inTime(replica.clock, electionMs, read);
      while (revision === null && (replica.leader !== 0 || catchUp.holdsWatches));
      if (!catchUp.holdsWatches) return revision ?? 0;
    }
  }
}
