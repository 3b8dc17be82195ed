// `watch`: the answers to one query, again and again as the state here changes. The query runs only while the reader
// waits for an answer, so a slow reader skips states, but never the last one.
import { type CancelSignal, checkSignal, interruptible } from "../../base/cancel.js";
import { checkKnown } from "../../base/known-options.js";
import { copyOf } from "../machine/copy.js";
import { differingPaths } from "../machine/differing-paths.js";
import type { Replica } from "../replica/replica.js";
import { isGuessed } from "./cluster-start.js";
import { waitUntil } from "./waiting.js";

export interface WatchOptions {
  /** Also answers after this many milliseconds without a change, for answers that depend on the time. */
  readonly everyMs?: number | undefined;
  /** Leaves out answers that are equal to the one before, compared by content. */
  readonly distinct?: boolean | undefined;
  /** Ends the watch: the reader gets the signal's reason as an error. */
  readonly signal?: CancelSignal | undefined;
}

/** A replica, or a part of its state with its own `revision` and `waiters`. */
export type Watched<Q, A> = Pick<
  Replica<unknown, unknown, Q, A>,
  "clock" | "control" | "failure" | "isOpen" | "isReadable" | "read" | "revision" | "waiters"
>;

/** As `EmbeddedReplica` says. */
export function watch<Q, A>(
  replica: Watched<Q, A>,
  query: Q,
  options: WatchOptions = {},
): AsyncGenerator<A, void, void> {
  checkWatchOptions(options);
  // The caller may change it.
  const asked = copyOf(query);
  return interruptible(options.signal, (signal) => answers(replica, asked, { ...options, signal }));
}

export function checkWatchOptions(options: WatchOptions): void {
  checkKnown("watch", options, ["everyMs", "distinct", "signal"]);
  const { everyMs, distinct, signal } = options;
  checkSignal(signal);
  if (everyMs !== undefined && !(typeof everyMs === "number" && everyMs >= 1)) {
    throw new TypeError(`everyMs is ${String(everyMs)}, but must be a number of milliseconds, at least 1`);
  }
  if (distinct !== undefined && typeof distinct !== "boolean")
    throw new TypeError("distinct must be true or false");
}

/** Without the checks of `watch`, and without its own way to end. */
export async function* answers<Q, A>(
  replica: Watched<Q, A>,
  query: Q,
  { everyMs = Number.POSITIVE_INFINITY, distinct = false, signal }: WatchOptions,
): AsyncGenerator<A, void, void> {
  const { clock } = replica;
  let seen = -1;
  let last: { readonly answer: A } | null = null;
  let nextAt = Number.POSITIVE_INFINITY;
  const isDue = () =>
    replica.isReadable && !isGuessed(replica) && (replica.revision !== seen || clock.now() >= nextAt);
  for (;;) {
    // After `nextAt`, it only waits for the replica to serve.
    await waitUntil(replica, isDue, { at: clock.now() < nextAt ? nextAt : undefined, signal });
    if (signal?.aborted) throw signal.reason;
    if (!replica.isOpen) break;
    // It may not serve at `nextAt`, or have stopped serving in the same turn.
    if (!isDue()) continue;
    // Before the query, because the state may change while it runs.
    seen = replica.revision;
    nextAt = clock.now() + everyMs;
    let answer: A;
    try {
      answer = await replica.read(query, { local: true, signal });
    } catch (error) {
      // A query that was cut short by the end of the replica says less than the reason for that end.
      if (replica.isOpen) throw error;
      break;
    }
    if (last !== null && differingPaths(last.answer, answer, 1).length === 0) continue;
    // The reader may change its answer.
    if (distinct) last = { answer: copyOf(answer) };
    yield answer;
  }
  if (replica.failure !== null) throw replica.failure;
}
