// Hands the leadership to another replica: on request, and before an orderly stop.
import { sleep } from "../../../base/wait.js";
import type { Roster } from "../../../paxos/cluster/roster.js";
import type { Ballot, ReplicaId } from "../../../paxos/terms/ballot.js";
import { Unavailable } from "../calls/errors.js";
import type { LocalReplica } from "../members/member-path.js";

/** Who leads, as a running replica sees it, and how it can change that. `Running` describes each. */
export interface Leadership {
  readonly leader: ReplicaId;
  readonly ballot: Ballot;
  readonly isLeading: boolean;
  readonly canBeReplaced: boolean;
  readonly roster: Roster;
  readonly voters: readonly ReplicaId[];
  mayRefuse(to: ReplicaId): boolean;
  lacksSpace(to: ReplicaId): boolean;
  transfer(to: ReplicaId): void;
  leave(): void;
}

type HandingReplica = LocalReplica & {
  readonly options: { readonly id: ReplicaId; readonly heartbeatMs: number };
  readonly failure: Error | null;
  checkOpen(): void;
};

/** `leadership` is null until the replica takes part. `to` is 0 for the most suitable replica. */
export async function transferLeadership(
  replica: HandingReplica,
  leadership: Leadership | null,
  to: ReplicaId,
): Promise<void> {
  const { id, clock, heartbeatMs, requestTimeoutMs } = replica.options;
  const { voters } = replica;
  // A follower may not have heard of the newest voters yet.
  const mayLag = leadership?.isLeading !== true && Number.isInteger(to) && to > 0;
  if (to !== 0 && !voters.includes(to) && !mayLag) {
    throw new TypeError(
      `the cluster has no replica ${JSON.stringify(to)}: its members are ${voters.join(", ")}`,
    );
  }
  if (leadership === null || !leadership.isLeading) {
    throw new Unavailable(`replica ${id} does not lead; replica ${replica.leader} does (0: nobody)`);
  }
  if (to === id) return;
  if (replica.members().some((member) => member.id === to && member.isWitness)) {
    throw new Unavailable(`replica ${to} is a witness, which never leads: choose another one`);
  }
  if (leadership.lacksSpace(to))
    throw new Unavailable(`the disk of replica ${to} is full, so it would refuse writes: choose another one`);
  const successor = to === 0 ? "the successor" : `replica ${to}`;
  for (let ms = 0; leadership.mayRefuse(to) && replica.isOpen; ms += heartbeatMs) {
    if (ms >= requestTimeoutMs) {
      throw new Unavailable(
        `${successor} cannot take over yet: it does not answer the leader, or has just started and waits for an earlier leader's lease to end; try again later`,
      );
    }
    await sleep(clock, heartbeatMs);
  }
  replica.checkOpen();
  if (!leadership.isLeading) throw new Unavailable(`replica ${id} has lost the leadership meanwhile`);
  if (!(await isTakenOver(replica, leadership, requestTimeoutMs, () => leadership.transfer(to)))) {
    if (leadership.isLeading && leadership.canBeReplaced)
      throw new Unavailable(`${successor} did not take over, and replica ${id} leads as before`);
    throw new Unavailable("no other replica has taken the leadership over: is a majority running?");
  }
  if (to !== 0 && leadership.leader !== to) {
    throw new Unavailable(
      `replica ${to} did not take over in time, and replica ${leadership.leader} leads instead`,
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

/** Whether another replica leads within `ms` of `handOver`. Gives up early if the others cannot elect one. */
async function isTakenOver(
  replica: HandingReplica,
  leadership: Leadership,
  ms: number,
  handOver: () => void,
): Promise<boolean> {
  const { id, clock } = replica.options;
  const isTaken = () => leadership.leader !== 0 && leadership.leader !== id;
  const isOver = () => isTaken() || replica.failure !== null || !leadership.canBeReplaced;
  const end = replica.waiters.until(isOver, { at: clock.now() + ms });
  handOver();
  await end;
  return isTaken();
}
