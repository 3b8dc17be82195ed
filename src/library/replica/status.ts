// What a replica reports to the program that runs it: status, measurements, events and log messages.

import type { Distribution } from "../../base/histogram.js";
import type { Ballot, ReplicaId, Slot } from "../../paxos/terms/ballot.js";
import type { AilingVoter } from "../../paxos/terms/health.js";
import type { FaultCode } from "../faults/fault-code.js";
import type { Clock } from "./ports.js";

export type { AilingVoter, Ailment } from "../../paxos/terms/health.js";

export interface ReplicaStatus {
  readonly id: ReplicaId;
  /** `starting`: the replica has not joined its cluster yet and does not vote. */
  readonly role: "leader" | "follower" | "starting";
  /** The leader's id, or 0 if none is known. */
  readonly leader: ReplicaId;
  /** The leader's ballot. */
  readonly ballot: Ballot;
  /** The round of `ballot`; it grows with each election. */
  readonly round: number;
  /** The highest ballot that this replica has promised. */
  readonly promised: Ballot;
  /** The last slot up to which this replica knows all chosen values. */
  readonly chosenUpTo: Slot;
  /** The last slot whose commands the state machine has executed. */
  readonly appliedUpTo: Slot;
  /** 16 hex digits. */
  readonly clusterId: string;
  readonly members: readonly { readonly id: ReplicaId; readonly address: string }[];
  /** To accept commands and confirm linearizable reads, and to prepare, which is to elect a leader. */
  readonly quorums: { readonly accept: QuorumStatus; readonly prepare: QuorumStatus };
  /** Missing if leases are off. `isHeld`: this replica leads, and would answer a read now without asking anyone. */
  readonly leaderLease?: { readonly ms: number; readonly drift: number; readonly isHeld: boolean };
  /** Size of the log on disk in bytes. */
  readonly logBytes: number;
  /** Whether this replica serves reads: it has joined its cluster, and is neither fenced nor being rebuilt. */
  readonly isServing: boolean;
  /**
   * Present while this replica cannot vote, because it may have granted a leader lease to an earlier leader before its
   * start. That ends after the length of that lease. Until then, do not stop another replica.
   */
  readonly waitsToVote?: true;
  /**
   * Present while the cluster takes no commands, because a member that is away has yet to be upgraded. `ready` resolves
   * even so, since a program may have to remove that member. A readiness probe should fail.
   */
  readonly waitsForUpgrade?: true;
  /** Its state differs from the majority's: it stops serving and copies the state from one of them. */
  readonly isFenced: boolean;
  /**
   * The state was lost and is being rebuilt from other replicas: no reads are served until it reaches this slot. 0 if
   * the state is complete.
   */
  readonly rebuildingUpTo: Slot;
  /** The disk is full: commands that could make the state larger are rejected until there is space. */
  readonly isOutOfSpace: boolean;
  /**
   * How many more voting replicas may fail now, whichever they are, without stopping the cluster. It allows for the
   * ailments in `ailingVoters`. Followers have it from the leader, and it is 0 once no leader has been heard for an
   * election timeout.
   */
  readonly toleratedFailures: number;
  /** Present while the leader knows of voting replicas that cannot do their part, each with the reason. */
  readonly ailingVoters?: readonly AilingVoter[];
  /** The other replicas that this one has a connection to. */
  readonly connected: readonly ReplicaId[];
  /** While this replica copies the state of another one: how much has arrived, from 0 to 1. Otherwise null. */
  readonly copyProgress: number | null;
  /** All current problems that an operator should know about, one sentence each. */
  readonly alarms: readonly string[];
  readonly counters: Readonly<Record<string, number>>;
}

export interface QuorumStatus {
  /** How many replicas it takes. */
  readonly size: number;
  /** How many can be down at the same time. */
  readonly survives: number;
}

/** Measurements since the replica started, for metrics. Times are in seconds. */
export interface ReplicaMeasurements {
  /** Duration of each fsync of the log. */
  readonly logSyncs: Distribution;
  /** One for each peer. */
  readonly peers: readonly PeerMeasurements[];
}

