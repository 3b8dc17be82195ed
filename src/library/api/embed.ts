// What an embedding program gets: a replica, and the features on top of it. `createReplica` uses this with sockets and
// files.

/// <reference lib="esnext.disposable" preserve="true" />

import type { ProposeOptions, ReadOptions, ReadyOptions } from "../replica/calls/call-options.js";
import type { LeaderLease } from "../replica/members/leader-settings.js";
import type { MemberStatus } from "../replica/members/member-status.js";
import type { NewAddress, NewMember } from "../replica/members/requests.js";
import type { Replica } from "../replica/replica.js";
import type { ReplicaEvents, ReplicaMeasurements, ReplicaStatus, StateSnapshot } from "../replica/status.js";
import { type AppliedCommand, type AppliedOptions, applied, History } from "./applied.js";
import { ClusterStart } from "./cluster-start.js";
import { type LeaderWork, lead } from "./lead.js";
import { methodsFor } from "./methods.js";
import { proposeAll } from "./propose-all.js";
import { keepVersion } from "./version.js";
import { type WatchOptions, watch } from "./watch.js";

/** A replica in this process. */
export interface EmbeddedReplica<Command, Result, Query, Answer> {
  /** Resolves when the replica has read its data and listens. Rejects with the reason if it cannot start. */
  started(): Promise<void>;
  /**
   * Resolves when there is also a leader and this replica has caught up with it, so that commands and reads are served.
   * Rejects like `started`. It waits as long as it takes, unless `signal` is aborted: then it rejects with
   * `Unavailable` and the replicas that are missing. A later call waits again while this replica is far behind.
   */
  ready(options?: ReadyOptions): Promise<void>;
  /** Resolves with the reason if the replica had to stop, for example after a failed write. Exit the process then. */
  readonly crashed: Promise<Error>;
  /**
   * Executes a command exactly once on every replica, and resolves with its result. Rejects with
   * - `CommandRefused` if the machine's `apply` threw;
   * - `OutcomeUnknown` if the command may or may not be executed, for example after a timeout;
   * - `NotLeading` if it had no effect, because a later leader than that of the option `ballot` has begun;
   * - `CommandTooLarge`, `NoSpace`, `Overloaded`, `Unavailable`, `Closed`, or an error of the machine's `encode`, if
   *   the command was not executed and never will be.
   */
  propose(command: Command, options?: ProposeOptions): Promise<Result>;
  /**
   * Proposes many commands, from an array or something else to iterate over, and gives their results in order. Up to
   * 1,000 commands are in flight at a time, fewer while the replica is overloaded, so they may be executed in another
   * order. Nothing is sent until you ask for the first result. After a command that fails, no more are sent, and you
   * get its error. When your loop has ended, none is in flight any more.
   */
  proposeAll(
    commands: Iterable<Command> | AsyncIterable<Command>,
    options?: ProposeOptions,
  ): AsyncIterableIterator<Result>;
  /**
   * Answers a query. Reads are linearizable: the answer includes every command that was answered before the call. With
   * `local` it comes from this replica's state, which may be behind; with `maxAgeMs`, by no more than that. Rejects
   * with `Unavailable`, `Overloaded`, `Closed`, or an error of the machine's `query`.
   */
  read(query: Query, options?: ReadOptions): Promise<Answer>;
  /**
   * This replica's current state as a snapshot file. Write its `pieces` to a file to have a backup, from which the
   * option `restore` of `createReplica` starts a new cluster. Rejects with `Unavailable` if no snapshot can be made
   * now.
   */
  snapshot(): Promise<StateSnapshot>;
  /**
   * The answers to a query from this replica's state: one now, then one whenever commands have been executed, and
   * every `everyMs` if given. The query runs only while you wait for the next answer: you may miss states in between,
   * but never the latest one. Without `distinct`, the same answer can come twice. Ends when the replica is closed.
   * Throws what the query throws, or the reason if the replica had to stop.
   */
  watch(query: Query, options?: WatchOptions): AsyncIterableIterator<Answer>;
  /**
   * The commands that are executed here, in order and without a gap, whichever replica they were proposed on.
   * Commands that `apply` refused are left out. Throws `CommandsMissed` if some are no longer in memory: the last
   * 10,000 commands since the first call are, up to 16 MiB. To also get those that a start replays from the log, call
   * it right after `createReplica`.
   */
  applied(options?: AppliedOptions): AsyncIterableIterator<AppliedCommand<Command, Result>>;
  /**
   * Calls `work` whenever this replica begins to lead, and at once if it leads already. `signal` is aborted as soon as
   * this process knows that it no longer leads: end the work then. Another replica may have begun by that time, so pass
   * `ballot` to `propose`, and to whatever else the work changes. If `work` throws, you get a `fault`, and it is called
   * again after a second. Returns a function that ends this, and aborts `signal`.
   */
  lead(work: LeaderWork): () => void;
  /** The leader, this replica's progress, and current problems. */
  status(): ReplicaStatus;
  /** Disk and network measurements since the start, for metrics. Cheap, but do not call it for every request. */
  measurements(): ReplicaMeasurements;
  /**
   * Makes replica `to` the leader, or the most suitable one. Rejects with `Unavailable` if this replica does not lead,
   * if no other takes over, or if one other than `to` does. If `to` has a backlog or ails, and this replica is better
   * off, it first waits for that to end, within `requestTimeoutMs`. With a leader lease, it also waits for `to` to
   * grant that.
   */
  transferLeadership(to?: number): Promise<void>;
  /** The members of the cluster, as far as this replica knows. */
  members(): readonly MemberStatus[];
  /**
   * Adds a member, and resolves with its new id. It gets the data first and then a vote, unless it is a `learner`. With
   * `replaces` it takes over the vote of another member, which is then removed. Start it when this has resolved. This
   * and the following methods work on every replica. They reject with
   * - `MemberError` if the change was refused: its `code` says why;
   * - `OutcomeUnknown` if the change may still happen: see `members()`;
   * - `Unavailable` or `Closed` if nothing was changed.
   */
  addMember(member: NewMember): Promise<MemberStatus>;
  /** Gives a learner its vote. Resolves when it has it. */
  promoteMember(id: number): Promise<void>;
  /** Removes a member for good. Resolves when the others do not need it any more: you can stop it then. */
  removeMember(id: number): Promise<void>;
  /** Tells all replicas the new address of a member. Call it before you move its replica. */
  updateMember(id: number, to: NewAddress): Promise<void>;
  /**
   * Changes how many replicas must have a command (`accept`), and agree to a new leader (`prepare`). Together they must
   * be more than there are voters. Without either, both are majorities. Rejects with `MemberError` if that cannot work.
   */
  changeQuorums(quorums: { readonly accept?: number; readonly prepare?: number }): Promise<void>;
  /**
   * Changes the lease with which the leader answers linearizable reads alone; `{ ms: 0 }` turns it off. Without
   * `drift`, that of the present lease stays. This and `changePriority` reject with `MemberError` while an upgrade
   * from Synod 0.4.0 or earlier waits for a replica.
   */
  changeLeaderLease(lease: LeaderLease): Promise<void>;
  /** Changes the priority of a member, from 0 to 1000. Leadership moves to the highest one that is fit to lead. */
  changePriority(id: number, priority: number): Promise<void>;
  /**
   * The way out after the faults `DIVIDED` and `REPLAY_DIFFERS`: the state of replica `id` counts, and the others
   * replace theirs with a copy. Call it on any replica, even one that is not ready, once all run the same program.
   * Resolves when those that are connected have the copy. Rejects with `Unavailable` if one of them stops meanwhile;
   * you can then call it again, also with another id.
   */
  keepState(id: number): Promise<void>;
  /**
   * The way out after the fault `TIME_AHEAD`: sets the `now` of commands back to the clocks, so correct those first.
   * Times that commands have stored stay as they are. Rejects like `propose`.
   */
  resetTime(): Promise<void>;
  /**
   * Hands over leadership, waits up to a second for pending commands, saves the state so that the next start executes
   * none of them again, and frees the port and the data directory.
   */
  close(): Promise<void>;
  /** The same as `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
  /** Calls `listener` for each event: `leader` when the leader changes, `fault` for problems that need attention. */
  on<Name extends keyof ReplicaEvents>(name: Name, listener: (event: ReplicaEvents[Name]) => void): this;
  /** Calls `listener` for the next event only. */
  once<Name extends keyof ReplicaEvents>(name: Name, listener: (event: ReplicaEvents[Name]) => void): this;
  /** Removes a listener that `on` or `once` added. */
  off<Name extends keyof ReplicaEvents>(name: Name, listener: (event: ReplicaEvents[Name]) => void): this;
}

