// What happens when the state of this replica is wrong, from top to bottom. It is fenced: it stops serving, copies the
// state of another replica, and serves again. There are three reasons:
//   - a majority agrees on another state (C1). If states differ and no majority agrees, there is only an alarm;
//   - its replay has given another state than before, or another replica's has and this one was behind (C2);
//   - the operator has named another replica to keep (C3).
// Rule: a fenced replica saves nothing of its state, and keeps what it had saved until the copy has arrived. The file
// `diverged` exists from before the state is touched until the right one is on disk. A replay that differs needs no
// file: the next start finds that again, unless it is of the previous program, and then nothing is wrong.

import { newCancelController } from "../../../base/cancel.js";
import { sleep } from "../../../base/wait.js";
import type { ReplicaId, Slot } from "../../../paxos/terms/ballot.js";
import type { Event } from "../../../paxos/terms/event.js";
import type { Notice } from "../../../paxos/terms/outbox.js";
import { advice, fault, REPLICA, say, type Words } from "../../faults/sentence.js";
import type { Disk } from "../../wal/disk.js";
import type { DiskSpace } from "../../wal/disk-space.js";
import type { Clock, EngineEvents, Network } from "../ports.js";
import type { Committer } from "../state/committer.js";
import type { DigestFile } from "../state/digest-file.js";
import type { NotedDigest } from "../state/meta.js";
import { type Fence, removeFence, untilCopied, writeFence } from "./fence-file.js";

const ASK_AGAIN_MS = 500;

/** The parts of the data directory that a fence concerns. */
export interface FencedStorage {
  readonly identity: { readonly replica: ReplicaId };
  readonly disk: Disk;
  readonly space: Pick<DiskSpace, "allocate">;
  /** What the start has found. */
  readonly fence: Fence | null;
  readonly replayCheck: { readonly unmatched: NotedDigest | null };
  readonly digestFile: Pick<DigestFile, "forget">;
  readonly wal: { readonly compactedUpTo: Slot };
  readonly executor: { isFenced: boolean; readonly appliedUpTo: Slot; digestAgain(): void };
  readonly committer: Pick<Committer, "suspend" | "resume" | "lost">;
  readonly held: {
    readonly isSnapshotted: boolean;
    readonly snapshots: {
      readonly all: readonly { readonly slot: Slot; readonly sum: number }[];
      remove(info: { readonly slot: Slot }): Promise<void>;
    };
  };
}

export interface DivergencePorts {
  readonly clock: Clock;
  readonly network: Pick<Network, "send">;
  /** The voters. */
  members(): readonly ReplicaId[];
  readonly events: Pick<EngineEvents, "onFault" | "onWell" | "onBroken">;
  linked(): readonly ReplicaId[];
  /** Resolves when no snapshot is being made, received or installed. */
  idle(): Promise<void>;
  /** How far `peer` has executed the log, if it has the past of `digest`. Otherwise null. */
  findPast(peer: ReplicaId, digest: NotedDigest): Promise<Slot | null>;
  isFetching(): boolean;
  stopFetching(): void;
  post(event: Event): void;
  /** Rejects all requests that are waiting, with `reason`. */
  refuseAll(): void;
  /** The operator has chosen this state, and commands may be executed again. */
  onKept(): void;
  /** The operator has chosen another state, which this replica will copy. */
  onOtherKept(): void;
}

interface OwnFence extends Fence {
  readonly cause: "majority" | "replay" | "doubt" | "operator";
  /** If present, only a replica that has this past may be copied. */
  readonly past?: NotedDigest;
}

