// Decides what a witness keeps (W3, W4). Once a second it asks the leader how much all replicas with a state have, and
// drops that. While one of them is away, it keeps the values that it voted for, and those around them. If its log grows
// too long, it fetches a snapshot, which takes the place of the log before it.
import { ByteReader, ByteWriter, bytesEqual } from "../../../base/bytes.js";
import type { ReplicaId, Slot } from "../../../paxos/terms/ballot.js";
import type { Event } from "../../../paxos/terms/event.js";
import { holdersOf } from "../../../paxos/terms/membership.js";
import type { PeerMessage } from "../../wire/peer-message.js";
import { Unavailable } from "../calls/errors.js";
import type { Clock } from "../ports.js";
import type { SnapshotInfo } from "../snapshots/format.js";
import type { Opened } from "../startup/open-directory.js";
import { decodeMeta, periodsOf, type StateMeta } from "../state/meta.js";
import { metaForWitness, type WitnessState } from "../state/witness-state.js";
import type { Core } from "./command-path.js";
import type { Timed } from "./due-timer.js";

const LOOK_MS = 1000;
const NEVER = Number.POSITIVE_INFINITY;

export interface KeeperPorts {
  readonly core: Core;
  readonly clock: Clock;
  /** The log may be this long. */
  readonly mostBytes: number;
  askLeader(question: Uint8Array): Promise<Uint8Array>;
  send(to: readonly ReplicaId[], message: PeerMessage): void;
  post(event: Event): void;
  /** More of the log may be dropped. */
  onDroppable(): void;
  onDeadline(): void;
  onBroken(error: Error): void;
}

export class WitnessKeeper<C, R, Q, A> implements Timed {
  readonly #opened: Opened<C, R, Q, A>;
  readonly #state: WitnessState;
  readonly #ports: KeeperPorts;
  #isStopped = false;
  #jumping: Promise<void> | null = null;
  #looking: Promise<void> = Promise.resolve();
  /** Whether it has everything that it could not get from a replica with a state. Then it may ask for the rest. */
  #isLevel = false;
  /** The value of `isLearning` at the last look. */
  #wasLearning = false;
  /** The least size of the log since the last snapshot came. */
  #leastBytes = 0;
  deadline: number;

  constructor(opened: Opened<C, R, Q, A>, state: WitnessState, ports: KeeperPorts) {
    this.#opened = opened;
    this.#state = state;
    this.#ports = ports;
    this.deadline = ports.clock.now() + LOOK_MS;
  }

  /** Whether this witness asks for values that it has not voted for: only for those around its votes. */
  get isLearning(): boolean {
    return this.#isLevel && this.#ports.core.isHolding;
  }

  elapse(now: number): void {
    if (now < this.deadline || this.#isStopped) return;
    this.deadline = NEVER;
    const { clock, onDeadline, onBroken } = this.#ports;
    this.#looking = this.#look().then(
      () => {
        this.deadline = clock.now() + LOOK_MS;
        onDeadline();
      },
      (error: Error) => {
        if (!this.#isStopped) onBroken(error);
      },
    );
  }

  async #look(): Promise<void> {
    const { askLeader, onDroppable } = this.#ports;
    const answer = await askLeader(new Uint8Array(0)).catch((error) => {
      if (error instanceof Unavailable) return null;
      throw error;
    });
    const told = answer === null ? null : decodeHeld(answer);
    if (told === null || this.#isStopped) return;
    this.#state.neededAfter = Math.max(this.#state.neededAfter, told.upTo);
    await this.#follow(told);
    if (this.isLearning && !this.#wasLearning) this.#ports.post({ kind: "mayLearn" });
    this.#wasLearning = this.isLearning;
    const { snapshots } = this.#opened.held;
    for (const info of snapshots.all) if (info.slot <= told.upTo) await snapshots.remove(info);
    onDroppable();
    this.#limit();
  }

  /** Skips what all others have, if there is a reason to write that down. */
  async #follow({ upTo, meta }: HeldByAll): Promise<void> {
    const { executor, rebuildUpTo, wal } = this.#opened;
    const isBehind = upTo > executor.appliedUpTo;
    // The history grows with every slot, which is no reason to write.
    const isNews = !bytesEqual(metaForWitness({ ...decodeMeta(meta)!, history: undefined }), this.#meta());
    // Even without votes: a damaged segment stays, with all later ones, until the slots that it might hold are skipped.
    const freesSegments = wal.compactable(upTo, 0) > executor.appliedUpTo;
    const isRebuilding = executor.appliedUpTo < rebuildUpTo;
    if (isBehind && (this.#ports.core.isHolding || isNews || isRebuilding || freesSegments)) {
      await this.#jump(upTo, meta);
    }
    this.#isLevel = upTo <= executor.appliedUpTo;
  }

  #meta(): Uint8Array {
    const { memberships, roster } = this.#opened.executor;
    return metaForWitness({
      periods: memberships === null ? undefined : periodsOf(memberships),
      roster: roster ?? undefined,
    });
  }

  /** One at a time: the leader's answer and a snapshot can arrive together. */
  async #jump(slot: Slot, meta: Uint8Array): Promise<void> {
    while (this.#jumping !== null) await this.#jumping;
    this.#jumping = this.#skipTo(slot, meta).finally(() => {
      this.#jumping = null;
    });
    await this.#jumping;
  }