/** What the platform provides beside the replica. */
export interface EmbeddedParts {
  readonly measurements: () => ReplicaMeasurements;
  readonly backups?:
    | {
        alarms(): string[];
        stop(): Promise<void>;
        archiveAgeMs?(): number | undefined;
        lastAt?(): number;
        intervalMs?(): number | undefined;
      }
    | undefined;
}

export function statusWith(status: ReplicaStatus, backups: EmbeddedParts["backups"]): ReplicaStatus {
  return backups === undefined ? status : { ...status, alarms: [...status.alarms, ...backups.alarms()] };
}

/**
 * Call this once for a replica. The result is an object of its own, because `replica` has more methods than programs
 * may use.
 */
export function embed<Command, Result, Query, Answer>(
  replica: Replica<Command, Result, Query, Answer>,
  { measurements, backups }: EmbeddedParts,
): EmbeddedReplica<Command, Result, Query, Answer> {
  let history: History<Result> | null = null;
  const start = new ClusterStart(replica);
  void keepVersion(replica);
  void start.keepFirstState();
  const close = async (): Promise<void> => {
    await Promise.all([backups?.stop(), replica.close()]);
  };
  const embedded: EmbeddedReplica<Command, Result, Query, Answer> = {
    started: () => replica.started(),
    ready: (options) => start.ready(options),
    crashed: replica.crashed,
    propose: (command, options) => start.propose(command, options),
    proposeAll: (commands, options) => proposeAll(start, commands, options),
    read: (query, options) => start.read(query, options),
    snapshot: () => replica.snapshot(),
    watch: (query, options) => watch(replica, query, options),
    applied: (options) => {
      if (history === null) {
        history = new History();
        replica.listenToExecution(history);
      }
      return applied(replica, history, options);
    },
    lead: (work) => lead(replica, work),
    status: () => statusWith(replica.status(), backups),
    measurements,
    transferLeadership: (to) => replica.transferLeadership(to),
    members: () => replica.members(),
    addMember: (member) => replica.addMember(member),
    promoteMember: (id) => replica.promoteMember(id),
    removeMember: (id) => replica.removeMember(id),
    updateMember: (id, to) => replica.updateMember(id, to),
    changeQuorums: (quorums) => replica.changeQuorums(quorums),
    changeLeaderLease: (lease) => replica.changeLeaderLease(lease),
    changePriority: (id, priority) => replica.changePriority(id, priority),
    keepState: (id) => replica.keepState(id),
    resetTime: () => replica.resetTime(),
    close,
    [Symbol.asyncDispose]: close,
    on: (name, listener) => {
      replica.on(name, listener);
      return embedded;
    },
    once: (name, listener) => {
      replica.once(name, listener);
      return embedded;
    },
    off: (name, listener) => {
      replica.off(name, listener);
      return embedded;
    },
  };
  // `NamedReplica` declares these two.
  return Object.assign(embedded, {
    commands: methodsFor(replica, ["commands", "propose"], embedded.propose),
    queries: methodsFor(replica, ["queries", "read"], embedded.read),
  });
}
