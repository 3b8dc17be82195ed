// Fetches a snapshot from another replica when the log no longer has the entries that this one needs (L4). Several
// pieces are requested at a time, and requested again if they do not arrive. If a piece is damaged, the sender is told,
// because its file may be damaged although its state is fine, and the whole snapshot is fetched again, from whichever
// replica offers one next.

import { isNoSpace } from "../../../base/no-space.js";
import type { ReplicaId, Slot } from "../../../paxos/terms/ballot.js";
import { fault, replicaOf, say, type Words } from "../../faults/sentence.js";
import type { PeerMessage } from "../../wire/peer-message.js";
import type { SnapshotChunkMessage, SnapshotOfferMessage } from "../../wire/snapshot-messages.js";
import type { SnapshotFiles } from "./files.js";
import { isSame, SMALLEST_FILE, SnapshotDamaged, type SnapshotInfo } from "./format.js";
import type { Incoming } from "./incoming-snapshot.js";
import { MOST_IN_FLIGHT } from "./piece-pace.js";

/** How long to wait for a piece before requesting it again. */
const AGAIN_MS = 500;
/** The wait doubles up to this if nothing comes: on a slow link the piece may still be on its way. */
const LONGEST_MS = 4_000;
/** A sender that has sent nothing for so long may be replaced by another one. */
const SILENT_MS = 2_000;
const NEVER = Number.POSITIVE_INFINITY;

export interface SnapshotReceiverPorts {
  readonly files: SnapshotFiles;
  /** The machine copies a snapshot into a store of its own. */
  readonly isCopied?: boolean;
  /** Whether the state after `slot` from `from` would be better than the own one. */
  isWanted(from: ReplicaId, slot: Slot): boolean;
  /** The connected replicas. */
  linked(): readonly ReplicaId[];
  /** Replaces the own state with that of a complete snapshot. */
  install(info: SnapshotInfo): Promise<void>;
  send(to: readonly ReplicaId[], message: PeerMessage): void;
  now(): number;
  onFault(text: Words): void;
  /** Throws if this replica needs the disk space for something else. */
  checkRoom(): void;
  /** The disk is full. The snapshot will be offered again. */
  onNoRoom(error: Error): void;
  onFailed(error: Error): void;
}

interface Fetch {
  readonly info: SnapshotInfo;
  from: ReplicaId;
  /** Null while the file is being opened, and once it is complete. */
  incoming: Incoming | null;
  /** A disk operation or the installation is running. */
  isBusy: boolean;
  /** The snapshot is no longer wanted. */
  isVoid: boolean;
  /** When the last piece was requested, and how long to wait before requesting it again. */
  askedAt: number;
  waitMs: number;
  /** Offset of the last request. */
  askedOffset: number;
  /** When the last intact piece arrived. */
  heardAt: number;
  /** Consecutive pieces that arrived while the previous one was being written. */
  waiting: SnapshotChunkMessage[];
}

/** Where a snapshot comes from. */
interface Source {
  readonly from: ReplicaId;
  readonly slot: Slot;
  readonly heardAt: number;
}

export class SnapshotReceiver {
  readonly #ports: SnapshotReceiverPorts;
  #fetch: Fetch | null = null;
  /** The last replica that was still writing its snapshot. */
  #writer: Source | null = null;
  #step: Promise<void> = Promise.resolve();
  #isClosed = false;
  /** Bytes received, and snapshots installed, since the start. */
  bytes = 0;
  installed = 0;

  constructor(ports: SnapshotReceiverPorts) {
    this.#ports = ports;
  }

  /** How much of a snapshot has arrived, from 0 to 1; null if none is being received. */
  get progress(): number | null {
    const fetch = this.#fetch;
    if (fetch === null) return null;
    // It is opened first, and installed after it has arrived.
    return fetch.incoming === null
      ? Number(fetch.askedOffset >= 0)
      : fetch.incoming.offset / fetch.info.bytes;
  }

  /** When to call `elapse`. */
  get deadline(): number {
    const fetch = this.#fetch;
    return fetch === null || fetch.isBusy ? NEVER : fetch.askedAt + fetch.waitMs;
  }

