// Serves replicas that need values no longer in the log (L4): offers them a snapshot, writes one if there is none, and
// sends the pieces they request. Rule: while a replica may be fetching a snapshot, the log is kept from its slot on,
// because that is what the replica needs next. If a snapshot arrives damaged, its file is checked here, and replaced if
// necessary.
import { isNoSpace } from "../../../base/no-space.js";
import type { ReplicaId, Slot } from "../../../paxos/terms/ballot.js";
import type { PeerMessage } from "../../wire/peer-message.js";
import type { SnapshotRequestMessage } from "../../wire/snapshot-messages.js";
import { Unavailable } from "../calls/errors.js";
import { REPLICA_SIZES, type ReplicaSizes } from "../sizes.js";
import type { StateSnapshot } from "../status.js";
import { SnapshotCheck } from "./check.js";
import type { SnapshotFiles } from "./files.js";
import { isSame, type SnapshotInfo } from "./format.js";
import { MAX_READER_PAUSE_MS } from "./log-readers.js";
import { PiecePace } from "./piece-pace.js";

/** If nobody has requested a snapshot for so long, neither it nor the log after it is needed any more. */
const KEPT_MS = MAX_READER_PAUSE_MS;
/** How often to check whether old snapshots that are being fetched take space that something else needs. */
const LOOK_MS = 1000;
const NEVER = Number.POSITIVE_INFINITY;
/** In place of the id of a replica that fetches a snapshot. */
const THIS_PROGRAM = 0;

/** The current state. */
export interface Captured {
  readonly slot: Slot;
  readonly meta: Uint8Array;
  readonly chunks: AsyncIterable<Uint8Array>;
}

export interface SnapshotSenderPorts {
  readonly files: SnapshotFiles;
  readonly sizes?: ReplicaSizes;
  /** The snapshots are the durable state of the machine, which writes and deletes them itself. */
  readonly areMachines: boolean;
  /** The log no longer has the slots up to this one. An older snapshot is of no use. */
  compactedUpTo(): Slot;
  appliedUpTo(): Slot;
  /** Within a slot, the state cannot be captured. */
  readonly execution: { readonly isInSlot: boolean; afterSlot(task: () => void): void };
  /** Null: there is no state yet, or it is being replaced. */
  capture(): Captured | null;
  /** If `areMachines`: makes the machine write a snapshot soon. Call `made` after that. */
  hasten(): void;
  /** There is not enough disk space for the log, the state or the reserve. */
  isLacking(): boolean;
  /** If `areMachines`: a file was damaged and has been set aside. */
  onLost(): void;
  /** Whether other replicas may have the state. */
  isTrusted(): boolean;
  send(to: readonly ReplicaId[], message: PeerMessage): void;
  now(): number;
  onFault(text: string): void;
  /** A write has failed, so the replica must stop. */
  onFailed(error: Error): void;
  /** There was no disk space for a snapshot. Whoever needs it asks again. */
  onNoRoom(error: Error): void;
}

export class SnapshotSender {
  readonly #ports: SnapshotSenderPorts;
  readonly #pieceBytes: number;
  /** When the snapshot of a slot was last offered or requested. */
  readonly #usedAt = new Map<Slot, number>();
  /**
   * If `areMachines`: which snapshot each replica has requested last, and when. Keys below 0 are from before the start.
   */
  readonly #fetched: Map<ReplicaId, { readonly slot: Slot; readonly at: number }>;
  /** The slot of the snapshot of which each replica has last requested a piece. */
  readonly #requested = new Map<ReplicaId, Slot>();
  /** By slot: how many callers of `fresh` still want the snapshot. Infinite once another replica may want it. */
  readonly #holders = new Map<Slot, number>();
  #lookAt = NEVER;
  /** Replicas that get the next snapshot, with the slot that it must reach. */
  #waiting = new Map<ReplicaId, Slot>();
  #making: Promise<void> | null = null;
  /** Slot of the snapshot that is being written, or was last. */
  #madeSlot: Slot = 0;
  readonly #check: SnapshotCheck;
  /**
   * Replicas for which a piece is being read, with the last request that came meanwhile. It replaces earlier ones,
   * which the replica no longer waits for.
   */
  readonly #serving = new Map<ReplicaId, SnapshotRequestMessage | null>();
  readonly #paces = new Map<ReplicaId, PiecePace>();
  /** Slot of the snapshot that is being installed here, or 0. */
  #installing: Slot = 0;
  /** File operations that must end before the directory is closed. */
  readonly #inFlight = new Set<Promise<void>>();
  #isStopped = false;
  /** Pieces sent since the start. */
  pieces = 0;

