// What happens when the states of the replicas differ (C1), from top to bottom. If a majority agrees on another state
// than this replica's, this replica is fenced: it stops serving, saves that on disk, copies the state of one of that
// majority, and serves again. If no majority agrees, there is only an alarm.
// Rule: the file `diverged` exists from before the state is touched until the right one is on disk.

import { newAbortion } from "../../../base/cancel.js";
import { sleep } from "../../../base/wait.js";
import type { ReplicaId, Slot } from "../../../paxos/terms/ballot.js";
import type { Event } from "../../../paxos/terms/event.js";
import type { Notice } from "../../../paxos/terms/outbox.js";
import { fault, type Words } from "../../faults/sentence.js";
import type { Disk } from "../../wal/disk.js";
import type { DiskSpace } from "../../wal/disk-space.js";
import type { Clock, EngineEvents, Network } from "../ports.js";
import type { Committer } from "../state/committer.js";
import { type Fence, removeFence, untilCopied, writeFence } from "./fence-file.js";

const ASK_AGAIN_MS = 500;

/** The parts of the data directory that a fence concerns. */
export interface FencedStorage {
  readonly identity: { readonly replica: ReplicaId };
  readonly disk: Disk;
  readonly space: Pick<DiskSpace, "allocate">;
  /** What the start has found. */
  readonly fence: Fence | null;
  readonly wal: { readonly compactedUpTo: Slot };
  readonly executor: { isFenced: boolean; readonly appliedUpTo: Slot };
  readonly committer: Pick<Committer, "suspend">;
  readonly held: {
    readonly snapshots: { readonly all: readonly object[]; remove(info: object): Promise<void> };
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
  isFetching(): boolean;
  post(event: Event): void;
  /** Rejects all requests that are waiting. */
  refuseAll(reason: string): void;
}

export class Divergence {
  readonly #opened: FencedStorage;
  readonly #ports: DivergencePorts;
  /** Null unless a majority agrees on another state. */
  #fence: Fence | null = null;
  /** Another state may take the place of the wrong one. */
  #isReplaceable = false;
  /** Null unless some states differ without a majority. `isOpen`: missing digests may still decide. */
  #divided: { readonly slot: Slot; readonly isOpen: boolean } | null;
  #healing: Promise<void> = Promise.resolve();
  /** Ends the pauses between the requests for a snapshot. */
  #asking = newAbortion();
  #isStopped = false;
  /** How often this replica was fenced since it started. */
  fences = 0;

  constructor(opened: FencedStorage, ports: DivergencePorts) {
    this.#opened = opened;
    this.#ports = ports;
    this.#divided = null;
  }

  /** A replica that was fenced when it stopped still is. */
  start(): void {
    const { fence } = this.#opened;
    if (fence === null) return;
    this.#ports.post({ kind: "fenced", members: fence.members });
    this.#begin(fence);
  }

  onNotice(notice: Notice & { readonly kind: "diverged" | "divided" }): void {
    if (notice.kind === "divided") {
      this.#divided = notice.slot === 0 ? null : notice;
      this.#tell();
    } else if (this.#fence === null) {
      this.fences += 1;
      this.#begin({ slot: notice.slot, members: notice.members });
    }
  }

  #begin(fence: Fence): void {
    this.#fence = fence;
    this.#isReplaceable = false;
    this.#opened.executor.isFenced = true;
    this.#tell();
    this.#ports.refuseAll(this.reason!);
    this.#healing = this.#healing
      .then(() => this.#heal(fence))
      .catch((error: Error) => {
        if (!this.#isStopped) this.#ports.events.onBroken(error);
      });
  }

  async #heal(fence: Fence): Promise<void> {
    const { disk, space, committer, held } = this.#opened;
    if (fence !== this.#opened.fence)
      await space.allocate("the file diverged", () => writeFence(disk, fence));
    await committer.suspend();
    await this.#ports.idle();
    for (const info of held.snapshots.all) await held.snapshots.remove(info);
    this.#isReplaceable = true;
    this.#asking = newAbortion();
    for (let turn = 0; this.#fence === fence && !this.#isStopped; turn += 1) {
      this.#askFor(turn);
      await sleep(this.#ports.clock, ASK_AGAIN_MS, this.#asking.signal);
    }
    if (this.#fence !== fence) await removeFence(disk);
  }

  /** Asks one replica at a time, because each would write a snapshot. */
  #askFor(turn: number): void {
    const linked = this.#ports.linked();
    const sources = this.#sources.filter((source) => linked.includes(source));
    if (sources.length === 0 || this.#ports.isFetching()) return;
    const slot = this.#leastSlot;
    const to = [sources[turn % sources.length]!];
    this.#ports.network.send(to, { kind: "snapshotRequest", slot, bytes: 0, sum: 0, offset: 0 });
  }

  /** If the file `diverged` is damaged, any other replica will do. */
  get #sources(): readonly ReplicaId[] {
    const members = this.#fence?.members ?? [];
    const { replica } = this.#opened.identity;
    return (members.length > 0 ? members : this.#ports.members()).filter((member) => member !== replica);
  }

  /** The new state must include the slots that the log no longer has (L5). */
  get #leastSlot(): Slot {
    const { executor, wal } = this.#opened;
    return Math.max(1, executor.appliedUpTo, wal.compactedUpTo);
  }

  /** Whether to fetch a snapshot of the state after `slot` from `from`. */
  isWanted(from: ReplicaId, slot: Slot): boolean {
    if (this.#fence === null) return slot > this.#opened.executor.appliedUpTo;
    return this.#isReplaceable && slot >= this.#leastSlot && this.#sources.includes(from);
  }

  /** Called when such a snapshot has been installed durably. */
  healed(): void {
    this.#fence = null;
    this.#ports.post({ kind: "resynced" });
    this.#ports.events.onWell("the state of this member matches the majority again");
    this.#asking.abort();
  }

  get isFenced(): boolean {
    return this.#fence !== null;
  }

  /** Whether others may copy this state. A copy of a wrong state would count as another vote for it. */
  get isTrusted(): boolean {
    return this.#fence === null && this.#divided === null;
  }

  /** Why this replica serves no requests; null if it does. */
  get reason(): string | null {
    if (this.#fence === null) return null;
    return `${differsFrom(this.#fence)}, so it serves no requests: ask another member`;
  }

  get alarms(): readonly Words[] {
    const alarms: Words[] = [];
    if (this.#fence !== null)
      alarms.push(fault("DIVERGED", differsFrom(this.#fence), ": ", untilCopied(this.#fence)));
    if (this.#divided?.isOpen === false) {
      alarms.push(
        `the states of the members differ after slot ${this.#divided.slot}, and no majority agrees on one: start the ` +
          "members that are down; if none is, find out whose state is right and restore the cluster from a snapshot of it",
      );
    }
    return alarms;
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
    await this.#healing;
  }
}

function differsFrom({ slot }: Fence): string {
  const since = slot === 0 ? "" : ` after slot ${slot}`;
  return `the state of this member differs from the majority's${since}`;
}
