// The part of `EmbeddedReplica` that the etcd API uses, so that tests can replace it.
import type { CancelSignal } from "../../../base/cancel.js";
import type { LeaderLease } from "../../../library/replica/members/leader-settings.js";
import type { MemberStatus } from "../../../library/replica/members/member-status.js";
import type { NewAddress, NewMember } from "../../../library/replica/members/requests.js";
import type { ReplicaMeasurements, ReplicaStatus, StateSnapshot } from "../../../library/replica/status.js";
import type { ClusterLimits } from "../../kv/state/cluster-limits.js";
import type { KvAnswer, KvCommand, KvQuery, KvResult } from "../../kv/state/commands.js";

export interface KvReplicaStatus {
  readonly id: number;
  readonly role: "leader" | "follower" | "starting";
  /** Id of the leader; 0 if none is known. */
  readonly leader: number;
  /** Round of the leader's ballot. */
  readonly round: number;
  readonly chosenUpTo: number;
  readonly appliedUpTo: number;
  readonly quorums: ReplicaStatus["quorums"];
  readonly leaderLease?: NonNullable<ReplicaStatus["leaderLease"]>;
  /** Whether reads are served: the replica has joined its cluster, and its state is correct. */
  readonly isServing: boolean;
  readonly waitsToVote?: true;
  /** The state differs from the majority's. The replica serves nothing until it has replaced it. */
  readonly isFenced: boolean;
  /** A damaged state is being rebuilt up to this slot, and no reads are served until then. 0: it is intact. */
  readonly rebuildingUpTo: number;
  readonly isOutOfSpace: boolean;
  /** How many more members the cluster can lose now and still work. */
  readonly toleratedFailures: number;
  /** The other members that it has a connection to. */
  readonly connected: readonly number[];
  /** How much has arrived, from 0 to 1, while it copies the state of another member; otherwise null. */
  readonly copyProgress: number | null;
  /** Problems that an operator should know about, as sentences. */
  readonly alarms: readonly string[];
  /** Counters by their names in camelCase. */
  readonly counters: Readonly<Record<string, number>>;
}

export interface KvReplica {
  propose(command: KvCommand, options?: { readonly signal?: CancelSignal }): Promise<KvResult>;
  /** `local`: answers from this replica's state, without asking a quorum. */
  read(
    query: KvQuery,
    options?: { readonly signal?: CancelSignal; readonly local?: boolean },
  ): Promise<KvAnswer>;
  /** Returns the current or a later state as a snapshot file. */
  snapshot(): Promise<StateSnapshot>;
  status(): KvReplicaStatus;
  /** Whether it takes part without a vote. Cheap, because every call needs it. */
  readonly isLearner: boolean;
  /** Has the protocol version that all members know. */
  readonly roster: { readonly version: number } | null;
  /** As far as this replica has executed the log. Only for reading. */
  limits(): ClusterLimits;
  members(): readonly MemberStatus[];
  /** The changes reject with `MemberError` if they are refused. */
  addMember(member: NewMember): Promise<MemberStatus>;
  promoteMember(id: number): Promise<void>;
  removeMember(id: number): Promise<void>;
  updateMember(id: number, to: NewAddress): Promise<void>;
  changeQuorums(sizes: { readonly accept?: number; readonly prepare?: number }): Promise<void>;
  changeLeaderLease(lease: LeaderLease): Promise<void>;
  changePriority(id: number, priority: number): Promise<void>;
  transferLeadership(to: number): Promise<void>;
  /** Rejects if there is no leader, or if it has no answer. */
  askLeader(
    question: Uint8Array,
    options: { readonly topic: number; readonly signal: CancelSignal },
  ): Promise<Uint8Array>;
  answerQuestions(answer: (question: Uint8Array) => Promise<Uint8Array>, topic: number): void;
  measurements(): ReplicaMeasurements;
  on(event: "leader", listener: (event: { readonly leader: number }) => void): unknown;
  on(event: "fault", listener: () => void): unknown;
}
