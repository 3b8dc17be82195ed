// A replica goes through three phases, each an object that has all its parts from the constructor on:
//   `Opening`  reads the data directory, and executes what the log shows as chosen
//   `Joining`  connects to the other members, until the cluster is formed
//   `Running`  takes part in the protocol
// This file has what they have in common.

import { type ClusterConfig, clusterIdOf } from "../../../paxos/cluster/genesis.js";
import { type ReplicaId, roundOf } from "../../../paxos/terms/ballot.js";
import { membershipOf } from "../../../paxos/terms/membership.js";
import { type Words, worded } from "../../faults/sentence.js";
import type { Wording } from "../../faults/wording.js";
import type { SpaceStatus } from "../../wal/disk-space.js";
import type { Proposals } from "../calls/proposals.js";
import type { Questions } from "../calls/questions.js";
import type { Reads } from "../calls/reads.js";
import type { MemberStatus } from "../members/member-status.js";
import { quorumsOf } from "../members/quorum-status.js";
import type { EngineEvents } from "../ports.js";
import type { Execution } from "../state/executor.js";
import type { ReplicaStatus } from "../status.js";
import type { DueTimer } from "./due-timer.js";
import type { EngineOptions } from "./options.js";

export interface ReplicaContext<C, R, Q, A> {
  readonly options: EngineOptions<C, R, Q, A>;
  readonly proposals: Proposals<R>;
  readonly reads: Reads<Q, A>;
  readonly questions: Questions;
  readonly timer: DueTimer;
  readonly events: EngineEvents;
  /** Called when commands that wait for the time may be able to go on. */
  onTime(): void;
  /** Called before the first command is executed. */
  onExecution(execution: Execution<R>): void;
}

/** The part of the status that depends on the phase. */
export type PhaseStatus = Omit<ReplicaStatus, "id" | "members" | "round" | "alarms"> & {
  readonly alarms: readonly Words[];
};

/** What a replica knows in every phase. */
interface LastingStatus {
  readonly id: ReplicaId;
  readonly members: readonly MemberStatus[];
  readonly counters: ReplicaStatus["counters"];
  readonly wording?: Wording | undefined;
}

export function wholeStatus(
  status: PhaseStatus,
  { id, members, counters, wording }: LastingStatus,
): ReplicaStatus {
  return {
    id,
    ...status,
    alarms: status.alarms.map((alarm) => worded(alarm, wording)),
    round: roundOf(status.ballot),
    members: members.map(({ id, address, name }) => ({ id, address, ...(name && { name }) })),
    counters: { ...status.counters, ...counters },
  };
}

export interface Phase<C> {
  /** Why the current state must not be read; null if it may be. */
  readonly unsoundReason: string | null;
  /** The error for a command that cannot be accepted now; null if it can. */
  refusal(command: C): Error | null;
  /** Why callers may have to wait, as the end of a sentence. */
  explain(): string;
  status(): PhaseStatus;
  /** Nothing is sent or executed after this. */
  stop(): void;
  /** Call `stop` first. Syncs the log and, unless there was a failure, saves the machine's state. */
  close(failure: Error | null): Promise<void>;
}

/** Until the data directory is read, only the settings and the free space are known. */
export function openingStatus(cluster: ClusterConfig, space: SpaceStatus): PhaseStatus {
  const ids = cluster.members.map(({ id }) => id);
  return {
    role: "starting",
    leader: 0,
    ballot: 0,
    promised: 0,
    chosenUpTo: 0,
    appliedUpTo: 0,
    clusterId: clusterIdOf(cluster),
    quorums: quorumsOf(membershipOf(ids, cluster.quorum)),
    logBytes: 0,
    isServing: false,
    isFenced: false,
    rebuildingUpTo: 0,
    isOutOfSpace: space.isFull,
    toleratedFailures: 0,
    connected: [],
    copyProgress: null,
    alarms: space.alarms,
    counters: {
      turns: 0,
      executedCommands: 0,
      ignoredMessages: 0,
      fences: 0,
      ...space.counters,
    },
  };
}
