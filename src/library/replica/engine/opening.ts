// The first phase of a replica: it reads its data directory, and executes what the log shows as chosen.

import { clusterIdOf } from "../../../paxos/cluster/genesis.js";
import { membershipOf } from "../../../paxos/terms/membership.js";
import { worded } from "../../faults/sentence.js";
import { StateCorrupt, type StateMachine } from "../../machine/machine.js";
import { DATA_DIRECTORY, DiskSpace } from "../../wal/disk-space.js";
import { SEGMENT_BYTES } from "../../wal/wal.js";
import { refusalOf } from "../health/growth.js";
import { quorumsOf } from "../members/quorum-status.js";
import { type ClosingStep, closeAll } from "../startup/closing.js";
import { type Opened, open, openPrepared, type Storage } from "../startup/open-directory.js";
import type { Phase, PhaseStatus, ReplicaContext } from "./phase.js";

/** One segment for the log, and as much for the state: it shrinks, but only after it has grown a little. */
const RESERVE_SEGMENTS = 2;

/** For the next phases. */
export interface OpenDisk<C, R, Q, A> {
  readonly machine: StateMachine<C, R, Q, A>;
  readonly opened: Opened<C, R, Q, A>;
}

export class Opening<C, R, Q, A> implements Phase<C, R, Q, A> {
  readonly context: ReplicaContext<C, R, Q, A>;
  readonly leader = 0;
  readonly fenceReason = null;
  readonly unsoundReason = null;
  /** Closes what has been opened so far, in this order. */
  readonly #toClose: ClosingStep[] = [];
  #storage: Storage<C, R, Q, A> | null = null;
  readonly space: DiskSpace;

  constructor(context: ReplicaContext<C, R, Q, A>) {
    this.context = context;
    this.space = new DiskSpace(context.options.clock, context.events);
  }

  /** Waits if the disk is full. Rejects if there is something wrong with the data directory. */
  async open(): Promise<OpenDisk<C, R, Q, A>> {
    const { space } = this;
    const { options, proposals, events } = this.context;
    const { storage, recoveredLog } = await space.allocate(DATA_DIRECTORY, () =>
      openPrepared(options, (disk) => this.context.settle(disk)),
    );
    storage.machine.control?.first?.attach();
    this.#storage = storage;
    space.opened(storage.disk, RESERVE_SEGMENTS * (options.segmentBytes ?? SEGMENT_BYTES));
    const opened = await open(
      storage,
      {
        ...options,
        space,
        replies: proposals,
        toClose: this.#toClose,
        onExecution: (execution) => this.context.onExecution(execution),
        onFault: (text) => events.onFault(text),
        onFailed: (error) => events.onBroken(error),
      },
      recoveredLog,
    );
    return { machine: storage.machine, opened };
  }

  get machine(): StateMachine<C, R, Q, A> | null {
    return this.#storage?.machine ?? null;
  }

  refusal(command: C): Error | null {
    return this.machine === null ? null : refusalOf(command, this.machine, this.space);
  }

  explain(): string {
    const { placeFinder, wording } = this.context.options;
    return worded(placeFinder?.explain() ?? ": it is still reading its data directory", wording);
  }

  status(): PhaseStatus {
    const { cluster } = this.context.options;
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
      isOutOfSpace: this.space.isFull,
      toleratedFailures: 0,
      connected: [],
      copyProgress: null,
      alarms: this.space.alarms,
      counters: {
        turns: 0,
        executedCommands: 0,
        ignoredMessages: 0,
        fences: 0,
        ...this.space.counters,
      },
    };
  }

  wake(): void {
    this.context.timer.rearm();
  }

  endWaiting(): void {
    this.space.endWaiting();
    this.context.options.placeFinder?.stop();
  }

  stop(): void {
    this.endWaiting();
  }

  /** Later phases have more to close: before the log, and after it is synced and closed. */
  async close(
    failure: Error | null,
    beforeLog: readonly ClosingStep[] = [],
    afterLog: readonly ClosingStep[] = [],
  ): Promise<void> {
    const { message } = failure instanceof StateCorrupt ? failure : { message: null };
    await closeAll([
      // First of all, because the next start must not use the damaged state, even if this process is killed now.
      () => (message === null ? undefined : this.machine?.durable?.condemn?.(message)),
      () => this.context.options.network.close(),
      ...beforeLog,
      ...this.#toClose,
      ...afterLog,
      () => this.space.close(),
      () => this.machine?.durable?.close(),
      () => this.#storage?.release(),
    ]);
  }
}
