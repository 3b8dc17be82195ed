// What of the log may go, and what takes its place: compaction after commits, snapshots for those who are behind, and
// one from a peer when this replica is (A5, L4); and the scrub of both. Rule: only what the durable state covers goes,
// a tail stays, and so does what another replica needs to catch up (L6); not so what is damaged, and of no use.

import { isNoSpace } from "../../../base/no-space.js";
import { versionInForce } from "../../../paxos/cluster/roster.js";
import type { ReplicaId, Slot } from "../../../paxos/terms/ballot.js";
import type { Event } from "../../../paxos/terms/event.js";
import type { LogPosition } from "../../../paxos/terms/health.js";
import type { Message } from "../../../paxos/terms/message.js";
import { REPLICA, say, type Words } from "../../faults/sentence.js";
import { begun } from "../../machine/begun-snapshot.js";
import type { Disk } from "../../wal/disk.js";
import type { DiskSpace } from "../../wal/disk-space.js";
import type { Wal } from "../../wal/wal.js";
import type { SnapshotMessage } from "../../wire/snapshot-messages.js";
import { Unavailable } from "../calls/errors.js";
import { Scrubber } from "../health/scrubber.js";
import type { Clock, Identity, Network } from "../ports.js";
import type { ReplicaSizes } from "../sizes.js";
import type { Committer } from "../state/committer.js";
import type { ExecutedLog } from "../state/executed-log.js";
import type { Executor } from "../state/executor.js";
import { LogHold } from "../state/log-hold.js";
import type { StateSnapshot } from "../status.js";
import type { SnapshotInfo } from "./format.js";
import type { HeldMachine } from "./held-machine.js";
import { install } from "./installing.js";
import { LogReaders } from "./log-readers.js";
import { SnapshotReceiver } from "./receiver.js";
import { SnapshotSender } from "./sender.js";

/** Between two frames of a snapshot that are read for nobody, 256 KiB each. */
const PAUSE_MS = 20;
/** Of the log's tail so much stays while the disk is full. */
const TAIL_OF_FULL = 1 / 4;
const NO_ROOM_TO_HOLD = say`the disk has too little free space to keep the log for any ${REPLICA} that is catching up, which would then have to copy the whole state again`;

/** The parts of the data directory that snapshots are made from and installed in. */
export interface TransferStorage<C, R, Q, A> {
  readonly identity: Identity;
  readonly held: HeldMachine<C, R, Q, A>;
  readonly wal: Wal;
  readonly executor: Executor<C, R, Q, A>;
  readonly committer: Committer;
  readonly space: DiskSpace;
  readonly disk: Pick<Disk, "freeBytes">;
  repairFiles(): Promise<string[]>;
}

export interface StateTransferPorts {
  readonly clock: Clock;
  readonly network: Pick<Network, "send">;
  /** Bytes of log that stay, for replicas that were away for a while. */
  readonly tailBytes: number;
  readonly mostHeldBytes?: number | undefined;
  readonly sizes: ReplicaSizes;
  /** Set if the log is archived. */
  readonly archived?: Pick<ExecutedLog, "releasedOf"> | null;
  post(event: Event): void;
  /** Replicas that can be asked. */
  linked(): readonly ReplicaId[];
  /** What the other connected replicas with a state need of the log. */
  positions(): readonly LogPosition[];
  /** Whether a snapshot of the state after `slot` is to be fetched from `from`. */
  isWanted(from: ReplicaId, slot: Slot): boolean;
  /** Whether the state here may be given to others. */
  isTrusted(): boolean;
  /** The state was fenced, and is one of the majority's again. */
  onHealed(): void;
  /** The state has come from a snapshot; `hasExecuted`: which of the own commands of this life are in it. */
  onInstalled(hasExecuted: (number: number) => boolean): void;
  /** At a witness: keeps a snapshot that has arrived. */
  readonly keep?: (info: SnapshotInfo) => Promise<void>;
  /** An installation has ended, well or not: what was chosen meanwhile may be executed. */
  onEnded(): void;
  /** `deadline` may have changed. */
  onDeadline(): void;
  onFault(text: Words): void;
  onBroken(error: Error): void;
}