export class Divergence {
  readonly #opened: FencedStorage;
  readonly #ports: DivergencePorts;
  /** Null unless the state is known to be wrong. */
  #fence: OwnFence | null = null;
  /** The fence whose healing may go on; null while this replica is about to keep its state. */
  #healing: OwnFence | null = null;
  /** Another state may take the place of the wrong one. */
  #isReplaceable = false;
  #hasFile: boolean;
  /** The file `digests` is not of the current state. */
  #hasOtherPast: boolean;
  /**
   * The checksums of the snapshots that hold the state from before the fence. A machine with a store needs none, and
   * one that its start finds may be a copy that an earlier process has fetched.
   */
  #ownSnapshots: readonly number[] = [];
  /** The replicas that have said that they have the `past` of the fence, and how far they were then. */
  #vouching = new Map<ReplicaId, Slot>();
  /** Null unless some states differ without a majority. `isOpen`: missing digests may still decide. */
  #divided: { readonly slot: Slot; readonly isOpen: boolean } | null = null;
  /** Settles when all steps on the disk have ended. They run one after the other. */
  #steps: Promise<void> = Promise.resolve();
  /** Ends the pauses between the requests for a snapshot. */
  #asking = newCancelController();
  #isStopped = false;
  /** How often this replica was fenced since it started. */
  fences = 0;
  /** How often its state was repaired, or kept by the operator. */
  resyncs = 0;

  constructor(opened: FencedStorage, ports: DivergencePorts) {
    this.#opened = opened;
    this.#ports = ports;
    this.#hasFile = opened.fence !== null;
    this.#hasOtherPast = opened.replayCheck.unmatched !== null;
  }

  get isDivided(): boolean {
    return this.#divided !== null;
  }

  /** A replica that was fenced when it stopped still is. */
  start(): void {
    const { fence } = this.#opened;
    const past = this.#opened.replayCheck.unmatched;
    if (fence !== null) this.#begin(ownFenceOf(fence), false);
    else if (past !== null) this.#begin({ slot: past.slot, members: [], cause: "replay", past }, false);
  }

  /** Another replica's replay has not matched `past`, and this one cannot show that its state does. */
  doubt(past: NotedDigest): void {
    this.fences += 1;
    this.#begin({ slot: past.slot, members: [], cause: "doubt", past }, true);
  }

