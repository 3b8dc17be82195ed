// The first phase of a replica: it locks and reads its data directory, finds out who it is, and executes what the log
// shows as chosen.

import { newCancelController } from "../../../base/cancel.js";
import { type Words, worded } from "../../faults/sentence.js";
import { StateCorrupt, type StateMachine } from "../../machine/machine.js";
import { waitingDisk } from "../../wal/descriptor-wait.js";
import { DATA_DIRECTORY, DiskSpace } from "../../wal/disk-space.js";
import { isWitnessIn } from "../../wal/identity.js";
import { lookAtLog } from "../../wal/open-log.js";
import { SEGMENT_BYTES } from "../../wal/wal.js";
import { refusalOf } from "../health/growth.js";
import { othersThan } from "../members/known-peers.js";
import { checkFormats } from "../snapshots/heads.js";
import { type ClosingStep, closeAll } from "../startup/closing.js";
import { ownerOf } from "../startup/decide.js";
import { identify } from "../startup/identify.js";
import {
  type FoundOnDisk,
  type Opened,
  open,
  type Prepare,
  type Storage,
} from "../startup/open-directory.js";
import type { EngineOptions } from "./options.js";
import type { Phase, PhaseStatus, ReplicaContext } from "./phase.js";
import { openingStatus } from "./phase.js";

/** One segment for the log, and as much for the state: it shrinks, but only after it has grown a little. */
const RESERVE_SEGMENTS = 2;

export class Opening<C, R, Q, A, Options extends EngineOptions<C, R, Q, A> = EngineOptions<C, R, Q, A>>
  implements Phase<C>
{
  /** Its options are as they were given, until the start has decided who this replica is. */
  context: ReplicaContext<C, R, Q, A> & { readonly options: Options };
  readonly #stopping = newCancelController();
  #waitsFor: Words | null = null;
  readonly unsoundReason = null;
  /** Closes what has been opened so far, in this order. */
  readonly #toClose: ClosingStep[] = [];
  #storage: Storage<C, R, Q, A> | null = null;
  readonly space: DiskSpace;

  constructor(context: ReplicaContext<C, R, Q, A> & { readonly options: Options }) {
    this.context = context;
    this.space = new DiskSpace(context.options.clock, context.events);
  }

  /** Waits for disk space and for descriptors. Rejects if there is something wrong with the data directory. */
  async open(): Promise<Opened<C, R, Q, A>> {
    const { space } = this;
    const { options: given, proposals, events } = this.context;
    let found: FoundOnDisk | undefined;
    const wait = space.descriptors.run;
    const prepare: Prepare = async (bareDisk, findNested) => {
      const disk = waitingDisk(bareDisk, wait);
      const onWaiting = (reason: Words): void => {
        this.#waitsFor = reason;
      };
      const { signal } = this.#stopping;
      const { config, directory } = await identify({ ...given, disk, findNested, signal, onWaiting });
      this.#waitsFor = null;
      this.context = { ...this.context, options: { ...given, ...config } };
      if (given.mode !== undefined)
        given.network.setPeers(othersThan(config.id, config.cluster.members), !config.isUnlisted);
      await checkFormats(disk);
      found = { ...directory, log: await lookAtLog(disk) };
      return { isWitness: isWitnessIn(directory, ownerOf(config, directory)) };
    };
    const bare = await space.allocate(DATA_DIRECTORY, () => wait(() => given.openStorage(prepare, wait)));
    const storage = { ...bare, disk: waitingDisk(bare.disk, wait) };
    const { options } = this.context;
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
      found!,
    );
    // It holds whole log files, and the storage may keep the function that refers to it.
    found = undefined;
    options.checkState?.();
    return opened;
  }

  /** Null until the storage is open. */
  get machine(): StateMachine<C, R, Q, A> | null {
    return this.#storage?.machine ?? null;
  }

  refusal(command: C): Error | null {
    return this.machine === null ? null : refusalOf(command, this.machine, this.space);
  }

  explain(): string {
    return `: ${worded(this.#waitsFor ?? "it is still reading its data directory", this.context.options.wording)}`;
  }

  status(): PhaseStatus {
    return openingStatus(this.context.options.cluster, this.space);
  }

  /** From now on, the replica fails instead of waiting for disk space, a descriptor or its id. */
  stop(): void {
    this.space.endWaiting();
    this.#stopping.abort();
  }

  /** Later phases have more to close: before the log, and after it is synced and closed. */
  async close(
    failure: Error | null,
    beforeLog: readonly ClosingStep[] = [],
    afterLog: readonly ClosingStep[] = [],
  ): Promise<void> {
    await closeAll([
      // First of all, because the next start must not use the damaged state, even if this process is killed now.
      () => (failure instanceof StateCorrupt ? this.machine?.durable?.condemn?.(failure.message) : undefined),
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
