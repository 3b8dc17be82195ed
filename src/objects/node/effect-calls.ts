// Notes which calls are refused under the id of a running effect. It goes by the id, because an effect may call through
// `node.objects` as well as through its context.
import { CommandRefused } from "../../library/for-products/errors.js";
import type { Call } from "../machine/operations.js";
import type { Cluster } from "./backend.js";

interface Attempt {
  /** Of the effect. */
  readonly id: string;
  readonly refused: Omit<Call, "argument">[];
}

/** Those that are running on each node. */
const attempts = new WeakMap<Cluster, Set<Attempt>>();

/** Call this when an attempt begins. The result ends it, and returns its refused calls. */
export function watchCallsOf(cluster: Cluster, id: string): () => Attempt["refused"] {
  const attempt: Attempt = { id, refused: [] };
  const running = attempts.get(cluster) ?? new Set();
  attempts.set(cluster, running.add(attempt));
  return () => {
    running.delete(attempt);
    return attempt.refused;
  };
}

/** Settles like `outcome`. */
export function notingRefusal(
  cluster: Cluster,
  { id, command, once }: Call,
  outcome: Promise<unknown>,
): Promise<unknown> {
  const running = once === "" ? undefined : attempts.get(cluster);
  if (running === undefined || running.size === 0) return outcome;
  return outcome.catch((error: unknown) => {
    if (error instanceof CommandRefused)
      for (const attempt of running)
        if (once.includes(attempt.id)) attempt.refused.push({ id, command, once });
    throw error;
  });
}
