// `watch`: calls a function again whenever a commit may have changed what it reads.
// Rule: a needless run is allowed, and a missing one is not. So the version is noted before the function begins.

import { type CancelSignal, interruptible } from "../../base/cancel.js";
import { pause } from "../../library/for-products/threads.js";
import { SqlError } from "../../sql/queries/sql-error.js";
import type { Interest } from "../border/calls.js";
import { firstInterest } from "../border/change-events.js";
import type { RemoteReplica } from "./remote-replica.js";

const RETRY_MS = 100;

/** `tables` is null for all. */
export function watch<T>(
  replica: RemoteReplica,
  query: () => T | PromiseLike<T>,
  tables: readonly string[] | null,
  signal: CancelSignal | undefined,
): AsyncGenerator<T, void, void> {
  const interest = firstInterest(tables);
  return interruptible(signal, async function* (ended) {
    const release = replica.keepAlive.hold();
    try {
      yield* results(replica, query, interest, ended);
    } finally {
      release();
    }
  });
}

async function* results<T>(
  replica: RemoteReplica,
  query: () => T | PromiseLike<T>,
  first: Interest,
  signal: CancelSignal,
): AsyncGenerator<T, void, void> {
  const { port, remote, shared } = replica;
  for (let interest = first; ;) {
    let busyCalls = Number.POSITIVE_INFINITY;
    let result: T;
    try {
      const next = await remote.abortable(signal, (id) => port.ask("nextChange", id, interest));
      if (next === null || signal.aborted || !replica.isOpen) break;
      interest = { ...next, seen: interest.seen };
      busyCalls = shared.read().busyCalls;
      result = await query();
      interest = next;
    } catch (error) {
      if (!replica.isOpen) break;
      // Each ORM has errors of its own, so only the replica can tell that it was cut off meanwhile.
      const wasBusy =
        shared.read().busyCalls > busyCalls || (error instanceof SqlError && error.code === "SQLITE_BUSY");
      if (!wasBusy) throw error;
      await pause(replica, RETRY_MS, signal);
      continue;
    }
    yield result;
  }
  if (signal.aborted) throw signal.reason;
  if (!replica.isClosing || remote.failure !== null) throw await remote.crashed;
}