export class StateTransfer<C, R, Q, A> {
  readonly #opened: TransferStorage<C, R, Q, A>;
  readonly #ports: StateTransferPorts;
  readonly #sender: SnapshotSender;
  readonly #receiver: SnapshotReceiver;
  readonly #scrubber: Scrubber;
  readonly #readers = new LogReaders();
  readonly #hold: LogHold;
  #isCheckingRoom = false;
  /** The highest slot of which the log cannot show the value; 0: none. */
  #lostUpTo: Slot = 0;
  #isCompacting = false;
  #isStopped = false;

  constructor(opened: TransferStorage<C, R, Q, A>, ports: StateTransferPorts) {
    const { held, executor, committer, wal, space, disk } = opened;
    this.#opened = opened;
    this.#ports = ports;
    this.#hold = new LogHold({ wal, disk, space, mostHeldBytes: ports.mostHeldBytes });
    this.#scrubber = new Scrubber({
      durable: held.durable,
      log: wal,
      sizes: ports.sizes,
      checkFiles: () => this.#checkFiles(),
      appliedUpTo: () => executor.appliedUpTo,
      isBusy: () => this.#isStopped || executor.isReplacing,
      now: () => ports.clock.now(),
      onBroken: (error) => ports.onBroken(error),
    });
    const common = {
      files: held.snapshots,
      send: ports.network.send.bind(ports.network),
      now: () => ports.clock.now(),
      onFault: (text: Words) => ports.onFault(text),
      onFailed: (error: Error) => ports.onBroken(error),
      onNoRoom: (error: Error) => space.snapshotFailed(error),
    };
    const isOfCommit = held.durable.snapshotsLastCommit === true;
    this.#sender = new SnapshotSender({
      ...common,
      sizes: ports.sizes,
      areMachines: held.isSnapshotted,
      compactedUpTo: () => wal.compactedUpTo,
      appliedUpTo: () => (isOfCommit ? committer.heldUpTo : executor.appliedUpTo),
      execution: executor,
      capture: () => {
        const { isReplacing, isFenced } = executor;
        if (!space.allowsSnapshots || isReplacing || isFenced) return null;
        const committed = isOfCommit ? held.durable.held() : null;
        const slot = committed?.slot ?? executor.appliedUpTo;
        if (held.isSnapshotted || slot < wal.compactedUpTo || committed?.slot === 0) return null;
        const chunks = begun(held.machine.snapshot(versionInForce(executor.roster)));
        return { slot, meta: committed?.meta ?? executor.meta(), chunks: space.checked(chunks) };
      },
      hasten: () => committer.hasten(ports.clock.now()),
      isLacking: () => space.isFull,
      onLost: () => committer.lost(held.snapshots.newest?.slot ?? 0, ports.clock.now()),
      isTrusted: () => ports.isTrusted(),
    });
    this.#receiver = new SnapshotReceiver({
      ...common,
      isCopied: !held.isSnapshotted,
      isWanted: (from, slot) => space.allowsSnapshots && ports.isWanted(from, slot),
      checkRoom: () => space.checkSnapshot(),
      install: (info) => this.#install(info),
      linked: () => ports.linked(),
    });
  }

  async #checkFiles(): Promise<void> {
    const { wal, repairFiles } = this.#opened;
    const { clock, onFault } = this.#ports;
    wal.restate();
    await this.#sender.scrub(() => new Promise((resolve) => void clock.at(clock.now() + PAUSE_MS, resolve)));
    if (this.#isStopped) return;
    try {
      for (const name of await repairFiles()) {
        onFault(
          `the file "${name}" of the data directory was damaged or missing, and has been written again`,
        );
      }
    } catch (error) {
      if (!isNoSpace(error)) throw error;
      onFault(`cannot rewrite a damaged file of the data directory: ${error.message}`);
    }
  }

  /** When `elapse` has something to do. */
  get deadline(): number {
    return Math.min(this.#sender.deadline, this.#receiver.deadline, this.#scrubber.deadline);
  }

  /** How much of another replica's state has arrived, from 0 to 1; null if none is being copied. */
  get copyProgress(): number | null {
    return this.#receiver.progress;
  }

  get counters(): Record<string, number> {
    return {
      snapshotPiecesSent: this.#sender.pieces,
      snapshotBytesReceived: this.#receiver.bytes,
      snapshotsInstalled: this.#receiver.installed,
      damagedLogReads: this.#opened.wal.damagedReads,
      ...this.#scrubber.counters,
    };
  }

  onMessage(from: ReplicaId, message: SnapshotMessage): void {
    switch (message.kind) {
      case "snapshotOffer":
        this.#ports.post({ kind: "offered", from, upTo: message.slot });
        this.#receiver.offered(from, message);
        return;
      case "snapshotRequest":
        this.#sender.asked(from, message);
        return;
      case "snapshotChunk":
        this.#receiver.chunk(from, message);
        return;
    }
  }

  /** Sends for the core. Whose snapshot comes is asked alone: each of the others would write its state for it. */
  send(to: readonly ReplicaId[], message: Message): void {
    const source = message.kind === "learn" ? this.#receiver.sourceOf(message.fromSlot) : 0;
    this.#ports.network.send(source === 0 ? to : [source], message);
  }

  /** `to` needs slots that are gone from the log here. */
  serve(to: ReplicaId): void {
    this.#sender.offer(to);
  }

  /** The state of this moment, or a later one. */
  async snapshot(): Promise<StateSnapshot> {
    const { held, executor } = this.#opened;
    if (held.witness !== undefined) held.machine.snapshot();
    // Watches and reads may have shown commands of a slot that has not ended, and a product may have acknowledged them.
    const wanted = executor.begunUpTo;
    if (wanted === 0)
      throw new Unavailable("there is no state to save yet, because no command has been executed");
    if (held.isSnapshotted || held.durable.snapshotsLastCommit === true) await this.#save(wanted);
    const snapshot = await this.#sender.fresh(wanted);
    this.#ports.onDeadline();
    return snapshot;
  }

  releaseSnapshot(slot: Slot): void {
    this.#sender.release(slot);
    this.#ports.onDeadline();
  }

  /** Makes the machine save the state after `wanted` or later, unless it has. */
  async #save(wanted: Slot): Promise<void> {
    const { committer } = this.#opened;
    try {
      while (committer.heldUpTo < wanted) {
        const saved = committer.saved();
        committer.hasten(this.#ports.clock.now());
        this.#ports.onDeadline();
        await saved;
      }
    } catch (error) {
      const { message } = error as Error;
      throw new Unavailable(`no snapshot of the state can be written now: ${message}`, { cause: error });
    }
  }

  elapse(now: number): void {
    this.#receiver.elapse(now);
    this.#sender.tidy(now);
    this.#scrubber.elapse(now);
    if (this.#opened.space.isFull) this.#compact();
  }

  /** The log cannot show the value of a slot: who asks for it is sent the state, as if it were compacted (L5). */
  lost(slot: Slot): void {
    if (slot <= this.#lostUpTo) return;
    this.#lostUpTo = slot;
    this.#ports.onFault(
      `the log record of slot ${slot} is damaged: peers that need it, or an earlier one, get a snapshot instead`,
    );
    this.#compact();
  }

  /** What is being fetched is not to be had any more: it may be no better than what is fenced. */
  giveUp(): void {
    this.#receiver.giveUp();
  }

  onCarrying(peer: ReplicaId): void {
    this.#receiver.onCarrying(peer);
  }

  /** Whether a snapshot is on its way, and comes. */
  get isFetching(): boolean {
    return this.#receiver.isFetching;
  }

  /** The slot of that snapshot; 0: none. */
  get copiedSlot(): Slot {
    return this.#receiver.copiedSlot;
  }

  /** Resolves when no snapshot is being made, received or installed. */
  async idle(): Promise<void> {
    await this.#receiver.idle();
    await this.#sender.idle();
  }

  /** To be called after a commit. */
  committed(): void {
    this.#sender.made();
    this.#compact();
  }

  /** On a full disk, the log keeps less for others: that is the only space that can be freed here. */
  get #tailBytes(): number {
    return this.#ports.tailBytes * (this.#opened.space.isFull ? TAIL_OF_FULL : 1);
  }

  #compact(): void {
    const { held, committer, wal, executor } = this.#opened;
    // What a state holds that is not the majority's nobody is shown: the log is all that there is of it here.
    if (this.#isCompacting || this.#isStopped || executor.isFenced) return;
    const safe = held.safeUpTo(committer.heldUpTo);
    const unneeded = wal.compactable(this.#ports.archived?.releasedOf(safe) ?? safe, this.#tailBytes);
    const released = this.#releasedByReplicas(unneeded);
    const compactable = released < unneeded ? wal.compactable(released, this.#tailBytes) : unneeded;
    const upTo = Math.max(compactable, this.#lostUpTo <= safe ? this.#lostUpTo : 0);
    if (upTo <= wal.compactedUpTo) return;
    this.#isCompacting = true;
    this.#ports.post({ kind: "compact", upTo });
  }

  /** How far up to `slot` no other replica needs the log. A log longer than the state is worse than a snapshot. */
  #releasedByReplicas(slot: Slot): Slot {
    const { held, wal } = this.#opened;
    const { clock, positions } = this.#ports;
    const read = this.#readers.neededAfter(positions(), wal.compactedUpTo, slot, clock.now());
    const neededAfter = Math.min(read, this.#sender.keepFrom);
    if (neededAfter === Number.POSITIVE_INFINITY) this.#hold.end();
    if (slot <= neededAfter) return slot;
    const stateBytes = held.durable.stateBytes?.() ?? held.snapshots.newest?.bytes ?? 0;
    // Until it saves again, a machine without a store adds that much log, and then it writes a snapshot.
    this.#checkRoom(held.isSnapshotted ? 2 * stateBytes : 0);
    return this.#hold.releasedOf(slot, neededAfter, stateBytes);
  }

  #checkRoom(neededBytes: number): void {
    if (this.#isCheckingRoom) return;
    this.#isCheckingRoom = true;
    const hadRoom = this.#hold.hasRoom;
    this.#hold.checkRoom(neededBytes).then(
      () => {
        // The next commit could be too late.
        if (hadRoom && !this.#hold.hasRoom && !this.#isStopped) {
          this.#ports.onFault(NO_ROOM_TO_HOLD);
          this.#compact();
        }
        this.#isCheckingRoom = false;
      },
      (error: Error) => {
        this.#isCheckingRoom = false;
        if (!this.#isStopped) this.#ports.onFault(`cannot tell the free space of the disk: ${error.message}`);
      },
    );
  }

  /** The core looks for nothing up to `upTo` in the log any more. */
  compactLog(upTo: Slot): void {
    this.#opened.wal.compact(upTo).then(
      () => {
        this.#isCompacting = false;
        // Meanwhile more may have been committed, or found damaged.
        this.#compact();
      },
      (error: Error) => {
        this.#isCompacting = false;
        // A replica that is closed while its log waits for space still commits.
        if (!this.#isStopped && !isNoSpace(error)) this.#ports.onBroken(error);
      },
    );
  }

  async #install(info: SnapshotInfo): Promise<void> {
    const { held, executor, committer, wal, identity, space } = this.#opened;
    const { snapshots: files, machine, durable } = held;
    const idle = () => this.#sender.idle();
    const { isFenced } = executor;
    const ports = { files, machine, durable, executor, committer, log: wal, space, idle };
    this.#sender.installs(info.slot);
    if (held.witness !== undefined) {
      await this.#ports.keep!(info).finally(() => this.#sender.received(info.slot));
      this.#ports.onEnded();
      return;
    }
    try {
      const isInstalled = await install(info, ports).finally(() => {
        this.#sender.received(info.slot);
        this.#ports.onDeadline();
      });
      if (!isInstalled) return;
      const { sessions } = executor;
      const { replica, incarnation } = identity;
      this.#ports.post({
        kind: "installed",
        upTo: info.slot,
        ...(executor.memberships !== null && { memberships: executor.memberships }),
      });
      if (isFenced && !executor.isFenced) this.#ports.onHealed();
      this.#ports.onInstalled((number) => sessions.has(replica, incarnation, number));
    } finally {
      this.#ports.onEnded();
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#sender.stop();
  }

  /** Resolves when nothing is in progress; what was received stays for the next life. */
  async close(): Promise<void> {
    await this.#receiver.close();
    await this.#sender.close();
    await this.#scrubber.idle();
  }
}
