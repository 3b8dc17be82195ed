// The changes of keys from a revision on, for services that wait for them.
import type { CancelSignal } from "../../../base/cancel.js";
import type { Event } from "../../../transport/proto/gen/kv.js";
import { WatchResponse } from "../../../transport/proto/gen/rpc.js";
import type { Bounds } from "../../kv/state/bounds.js";
import type { EventBatch } from "../../kv/watch/event-batch.js";
import type { Watches } from "../../kv/watch/watches.js";
import { notServing } from "../calls/errors.js";

/** Batches that may wait to be taken. */
const MOST_WAITING = 16;

/** Ends early if a compaction has removed some of them. Throws the signal's reason when it is aborted. */
export async function* eventsOf(
  watches: Watches,
  bounds: Bounds,
  start: number,
  signal: CancelSignal,
): AsyncGenerator<Event, void> {
  let waiting: EventBatch[] = [];
  let end: "compacted" | "failed" | null = null;
  let wake = (): void => {};
  const endWith = (how: "compacted" | "failed") => {
    end = how;
    wake();
  };
  const watcher = {
    take: (batch: EventBatch) => {
      if (waiting.length === MOST_WAITING) return false;
      waiting.push(batch);
      wake();
      return true;
    },
    compacted: () => endWith("compacted"),
    failed: () => endWith("failed"),
  };
  const interest = { bounds, hidesPuts: false, hidesDeletes: false, withPrevious: false };
  const watch = watches.open(interest, start, watcher);
  const onAbort = () => wake();
  signal.addEventListener("abort", onAbort);
  try {
    for (;;) {
      if (signal.aborted) throw signal.reason;
      const batches = waiting;
      waiting = [];
      if (batches.length === MOST_WAITING) watches.resume(watch);
      for (const { events } of batches) {
        for (const event of events) yield* WatchResponse.decode(event).events;
      }
      if (waiting.length > 0 || signal.aborted) continue;
      if (end === "failed") throw notServing();
      if (end === "compacted") return;
      await new Promise<void>((resolve) => {
        wake = resolve;
      });
    }
  } finally {
    signal.removeEventListener("abort", onAbort);
    watches.close(watch);
  }
}
