// Hands the leadership to another replica: on request, and before an orderly stop.

import type { CancelSignal } from "../../../base/cancel.js";
import { sleep } from "../../../base/wait.js";
import type { Roster } from "../../../paxos/cluster/roster.js";
import type { Ballot, ReplicaId } from "../../../paxos/terms/ballot.js";
import { REPLICA, replicaOf, say, type Words, worded } from "../../faults/sentence.js";
import type { Wording } from "../../faults/wording.js";
import { Unavailable } from "../calls/errors.js";
import type { LocalReplica } from "../members/member-path.js";

/** The share of the request timeout for which to wait. A caller at another replica must still get the refusal. */
const READY_WAIT = 0.8;

/** Who leads, as a running replica sees it, and how it can change that. `Running` describes each. */
export interface Leadership {
  readonly leader: ReplicaId;
  readonly ballot: Ballot;
  readonly isLeading: boolean;
  readonly canBeReplaced: boolean;
  readonly stopped: CancelSignal;
  readonly roster: Roster;
  readonly voters: readonly ReplicaId[];
  mayRefuse(to: ReplicaId): boolean;
  isUnready(to: ReplicaId): boolean;
  lacksSpace(to: ReplicaId): boolean;
  transfer(to: ReplicaId): void;
  leave(): void;
}

type HandingReplica = LocalReplica & {
  readonly options: {
    readonly id: ReplicaId;
    readonly heartbeatMs: number;
    readonly wording?: Wording | undefined;
  };
  checkOpen(): void;
};

/**
 * `leadership` is null until the replica takes part. `to` is 0 for the most suitable replica. A successor with a
 * backlog would do nothing else for a while, so a transfer waits for it to be ready, unless it is urgent (E11).
 */
export async function transferLeadership(
  replica: HandingReplica,
  leadership: Leadership | null,
  to: ReplicaId,
  urgency: "whenReady" | "urgent",
): Promise<void> {
  const { id, clock, heartbeatMs, requestTimeoutMs, wording } = replica.options;
  const { voters } = replica;
  const refusal = (words: Words) => new Unavailable(worded(words, wording));
  // A follower may not have heard of the newest voters yet.
  const mayLag = leadership?.isLeading !== true && Number.isInteger(to) && to > 0;
  if (to !== 0 && !voters.includes(to) && !mayLag) {
    throw new TypeError(
      worded(
        say`the cluster has no ${REPLICA} ${String(JSON.stringify(to))}: its members are ${voters.join(", ")}`,
        wording,
      ),
    );
  }
  if (leadership === null || !leadership.isLeading) {
    const leader = replica.leader === 0 ? "no leader is known" : say`${replicaOf(replica.leader)} does`;
    throw refusal(say`${replicaOf(id)} does not lead; ${leader}`);
  }
  if (to === id) return;
  if (replica.members().some((member) => member.id === to && member.isWitness)) {
    throw refusal(say`${replicaOf(to)} is a witness, which never leads: choose another one`);
  }
  if (leadership.lacksSpace(to))
    throw refusal(say`the disk of ${replicaOf(to)} is full, so it would refuse writes: choose another one`);
  const successor = to === 0 ? "the successor" : replicaOf(to);
  const isUnready = (): boolean => urgency === "whenReady" && leadership.isUnready(to);
  for (let ms = 0; (leadership.mayRefuse(to) || isUnready()) && replica.isOpen; ms += heartbeatMs) {
    if (ms >= requestTimeoutMs) {
      throw refusal(
        say`${successor} cannot take over yet: it does not answer the leader, or has just started and waits for an earlier leader's lease to end; try again later`,
      );
    }
    if (ms >= READY_WAIT * requestTimeoutMs && !leadership.mayRefuse(to)) {
      throw refusal(
        say`${successor} cannot take over yet: it has many commands left to execute, or the status lists it as ailing; try again later, or choose another one`,
      );
    }
    await sleep(clock, heartbeatMs);
  }
  replica.checkOpen();
  if (!leadership.isLeading) throw refusal(say`${replicaOf(id)} has lost the leadership meanwhile`);
  if (!(await isTakenOver(replica, leadership, requestTimeoutMs, () => leadership.transfer(to)))) {
    if (leadership.stopped.aborted) replica.checkOpen();
    if (leadership.isLeading && leadership.canBeReplaced)
      throw refusal(say`${successor} did not take over, and ${replicaOf(id)} leads as before`);
    throw refusal(say`no other ${REPLICA} has taken the leadership over: is a majority running?`);
  }
  if (to !== 0 && leadership.leader !== to) {
    throw refusal(
      say`${replicaOf(to)} did not take over in time, and ${replicaOf(leadership.leader)} leads instead`,
    );
  }
}

/** Stops leading if others can, and waits up to `ms` until one of them does. */
export async function leave(
  replica: HandingReplica,
  leadership: Leadership | null,
  ms: number,
): Promise<void> {
  if (leadership?.isLeading && leadership.canBeReplaced)
    await isTakenOver(replica, leadership, ms, () => leadership.leave());
  else leadership?.leave();
}

/** Whether another replica leads within `ms` of `handOver`. Gives up if this one stops, or none can be elected. */
async function isTakenOver(
  replica: HandingReplica,
  leadership: Leadership,
  ms: number,
  handOver: () => void,
): Promise<boolean> {
  const { id, clock } = replica.options;
  const isTaken = () => leadership.leader !== 0 && leadership.leader !== id;
  const isOver = () => isTaken() || !leadership.canBeReplaced;
  const end = replica.waiters.until(isOver, { at: clock.now() + ms, signal: leadership.stopped });
  handOver();
  await end;
  return isTaken();
}