  offered(from: ReplicaId, { slot, bytes, sum }: SnapshotOfferMessage): void {
    const info = { slot, bytes, sum };
    const fetch = this.#fetch;
    if (this.#isClosed || !this.#ports.isWanted(from, slot)) return;
    if (bytes === 0) this.#writer = { from, slot, heardAt: this.#ports.now() };
    if (bytes < SMALLEST_FILE) return;
    if (fetch === null) {
      this.#begin(from, info);
    } else if (!fetch.isBusy && this.#ports.now() >= fetch.heardAt + SILENT_MS) {
      if (isSame(fetch.info, info)) this.#goOnWith(fetch, from);
      else this.#run(fetch, () => this.#change(fetch, from, info));
    }
  }

  /** A new sender has as much time as the first one: if every offer counted, none would have time to send a piece. */
  #goOnWith(fetch: Fetch, from: ReplicaId): void {
    const now = this.#ports.now();
    if (from !== fetch.from) {
      fetch.from = from;
      fetch.heardAt = now;
      fetch.waitMs = AGAIN_MS;
    } else if (now < fetch.askedAt + AGAIN_MS) return;
    this.#ask(fetch);
  }

  #begin(from: ReplicaId, info: SnapshotInfo): void {
    const now = this.#ports.now();
    const fetch: Fetch = {
      info,
      from,
      incoming: null,
      isBusy: false,
      isVoid: false,
      askedAt: now,
      waitMs: AGAIN_MS,
      askedOffset: -1,
      heardAt: now,
      waiting: [],
    };
    this.#fetch = fetch;
    this.#run(fetch, async () => {
      const { files } = this.#ports;
      // The replica may have stopped after it received the whole snapshot and before it installed it.
      if (files.all.some((held) => isSame(held, info))) await this.#install(fetch);
      else fetch.incoming = await files.receive(info, this.#ports.isCopied);
      await this.#goOn(fetch);
    });
  }

  async #change(fetch: Fetch, from: ReplicaId, info: SnapshotInfo): Promise<void> {
    await fetch.incoming?.abandon();
    this.#fetch = null;
    // Since the offer this replica may have been fenced, and then the snapshot is not wanted.
    if (!this.#isClosed && !fetch.isVoid) this.#begin(from, info);
  }

  chunk(from: ReplicaId, message: SnapshotChunkMessage): void {
    const { offset, data } = message;
    const fetch = this.#fetch;
    if (this.#isClosed || fetch === null || fetch.isVoid) return;
    if (from !== fetch.from || !isSame(fetch.info, message)) return;
    if (fetch.isBusy) {
      const { waiting, askedOffset } = fetch;
      const last = waiting.at(-1);
      const next = last === undefined ? askedOffset : last.offset + last.data.length;
      if (offset === next && next < askedOffset + MOST_IN_FLIGHT) waiting.push(message);
      return;
    }
    const { incoming } = fetch;
    if (incoming === null || incoming.offset !== offset) return;
    this.bytes += data.length;
    const next = offset + data.length;
    if (data.length > 0 && next < fetch.info.bytes) this.#ask(fetch, next);
    this.#run(fetch, async () => {
      this.#ports.checkRoom();
      await incoming.append(data);
      fetch.heardAt = this.#ports.now();
      fetch.waitMs = AGAIN_MS;
      await this.#goOn(fetch);
    });
  }

  /** Requests the next piece, or installs the snapshot if it is complete. */
  async #goOn(fetch: Fetch): Promise<void> {
    const { incoming } = fetch;
    if (incoming === null || fetch.isVoid) return;
    if (incoming.offset < fetch.info.bytes) {
      if (fetch.askedOffset !== incoming.offset) this.#ask(fetch);
      return;
    }
    fetch.incoming = null;
    await incoming.finish();
    if (!this.#isClosed && !fetch.isVoid) await this.#install(fetch);
    else await this.#ports.files.dropSplit();
  }

  /** Null: no snapshot is coming, or its source is silent. */
  get #source(): Source | null {
    const fetch = this.#fetch;
    const source =
      fetch === null ? this.#writer : { from: fetch.from, slot: fetch.info.slot, heardAt: fetch.heardAt };
    const isComing = fetch?.isBusy || (source !== null && this.#ports.now() < source.heardAt + SILENT_MS);
    return isComing ? source : null;
  }

  /** Whether a snapshot is being received, or written for this replica, and its source is not silent. */
  get isFetching(): boolean {
    return this.#source !== null;
  }

  /** The slot of that snapshot; 0: none. */
  get copiedSlot(): Slot {
    return this.#source?.slot ?? 0;
  }

  /** The replica whose snapshot will bring the value of `slot`; 0: none. */
  sourceOf(slot: Slot): ReplicaId {
    const source = this.#source;
    if (source === null || slot > source.slot) return 0;
    return this.#ports.linked().includes(source.from) ? source.from : 0;
  }

  /** Resolves when no disk operation or installation is running. */
  async idle(): Promise<void> {
    let step: Promise<void> | null = null;
    // The end of one fetch may start another.
    while (step !== this.#step) {
      step = this.#step;
      await step;
    }
  }

  /** The snapshot that is being fetched is no longer wanted, whoever sends it. */
  giveUp(): void {
    this.#writer = null;
    const fetch = this.#fetch;
    if (fetch === null) return;
    fetch.isVoid = true;
    if (!fetch.isBusy) this.#run(fetch, async () => {});
  }

  async #install(fetch: Fetch): Promise<void> {
    const { files, isCopied } = this.#ports;
    try {
      await this.#ports.install(fetch.info);
    } catch (error) {
      if (isCopied && isNoSpace(error)) await files.makeRoom(fetch.info);
      throw error;
    } finally {
      await files.dropSplit();
    }
    this.installed += 1;
    this.#fetch = null;
  }

  #ask(fetch: Fetch, offset = fetch.incoming?.offset ?? 0): void {
    fetch.askedAt = this.#ports.now();
    fetch.askedOffset = offset;
    this.#ports.send([fetch.from], { kind: "snapshotRequest", ...fetch.info, offset });
  }

  /** Runs one step at a time, then takes the pieces that have arrived meanwhile. */
  #run(fetch: Fetch, step: () => Promise<void>): void {
    fetch.isBusy = true;
    this.#step = this.#finished(fetch, step).then(
      () => {
        fetch.isBusy = false;
        while (!fetch.isBusy && fetch.waiting.length > 0 && this.#fetch === fetch) {
          this.chunk(fetch.from, fetch.waiting.shift()!);
        }
      },
      async (error: Error) => {
        if (error instanceof SnapshotDamaged) this.#complain(fetch, error);
        else if (isNoSpace(error)) this.#ports.onNoRoom(error);
        else {
          this.#ports.onFailed(error);
          return;
        }
        // `isBusy` stays true until the file is removed: only then may another fetch begin.
        await fetch.incoming?.abandon().catch((failure: Error) => this.#ports.onFailed(failure));
        this.#fetch = null;
      },
    );
  }

  async #finished(fetch: Fetch, step: () => Promise<void>): Promise<void> {
    await step();
    if (!fetch.isVoid || this.#fetch !== fetch) return;
    const { incoming } = fetch;
    fetch.incoming = null;
    await incoming?.abandon();
    this.#fetch = null;
  }

  /** A request for the end of the file tells the sender that what it sent was damaged. */
  #complain({ info, from }: Fetch, error: SnapshotDamaged): void {
    this.#ports.onFault(
      fault(
        "DAMAGED",
        say`cannot use the snapshot of slot ${info.slot} from ${replicaOf(from)}: ${error.message}`,
      ),
    );
    this.#ports.send([from], { kind: "snapshotRequest", ...info, offset: info.bytes });
  }

  /** The piece may be what the link to `peer` is carrying, or wait behind that. */
  onCarrying(peer: ReplicaId): void {
    if (this.#fetch?.from === peer) this.#fetch.askedAt = this.#ports.now();
  }

  /** Requests the next piece again if it does not come. */
  elapse(now: number): void {
    const fetch = this.#fetch;
    if (fetch === null || fetch.isBusy || now < fetch.askedAt + fetch.waitMs) return;
    fetch.waitMs = Math.min(2 * fetch.waitMs, LONGEST_MS);
    this.#ask(fetch);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#step;
    await this.#fetch?.incoming?.abandon();
    this.#fetch = null;
  }
}