  constructor(ports: SnapshotSenderPorts) {
    this.#ports = ports;
    this.#pieceBytes = (ports.sizes ?? REPLICA_SIZES).pieceBytes;
    this.#fetched = new Map();
    this.#check = new SnapshotCheck({
      files: ports.files,
      now: () => ports.now(),
      onFault: (text) => ports.onFault(text),
      onDamaged: ({ slot }) => {
        this.#forget(slot);
        if (ports.areMachines) ports.onLost();
      },
      onChecked: () => this.#offerAll(),
      onFailed: (error) => ports.onFailed(error),
    });
    ports.files.isFetched = (slot) => [...this.#fetched.values()].some((fetched) => fetched.slot === slot);
    // They may have been offered before the start. A machine keeps more than two only because they were being fetched.
    const { all } = ports.files;
    for (const { slot } of ports.areMachines ? all.slice(0, -2) : all) {
      this.#share(slot, ports.now());
      if (ports.areMachines) this.#keep(-slot, slot);
    }
  }

  /** The log must be kept after this slot. Infinity: nobody is fetching anything. */
  get keepFrom(): Slot {
    let lowest = NEVER;
    for (const slot of this.#usedAt.keys()) lowest = Math.min(lowest, slot);
    return lowest;
  }

  /** When to call `tidy`. */
  get deadline(): number {
    let earliest = NEVER;
    // Nothing is tidied while a snapshot is being written, so a deadline would pass again and again.
    if (this.#making !== null) return earliest;
    for (const at of this.#usedAt.values()) earliest = Math.min(earliest, at + KEPT_MS);
    return Math.min(earliest, this.#lookAt);
  }

  /** `to` needs slots that the log no longer has, or the state after slot `atLeast` or a later one. */
  offer(to: ReplicaId, atLeast: Slot = 0): void {
    if (this.#isStopped || !this.#ports.isTrusted() || this.#tell(to, atLeast)) return;
    // The other replica will ask again.
    if (this.#ports.appliedUpTo() < atLeast) return;
    this.#waiting.set(to, atLeast);
    this.#make();
    if (this.#making === null || this.#madeSlot < atLeast) return;
    // Otherwise it would ask the other replicas, which would all write their states.
    this.#ports.send([to], { kind: "snapshotOffer", slot: this.#madeSlot, bytes: 0, sum: 0 });
  }

  /** Offers a snapshot, if one is new enough, as soon as it is known to be intact. */
  #tell(to: ReplicaId, atLeast: Slot): boolean {
    const { all, newest } = this.#ports.files;
    // The log must continue where it ends.
    const leastSlot = Math.max(atLeast, this.#ports.compactedUpTo());
    // The offer of a newer one could arrive just after the installation, and start a second copy (L6).
    const begun = all.find(({ slot }) => slot === this.#requested.get(to) && this.#usedAt.has(slot));
    const info = begun !== undefined && begun.slot >= leastSlot ? begun : newest;
    if (info === null || info.slot < leastSlot) return false;
    this.#share(info.slot, this.#ports.now());
    if (this.#isDoubtful(info)) this.#waiting.set(to, atLeast);
    else this.#ports.send([to], { kind: "snapshotOffer", ...info });
    return true;
  }

  /** Whether the file is being checked, which is done first if it was written before the start. */
  #isDoubtful(info: SnapshotInfo): boolean {
    return this.#check.isOf(info) || (!this.#ports.files.isChecked(info) && this.#check.begin(info));
  }

  /** Offers a snapshot to all replicas that wait for one, and writes one if there is none. */
  #offerAll(): void {
    const waiting = this.#waiting;
    this.#waiting = new Map();
    for (const [to, atLeast] of waiting) this.offer(to, atLeast);
  }

  /** A snapshot has been written. A replica for which it is too old asks again. */
  made(): void {
    const waiting = this.#waiting;
    if (waiting.size === 0 || !this.#ports.isTrusted()) return;
    this.#waiting = new Map();
    for (const [to, atLeast] of waiting) this.#tell(to, atLeast);
  }

  #make(): void {
    if (this.#making !== null || this.#isStopped) return;
    if (this.#ports.areMachines) {
      this.#ports.hasten();
      return;
    }
    const { execution } = this.#ports;
    if (execution.isInSlot) {
      this.#madeSlot = this.#ports.appliedUpTo() + 1;
      this.#making = new Promise((resolve) =>
        execution.afterSlot(() => {
          this.#making = null;
          this.#make();
          resolve(this.#making ?? undefined);
        }),
      );
      return;
    }
    const captured = this.#ports.capture();
    if (captured === null) return;
    const { slot, meta, chunks } = captured;
    this.#madeSlot = slot;
    this.#usedAt.set(slot, this.#ports.now());
    this.#making = this.#ports.files.write(slot, meta, chunks).then(
      () => {
        this.#making = null;
        this.made();
      },
      (error: Error) => {
        this.#making = null;
        this.#forget(slot);
        if (isNoSpace(error)) this.#ports.onNoRoom(error);
        else this.#ports.onFailed(error);
      },
    );
  }

  /** A snapshot of the state after slot `wanted`, or a later one. */
  async fresh(wanted: Slot = this.#ports.appliedUpTo()): Promise<StateSnapshot> {
    const { files, areMachines } = this.#ports;
    const { newest } = files;
    if (newest !== null && newest.slot >= wanted && this.#isDoubtful(newest)) await this.#check.idle();
    // A snapshot that is already being written may be too old.
    for (let tried = 0; tried < 2 && (files.newest?.slot ?? 0) < wanted; tried += 1) {
      await this.#making;
      if ((files.newest?.slot ?? 0) < wanted) this.#make();
      await this.#making;
    }
    const info = files.newest;
    if (info === null || info.slot < wanted) {
      throw new Unavailable(
        "no snapshot of the state can be made now: try again, here or elsewhere in the cluster",
      );
    }
    this.#usedAt.set(info.slot, this.#ports.now());
    this.#holders.set(info.slot, (this.#holders.get(info.slot) ?? 0) + 1);
    // Otherwise it could be removed before the caller has begun to read it.
    if (areMachines) this.#keep(THIS_PROGRAM, info.slot);
    return {
      slot: info.slot,
      bytes: info.bytes,
      pieces: this.#piecesOf(info, false),
      lentPieces: this.#piecesOf(info, true),
    };
  }

  /** A caller of `fresh` is done with the snapshot. Unless somebody else may want it, the next `tidy` deletes it. */
  release(slot: Slot): void {
    const holders = this.#holders.get(slot);
    if (holders === undefined) return;
    this.#holders.set(slot, holders - 1);
    if (holders === 1) this.#usedAt.set(slot, this.#ports.now() - KEPT_MS);
  }

  #share(slot: Slot, now: number): void {
    this.#usedAt.set(slot, now);
    this.#holders.set(slot, Number.POSITIVE_INFINITY);
  }

  #forget(slot: Slot): void {
    this.#usedAt.delete(slot);
    this.#holders.delete(slot);
  }

  async *#piecesOf(info: SnapshotInfo, areLent: boolean): AsyncGenerator<Uint8Array> {
    const { files, now } = this.#ports;
    let left = info.bytes;
    for await (const piece of files.pieces(info, this.#pieceBytes, areLent)) {
      // If the reader is so slow that the file has been deleted, it can still read the open file.
      if (this.#usedAt.has(info.slot)) this.#usedAt.set(info.slot, now());
      left -= piece.length;
      yield piece;
    }
    if (left > 0) throw new Unavailable("the snapshot has become shorter: ask for another one");
  }

  /** Another replica's snapshot of `slot` is being installed. Its file is needed until `received` is called. */
  installs(slot: Slot): void {
    this.#installing = slot;
  }

  /** The installation has ended, successfully or not. Other replicas may fetch the file for a while. */
  received(slot: Slot): void {
    this.#installing = 0;
    if (!this.#ports.areMachines) this.#share(slot, this.#ports.now());
  }

  /**
   * Slowly checks the snapshots of the machine, which otherwise nobody reads until they are needed. Rejects if the
   * replica must stop.
   */
  async scrub(pause: () => Promise<void>): Promise<void> {
    if (!this.#ports.areMachines) return;
    for (const info of this.#ports.files.all) await this.#check.scrub(info, pause);
  }

  /** Nothing new is started from now on. */
  stop(): void {
    this.#isStopped = true;
    this.#check.stop();
  }

  /** Resolves when no snapshot is being written, so that nothing reads the state. */
  async idle(): Promise<void> {
    await this.#making;
  }

  /** Call after `stop`. Resolves when everything has ended except a scrub, whose caller waits for it. */
  async close(): Promise<void> {
    await this.#check.idle();
    await this.#making;
    await Promise.all(this.#inFlight);
  }

  /** `step` handles its own errors. */
  #begun(step: Promise<void>): void {
    const done = step.finally(() => this.#inFlight.delete(done));
    this.#inFlight.add(done);
  }

  asked(from: ReplicaId, message: SnapshotRequestMessage): void {
    const { files, now, isTrusted } = this.#ports;
    const { slot, bytes, sum, offset } = message;
    if (this.#isStopped || !isTrusted()) return;
    const info = { slot, bytes, sum };
    if (!files.all.some((held) => isSame(held, info))) {
      this.offer(from, bytes === 0 ? slot : 0);
      return;
    }
    this.#share(slot, now());
    if (offset >= bytes) {
      this.#requested.delete(from);
      this.#doubted(info, from);
      return;
    }
    this.#requested.set(from, slot);
    if (this.#ports.areMachines) this.#keep(from, slot);
    if (this.#serving.has(from)) {
      this.#serving.set(from, message);
      return;
    }
    this.#serving.set(from, null);
    const served = this.#serve(from, message).then(
      () => this.#served(from, message),
      (error: Error) => {
        this.#serving.delete(from);
        if (this.#doubted(info, from)) return;
        this.#ports.onFault(`cannot read the snapshot of slot ${slot}: ${error.message}`);
      },
    );
    this.#begun(served);
  }

  /** Sends the requested piece, and more if the link is fast enough. */
  async #serve(from: ReplicaId, message: SnapshotRequestMessage): Promise<void> {
    const { files, now, isTrusted } = this.#ports;
    const { slot, bytes, sum } = message;
    const info = { slot, bytes, sum };
    const pace = this.#paces.get(from) ?? new PiecePace(this.#pieceBytes);
    this.#paces.set(from, pace);
    let offset = message.offset;
    let length = pace.next(info, offset, now());
    // A request that has come meanwhile may be for something else.
    while (this.#serving.get(from) === null && isTrusted() && !this.#isStopped) {
      if (length === 0) {
        offset = pace.end;
        length = pace.more(now());
      }
      if (length === 0) return;
      const data = await files.read(info, offset, length);
      this.pieces += 1;
      this.#ports.send([from], { kind: "snapshotChunk", ...info, offset, data });
      // The file ends here or cannot be read any further. If the receiver needs more, it requests it.
      if (data.length < length) return;
      length = 0;
    }
  }

  #served(from: ReplicaId, message: SnapshotRequestMessage): void {
    const next = this.#serving.get(from) ?? null;
    this.#serving.delete(from);
    if (next !== null && (next.offset !== message.offset || !isSame(next, message))) this.asked(from, next);
  }

  /**
   * The snapshot arrived damaged at `from`, or cannot be read. Returns whether the file is being checked; `from` gets
   * an offer afterwards.
   */
  #doubted(info: SnapshotInfo, from: ReplicaId): boolean {
    const isRead = this.#check.begin(info);
    if (isRead) this.#waiting.set(from, 0);
    return isRead;
  }

  /** Only one snapshot per replica is kept: otherwise replicas that come and go could fill the disk. */
  #keep(from: ReplicaId, slot: Slot): void {
    const now = this.#ports.now();
    this.#fetched.set(from, { slot, at: now });
    this.#lookAt = Math.min(this.#lookAt, now + LOOK_MS);
  }

  #look(now: number): void {
    if (now < this.#lookAt) return;
    const { files, isLacking, onFailed } = this.#ports;
    for (const [from, { at }] of this.#fetched) {
      if (isLacking() || now >= at + KEPT_MS) this.#fetched.delete(from);
    }
    this.#lookAt = this.#fetched.size === 0 ? NEVER : now + LOOK_MS;
    this.#begun(files.removeOld().catch((error: Error) => onFailed(error)));
  }

  /** Gives up snapshots that nobody has requested for a long time. */
  tidy(now: number): void {
    this.#look(now);
    const { files, areMachines } = this.#ports;
    for (const [slot, at] of this.#usedAt) {
      if (now < at + KEPT_MS || this.#making !== null) continue;
      const info = files.all.find((held) => held.slot === slot);
      // It is being installed, or checked for a replica that waits for it.
      if (slot === this.#installing || (info !== undefined && this.#check.isOf(info))) {
        this.#usedAt.set(slot, now);
        continue;
      }
      this.#forget(slot);
      if (areMachines || info === undefined) continue;
      this.#begun(files.remove(info).catch((error: Error) => this.#ports.onFailed(error)));
    }
  }
}