  /** As if a snapshot of the state after `slot` were installed, but without the state. */
  async #skipTo(slot: Slot, meta: Uint8Array): Promise<void> {
    const { executor, committer, wal, space } = this.#opened;
    executor.isReplacing = true;
    let isReplaced = false;
    try {
      await committer.suspend();
      if (slot <= executor.appliedUpTo) return;
      await space.allocate("the state", () => this.#state.commit(slot, meta));
      await wal.compact(slot);
      executor.jump(slot, decodeMeta(meta)!);
      isReplaced = true;
      this.#ports.post({
        kind: "installed",
        upTo: slot,
        ...(executor.memberships !== null && { memberships: executor.memberships }),
      });
    } finally {
      committer.resume(isReplaced ? slot : 0);
      executor.isReplacing = false;
    }
  }

  /** If the log is too long, a snapshot is to take its place. */
  #limit(): void {
    const { core, send } = this.#ports;
    // After a restart, only the log tells what was dropped already. An older snapshot would free nothing.
    const slot = Math.max(this.#keptAfter, this.#opened.wal.compactedUpTo) + 1;
    this.#leastBytes = Math.min(this.#leastBytes, this.#opened.wal.size);
    if (!this.#isTooLong || this.#opened.executor.appliedUpTo < slot || core.leader === 0) return;
    send([core.leader], { kind: "snapshotRequest", slot, bytes: 0, sum: 0, offset: 0 });
  }

  /**
   * The log may grow as long as the last snapshot, so that a large state is not fetched all the time. Only growth since
   * that snapshot counts, because the log stays long while another replica is still reading it.
   */
  get #isTooLong(): boolean {
    const { wal, held } = this.#opened;
    const most = Math.max(this.#ports.mostBytes, held.snapshots.newest?.bytes ?? 0);
    return wal.size > most && wal.size > this.#leastBytes + most / 2;
  }

  /** The log up to here can be dropped. */
  get #keptAfter(): Slot {
    return Math.max(this.#state.neededAfter, this.#opened.held.snapshots.newest?.slot ?? 0);
  }

  /** Whether a snapshot of the state after `slot` is of use here. */
  isWanted(slot: Slot): boolean {
    const isNext = this.isLearning && slot > this.#opened.executor.appliedUpTo;
    return slot > this.#keptAfter && (this.#isTooLong || isNext);
  }

  /** The file stays as it is, for a replica that needs it. */
  async keep(info: SnapshotInfo): Promise<void> {
    const { snapshots } = this.#opened.held;
    const { meta } = await snapshots.load(info);
    const decoded: StateMeta | null = decodeMeta(meta);
    if (decoded !== null && info.slot > this.#opened.executor.appliedUpTo) {
      await this.#jump(info.slot, metaForWitness(decoded));
    }
    this.#leastBytes = this.#opened.wal.size;
    for (const old of snapshots.all.slice(0, -1)) {
      if (!snapshots.isFetched(old.slot)) await snapshots.remove(old);
    }
    this.#ports.onDroppable();
  }

  stop(): void {
    this.#isStopped = true;
  }

  async close(): Promise<void> {
    await this.#looking;
  }
}

interface HeldByAll {
  /** Every replica with a state has everything up to this slot on disk, and knows that it is chosen. */
  readonly upTo: Slot;
  readonly meta: Uint8Array;
}

/** At the leader. `isSettled`: the former voters are not needed any more. */
export function heldByAll<C, R, Q, A>(
  core: Core,
  { executor }: Opened<C, R, Q, A>,
  isSettled: boolean,
): Uint8Array {
  if (!core.isLeading) throw new Unavailable("this replica does not lead");
  const { memberships, roster, history } = executor;
  const { first, firstFrom, newest } = core.memberships;
  const holders = [...(isSettled ? [] : holdersOf(first)), ...holdersOf(newest.membership)];
  const upTo = Math.min(executor.appliedUpTo, ...holders.map((holder) => core.syncedUpTo(holder)));
  const writer = ByteWriter.forShort();
  // Who voted before that is not known any more.
  writer.varint(upTo + 1 < firstFrom ? 0 : upTo);
  writer.bytes(metaForWitness({ periods: periodsOf(memberships!), roster: roster ?? undefined, history }));
  return writer.take();
}

function decodeHeld(bytes: Uint8Array): HeldByAll | null {
  const reader = new ByteReader(bytes);
  const upTo = reader.varint();
  const meta = reader.bytes().slice();
  return reader.failed || decodeMeta(meta) === null ? null : { upTo, meta };
}