export interface PeerMeasurements {
  readonly id: ReplicaId;
  readonly sentBytes: number;
  readonly receivedBytes: number;
  /** Messages dropped because there was no connection or too many were queued. */
  readonly failedSends: number;
  /** Round-trip times of a ping every few seconds. */
  readonly roundTrips: Distribution;
}

/** A snapshot file. */
export interface StateSnapshot {
  /** The snapshot contains the effects of all commands up to this slot. */
  readonly slot: Slot;
  /** Size of the file. */
  readonly bytes: number;
  /** The content of the file. Do not wait more than a minute before you take the next piece. */
  readonly pieces: AsyncIterable<Uint8Array>;
  /** Like `pieces`, but faster: the memory of a piece is reused for the next one. Use only one of the two. */
  readonly lentPieces: AsyncIterable<Uint8Array>;
}

export interface ReplicaEvents {
  /** The leader has changed; `leader` is 0 if there is none. */
  readonly leader: { readonly leader: ReplicaId; readonly ballot: Ballot };
  /** A problem that an operator should know about, in one sentence. */
  readonly fault: {
    readonly text: string;
    /** For problems that concern particular replicas. Unlike the text, it stays the same in later releases. */
    readonly code?: FaultCode;
    /** With `code`: the ids of the replicas that the text names, unless another replica has sent the text. */
    readonly members?: readonly ReplicaId[];
    /** What a function of your program has thrown, if that is the problem. */
    readonly error?: unknown;
  };
}

/** For example a pino logger. */
export interface Logger {
  info(fields: object, text: string): void;
  warn(fields: object, text: string): void;
  error(fields: object, text: string): void;
}

type Listener<Name extends keyof ReplicaEvents> = (event: ReplicaEvents[Name]) => void;

interface Registration<Name extends keyof ReplicaEvents> {
  readonly listener: Listener<Name>;
  readonly isOnce: boolean;
}

/** Listeners of the events of one replica, each called on its own: what one throws does not stop a turn. */
export class Listeners {
  readonly #clock: Pick<Clock, "soon">;
  readonly #lists: { [Name in keyof ReplicaEvents]: Registration<Name>[] };
  /** Oldest first. A simulated clock may swap two tasks, but a listener must hear of the present leader last. */
  readonly #undelivered: (() => void)[] = [];

  constructor(clock: Pick<Clock, "soon">) {
    this.#clock = clock;
    this.#lists = { leader: [], fault: [] };
  }

  /** With `isOnce`, the listener is called for the next event only. */
  add<Name extends keyof ReplicaEvents>(name: Name, listener: Listener<Name>, isOnce = false): void {
    this.#check(name, listener);
    this.#lists[name].push({ listener, isOnce });
  }

  /** Does nothing if the listener is not there. Once removed, it is not even called for what has just happened. */
  remove<Name extends keyof ReplicaEvents>(name: Name, listener: Listener<Name>): void {
    this.#check(name, listener);
    const list = this.#lists[name];
    const at = list.findLastIndex((registration) => registration.listener === listener);
    if (at >= 0) list.splice(at, 1);
  }

  has(name: keyof ReplicaEvents): boolean {
    return this.#lists[name].length > 0;
  }

  #check(name: string, listener: unknown): void {
    if (!Object.hasOwn(this.#lists, name)) {
      const names = Object.keys(this.#lists).join('" and "');
      throw new TypeError(`a replica has no event "${name}": its events are "${names}"`);
    }
    if (typeof listener !== "function") throw new TypeError(`the listener for "${name}" must be a function`);
  }

  emit<Name extends keyof ReplicaEvents>(name: Name, event: ReplicaEvents[Name]): void {
    const list = this.#lists[name];
    for (const registration of list) {
      this.#undelivered.push(() => {
        const at = list.indexOf(registration);
        // Removed meanwhile, or called once already.
        if (at < 0) return;
        if (registration.isOnce) list.splice(at, 1);
        registration.listener(event);
      });
      this.#clock.soon(() => this.#undelivered.shift()?.());
    }
  }
}
