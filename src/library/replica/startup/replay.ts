// What a replica does with its log at startup: the machine executes what its saved state does not include, and the core
// gets the votes. A slot whose record cannot be read counts as faulty, never as "not accepted" (A4, L5).

import type { RecoveredState } from "../../../paxos/state.js";
import type { Ballot, Slot } from "../../../paxos/terms/ballot.js";
import type { Recovered } from "../../wal/recovered-state.js";
import type { Executor } from "../state/executor.js";
import type { NotedDigest } from "../state/meta.js";

/** Executes everything that the log shows as chosen. `pause` lets other work continue in between. */
export async function replay<C, R, Q, A>(
  executor: Executor<C, R, Q, A>,
  chosenUpTo: Slot,
  pause: () => Promise<void>,
): Promise<void> {
  executor.chosenUpTo = Math.max(executor.appliedUpTo, chosenUpTo);
  while (executor.appliedUpTo < executor.chosenUpTo || executor.isDigesting) {
    if (executor.needsLog && !(await executor.refill())) break;
    executor.run();
    await pause();
  }
  executor.chosenUpTo = executor.appliedUpTo;
}

export interface ReplayCheck {
  /** Up to this slot, the state is known to be the one from before the start. */
  readonly checkedUpTo: Slot;
  /** The digest from before the start that the replay has not matched; null if there is none. */
  readonly unmatched: NotedDigest | null;
}

/**
 * Replays up to the newest of `digests` that the log reaches, and compares the state with it (C2). `pause` must not
 * save the state, because the saved one is the only record of the past.
 */
export async function checkReplay<C, R, Q, A>(
  executor: Executor<C, R, Q, A>,
  digests: readonly NotedDigest[],
  chosenUpTo: Slot,
  pause: () => Promise<void>,
): Promise<ReplayCheck> {
  const unchecked = { checkedUpTo: executor.appliedUpTo, unmatched: null };
  const before = digests.findLast(({ slot }) => slot > executor.appliedUpTo && slot <= chosenUpTo);
  if (before === undefined) return unchecked;
  await replay(executor, before.slot, pause);
  if (executor.appliedUpTo !== before.slot) return unchecked;
  if (await executor.differsFrom(before, pause)) return { ...unchecked, unmatched: before };
  return { checkedUpTo: before.slot, unmatched: null };
}

/**
 * What the core starts from. It needs no votes for slots up to `appliedUpTo`, because they are executed. It uses no
 * ballot up to `above`.
 */
export function recoveredState(recovered: Recovered, appliedUpTo: Slot, above: Ballot = 0): RecoveredState {
  const faulty = recovered.faulty
    .filter(({ to }) => to > appliedUpTo)
    .map(({ from, to, ballot }) => ({ from: Math.max(from, appliedUpTo + 1), to, ballot }));
  if (recovered.chosenUpTo > appliedUpTo) {
    faulty.push({ from: appliedUpTo + 1, to: recovered.chosenUpTo, ballot: 0 });
  }
  return {
    promised: Math.max(recovered.promised, above),
    ...(recovered.leaseMs !== undefined && { leaseMs: recovered.leaseMs }),
    chosenUpTo: appliedUpTo,
    compactedUpTo: Math.min(recovered.compactedUpTo, appliedUpTo),
    accepted: recovered.accepted.filter(({ slot }) => slot > appliedUpTo),
    learned: recovered.learned.filter(({ slot }) => slot > appliedUpTo),
    faulty,
  };
}