  onNotice(notice: Notice & { readonly kind: "diverged" | "divided" }): void {
    if (notice.kind === "divided") {
      this.#divided = notice.slot === 0 ? null : notice;
      if (this.#fence === null) this.#tell();
    } else if (this.#fence === null) {
      this.fences += 1;
      this.#begin({ slot: notice.slot, members: notice.members, cause: "majority" }, true);
    }
  }

  /** The operator has chosen the state of `kept`. */
  copyFrom(kept: ReplicaId): void {
    const { executor } = this.#opened;
    if (this.#healing?.cause === "operator" && this.#healing.members[0] === kept) return;
    if (this.#fence === null) this.fences += 1;
    this.#ports.onOtherKept();
    this.#begin({ slot: executor.appliedUpTo, members: [kept], cause: "operator" }, true);
  }

  #begin(fence: OwnFence, savesFile: boolean): void {
    const { held } = this.#opened;
    if (this.#fence === null && held.isSnapshotted)
      this.#ownSnapshots = held.snapshots.all.map(({ sum }) => sum);
    this.#fence = fence;
    this.#healing = fence;
    this.#isReplaceable = false;
    this.#vouching = new Map();
    this.#opened.executor.isFenced = true;
    this.#asking.abort();
    this.#ports.post({ kind: "fenced", members: fence.members });
    this.#tell();
    this.#ports.stopFetching();
    this.#ports.refuseAll();
    this.#enqueue(() => this.#heal(fence, savesFile));
  }

  #enqueue(step: () => Promise<void>): void {
    this.#steps = this.#steps.then(step).catch((error: Error) => {
      if (!this.#isStopped) this.#ports.events.onBroken(error);
    });
  }

  async #heal(fence: OwnFence, savesFile: boolean): Promise<void> {
    const { disk, space, committer } = this.#opened;
    const goesOn = (): boolean => this.#healing === fence && !this.#isStopped;
    if (savesFile) {
      await space.allocate("the file diverged", () => writeFence(disk, fence));
      this.#hasFile = true;
    }
    await committer.suspend();
    await this.#ports.idle();
    this.#isReplaceable = goesOn();
    this.#asking = newCancelController();
    for (let turn = 0; goesOn(); turn += 1) {
      if (fence.past !== undefined) this.#askWhoHas(fence.past);
      this.#askFor(turn);
      await sleep(this.#ports.clock, ASK_AGAIN_MS, this.#asking.signal);
    }
  }

  #askWhoHas(past: NotedDigest): void {
    const { linked, findPast, events } = this.#ports;
    const vouching = this.#vouching;
    for (const peer of linked().filter((other) => !vouching.has(other))) {
      findPast(peer, past)
        .then((appliedUpTo) => {
          if (appliedUpTo === null) return;
          vouching.set(peer, appliedUpTo);
          if (vouching.size === 1 && vouching === this.#vouching && this.#isReplaceable) this.#askFor(0);
        })
        .catch((error: Error) => events.onBroken(error));
    }
  }

  /** Asks one replica at a time, because each would write a snapshot. */
  #askFor(turn: number): void {
    const linked = this.#ports.linked();
    const sources = this.#sources.filter((source) => linked.includes(source));
    if (sources.length === 0 || this.#ports.isFetching()) return;
    const source = sources[turn % sources.length]!;
    const slot = this.#leastSlotFrom(source);
    this.#ports.network.send([source], { kind: "snapshotRequest", slot, bytes: 0, sum: 0, offset: 0 });
  }

  /** If the file `diverged` names none, any replica that trusts its state will do. */
  get #sources(): readonly ReplicaId[] {
    if (this.#fence?.past !== undefined) return [...this.#vouching.keys()];
    const members = this.#fence?.members ?? [];
    const { replica } = this.#opened.identity;
    return (members.length > 0 ? members : this.#ports.members()).filter((member) => member !== replica);
  }

  /**
   * The new state must include the slots that the log no longer has (L5), and all of the past that `source` has: the
   * program here would make something else of it.
   */
  #leastSlotFrom(source: ReplicaId): Slot {
    const { executor, wal } = this.#opened;
    return Math.max(1, executor.appliedUpTo, wal.compactedUpTo, this.#vouching.get(source) ?? 0);
  }

  /** Whether to fetch a snapshot of the state after `slot` from `from`. */
  isWanted(from: ReplicaId, slot: Slot): boolean {
    if (this.#fence === null) return slot > this.#opened.executor.appliedUpTo;
    return this.#isReplaceable && slot >= this.#leastSlotFrom(from) && this.#sources.includes(from);
  }

  /** Called when such a snapshot has been installed durably. */
  healed(): void {
    this.#hasOtherPast = false;
    // Another replica was named while it was being installed.
    if (this.#healing !== null && !this.#isReplaceable) {
      this.#opened.executor.isFenced = true;
      return;
    }
    const what = this.#fence?.cause === "majority" ? "matches the majority again" : "has been replaced";
    this.#unfence(say`the state of this ${REPLICA} ${what}`);
    this.#enqueue(() => this.#removeFile());
  }

  /** The operator has chosen the state of this replica. Resolves when the others can copy it. */
  async keepOwn(): Promise<void> {
    const { executor, committer, digestFile, held } = this.#opened;
    this.#healing = null;
    this.#isReplaceable = false;
    this.#asking.abort();
    if (this.#fence !== null) this.#ports.stopFetching();
    this.#enqueue(async () => {
      await this.#ports.idle();
      // Another call may have named another replica meanwhile.
      const isCalledOff = (): boolean => this.#healing !== null || this.#isStopped;
      if (isCalledOff()) return;
      if (this.#fence !== null) {
        // A copy may have arrived without being installed. In a quiet cluster, it has the same slot as this state.
        const others = held.snapshots.all.filter(({ sum }) => !this.#ownSnapshots.includes(sum));
        for (const info of others)
          if (!held.isSnapshotted || info.slot >= executor.appliedUpTo) await held.snapshots.remove(info);
        if (this.#hasOtherPast) await digestFile.forget();
        this.#hasOtherPast = false;
        await this.#removeFile();
        if (isCalledOff()) return;
        executor.isFenced = false;
        committer.resume(0);
        const savedUpTo = held.isSnapshotted ? (held.snapshots.all.at(-1)?.slot ?? 0) : executor.appliedUpTo;
        committer.lost(savedUpTo, this.#ports.clock.now());
      }
      executor.digestAgain();
      this.#unfence(say`the state of this ${REPLICA} is kept, and the others copy it`);
      this.#ports.onKept();
    });
    await this.#steps;
  }

  #unfence(news: Words): void {
    this.resyncs += 1;
    this.#fence = null;
    this.#healing = null;
    this.#divided = null;
    this.#ports.post({ kind: "resynced" });
    this.#ports.events.onWell(news);
    this.#asking.abort();
  }

  async #removeFile(): Promise<void> {
    if (this.#hasFile) await removeFence(this.#opened.disk);
    this.#hasFile = false;
  }

  get isFenced(): boolean {
    return this.#fence !== null;
  }

  /** Whether others may copy this state. A copy of a wrong state would count as another vote for it. */
  get isTrusted(): boolean {
    return this.#fence === null && this.#divided === null;
  }

  /** Why this replica serves no requests; null if it does. */
  get reason(): Words | null {
    const fence = this.#fence;
    if (fence === null) return null;
    if (fence.cause === "replay" || fence.cause === "doubt") return replayDiffers(fence);
    return say`${differsFrom(fence)}, so it serves no requests: ask another ${REPLICA}`;
  }

  get alarms(): readonly Words[] {
    const fence = this.#fence;
    if (fence?.cause === "replay" || fence?.cause === "doubt") return [replayDiffers(fence)];
    if (fence !== null) return [fault("DIVERGED", differsFrom(fence), ": ", untilCopied(fence))];
    return this.#divided?.isOpen === false ? [noMajority(this.#divided.slot)] : [];
  }

  #tell(): void {
    for (const text of this.alarms) this.#ports.events.onFault(text);
  }

  stop(): void {
    this.#isStopped = true;
    this.#asking.abort();
  }

  /** Call `stop` first. */
  async close(): Promise<void> {
    await this.#steps;
  }
}

function differsFrom({ slot, cause }: OwnFence): Words {
  if (cause === "operator") return say`the operator has chosen another state than this ${REPLICA}'s`;
  const since = slot === 0 ? "" : ` after slot ${slot}`;
  return say`the state of this ${REPLICA} differs from the majority's${since}`;
}

/** For a fence that the start has found. A majority has several members, and a damaged file has no slot. */
function ownFenceOf(fence: Fence): OwnFence {
  const { slot, members } = fence;
  if (members.length === 1) return { ...fence, cause: "operator" };
  if (members.length > 1 || slot === 0) return { ...fence, cause: "majority" };
  // The file has no digest, so only a replica that knows the slot by other means will do.
  return { ...fence, cause: "doubt", past: { slot, digest: 0 } };
}

function replayDiffers({ slot, cause }: OwnFence): Words {
  const what =
    cause === "replay"
      ? `replaying the log up to slot ${slot} gives another state than before this start`
      : say`this ${REPLICA} has caught up to slot ${slot} with a program that gives another ${REPLICA} a different state than before`;
  return fault(
    "REPLAY_DIFFERS",
    say`${what}, probably because a command was edited: it serves no requests until it has copied the earlier state. `,
    say`If no ${REPLICA} has that, start the previous program on the one whose replay differs at the highest slot, and `,
    say`close it in order before you deploy again; to accept the new state instead, ${advice("acceptReplay")}`,
  );
}

function noMajority(slot: Slot): Words {
  return fault(
    "DIVIDED",
    say`the states of the ${REPLICA}s differ after slot ${slot}, and no majority agrees on one: start the ${REPLICA}s that are `,
    say`down; if none is, ${advice("keepState")}`,
  );
}
