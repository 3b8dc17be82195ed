// The score of those who try to break the cluster. They cannot make two replicas decide differently, but they can make
// a command wait. That is only an art while a majority runs and is connected.
import type { ReplicaId } from "../../paxos/terms/ballot.js";
import { lastSlot, linkOf, majorityAt, votersAt, type WorldView } from "./view.js";

/** How long the oldest command has been waiting; 0 if no majority could choose it. */
export function delayIn(view: WorldView): number {
  let oldest = view.now;
  for (const { life, pending } of view.replicas) {
    if (life === "up" && pending.length > 0) oldest = Math.min(oldest, pending[0]!.since);
  }
  return oldest < view.now && hasMajority(view) ? view.now - oldest : 0;
}

/** Whether a majority of the voters run and all reach each other. */
function hasMajority(view: WorldView): boolean {
  const next = lastSlot(view) + 1;
  const running = votersAt(view, next).filter((id) => view.replicas[id - 1]!.life === "up");
  const majority = majorityAt(view, next);
  const grows = (group: readonly ReplicaId[], rest: readonly ReplicaId[]): boolean =>
    group.length >= majority ||
    rest.some((id, i) => {
      const isReached = group.every((member) => linkOf(view, member, id) !== "cut");
      return isReached && grows([...group, id], rest.slice(i + 1));
    });
  return grows([], running);
}
