// How the features here wait for something about their replica.
import type { CancelSignal } from "../../base/cancel.js";
import type { Clock } from "../replica/ports.js";

/** The longest possible delay of a timer in Node.js. */
const MOST_MS = 2 ** 31 - 1;

/** The part of a `Replica` that is needed to wait for it. */
export interface Observed {
  readonly clock: Clock;
  readonly isOpen: boolean;
  observe(listener: () => void): () => void;
}

export interface WaitOptions {
  /** A time at which `condition` may become true by itself. */
  readonly at?: number | undefined;
  readonly signal?: CancelSignal | undefined;
}

/** Resolves when `condition` holds, the replica is closed or has stopped, or `signal` is aborted. */
export function waitUntil(
  replica: Observed,
  condition: () => boolean,
  { at = Number.POSITIVE_INFINITY, signal }: WaitOptions = {},
): Promise<void> {
  const isOver = () => !replica.isOpen || signal?.aborted === true || condition();
  if (isOver()) return Promise.resolve();
  const { clock } = replica;
  return new Promise((resolve) => {
    let timer: unknown = null;
    const check = () => {
      if (!isOver()) return;
      stopObserving();
      signal?.removeEventListener("abort", check);
      if (timer !== null) clock.cancel(timer);
      resolve();
    };
    const setTimer = () => {
      const now = clock.now();
      timer =
        at <= now || at === Number.POSITIVE_INFINITY ? null : clock.at(Math.min(at, now + MOST_MS), onTime);
    };
    const onTime = () => {
      setTimer();
      check();
    };
    const stopObserving = replica.observe(check);
    signal?.addEventListener("abort", check);
    setTimer();
  });
}
