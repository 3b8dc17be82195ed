// Asks peers for a replica's id, round after round: to join, to discover, and to return after a lost disk.

import type { CancelSignal, PlatformSignal } from "../../../base/cancel.js";
import type { Timers } from "../../../base/clock.js";
import { sleep } from "../../../base/wait.js";
import { advice, REPLICA, say } from "../../faults/sentence.js";
import type { Assignment, Inquiry, Reply } from "../../wire/newcomer.js";
import type { Directory, Replies, StartSettings } from "./decide.js";
import { type Ask, paced } from "./paced-asking.js";

/** A member that was just added may not be known to all others yet. */
const JOIN_TIMEOUT_MS = 5000;
/** For when no member has answered, but one has accepted the connection. */
const SLOW_JOIN_TIMEOUT_MS = 30_000;
const AGAIN_MS = 200;
/** After `LONG_MS`, it probably waits for an operator. */
const SLOWLY_MS = 1000;
const LONG_MS = 30_000;

/** How a replica starts whose options do not have its final id. */
export interface StartMode {
  settings(directory: Directory): Promise<StartSettings>;
  /** Called before the first round of each attempt to start. Resolves with the function to call after the last. */
  listen?(directory: Directory): Promise<() => Promise<void>>;
  round(directory: Directory, waitedMs: number, signal: PlatformSignal): Promise<Replies>;
}

/** Repeats `round` until it has a result. Null if the signal comes first. */
export async function keepAsking<T>(
  clock: Timers,
  signal: CancelSignal,
  round: (waitedMs: number) => Promise<T | null>,
  pauseMs = AGAIN_MS,
): Promise<T | null> {
  const begun = clock.now();
  while (!signal.aborted) {
    const result = await round(clock.now() - begun);
    if (result !== null) return result;
    await sleep(clock, clock.now() - begun < LONG_MS ? pauseMs : SLOWLY_MS, signal);
  }
  return null;
}

/** Asks the `members` of a cluster which id they have reserved for the sender of `inquiry`. */
export function askingAt(
  members: readonly string[],
  inquiry: Inquiry,
  clock: Timers,
  askOnce: Ask,
): StartMode["round"] {
  const ask = paced(clock, askOnce);
  return async ({ identity }, waitedMs, signal) => {
    const begun = clock.now() - waitedMs;
    const own = { ...inquiry, diskId: identity?.diskId };
    const replies = await Promise.all(members.map((member) => ask(member, own, signal)));
    const isOneSlow = replies.every((reply) => "silence" in reply) && replies.some(({ isSlow }) => isSlow);
    return summaryOf(
      members,
      replies,
      clock.now() > begun + (isOneSlow ? SLOW_JOIN_TIMEOUT_MS : JOIN_TIMEOUT_MS),
    );
  };
}

/** A member that is behind may still know of an earlier one with the same address. */
export function newestAssignment(replies: readonly Reply[]): Assignment | undefined {
  const assignments = replies.flatMap((reply) => ("place" in reply ? [reply.place] : []));
  return assignments.sort((a, b) => b.replica - a.replica)[0];
}

export function summaryOf(asked: readonly string[], replies: readonly Reply[], isLast: boolean): Replies {
  const assignment = newestAssignment(replies);
  if (assignment !== undefined) return { kind: "assigned", assignment };
  const refusals = replies.filter((reply) => "refusal" in reply);
  const failure = refusals.some(({ isFinal }) => isFinal) ? "refused" : "unanswered";
  const kind = isLast ? failure : "wait";
  // What a member says is more useful than that others cannot be reached.
  if (refusals.length > 0)
    return { kind, reason: [...new Set(refusals.map((one) => one.refusal))].join("; ") };
  const silent = replies.map((reply, i) => `${asked[i]} (${"silence" in reply ? reply.silence : ""})`);
  const reason = say`no ${REPLICA} has answered at ${silent.join(", ")}: start one, or correct the addresses; to create a cluster, ${advice("createCluster")}`;
  return { kind, reason };
}
