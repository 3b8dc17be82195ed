// B3: most reads take less time than a message, so the program's thread runs them itself, on the published state and
// without a pin. Rule: only a success counts. After anything else, the replica's thread gets the statement.
import type { Query } from "../../sql/hrana/backend.js";
import type { Outcome } from "../../sql/queries/results.js";
import { SqlError } from "../../sql/queries/sql-error.js";
import { BLOCK_BYTES, released, type Snapshot, Unreadable } from "../blocks/blocks.js";
import type { ScratchDisk } from "../blocks/files/disk.js";
import type { AttachedFile } from "../blocks/sharing/attached-file.js";
import type { SharedFile } from "../blocks/sharing/link.js";
import { isRetired, readShared } from "../blocks/sharing/shared-table.js";
import type { QuickAttempt, ReadAccess } from "../border/calls.js";
import { LatestTime } from "../border/latest-time.js";
import type { PublishedState } from "../border/shared-state.js";
import { IN_PLACE_BYTES } from "../engine/connection.js";
import type { MemoryBudget } from "../engine/memory-budget.js";
import { headOf } from "../engine/sql-text.js";
import type { StreamValues } from "../engine/stream-values.js";
import { InPlace } from "../tasks/in-place.js";
import type { Task } from "../tasks/messages.js";
import { Observations } from "../tasks/observations.js";
import type { RunnerHost } from "../tasks/runner.js";
import type { RemoteReplica } from "./remote-replica.js";

/** These leave the values of their stream as they are, unless they turn out to write. */
const READING = ["SELECT", "VALUES", "WITH"];
/** After a larger step of the time of day, the replica compares its clock with others before a statement runs. */
export const MAX_CLOCK_STEP_MS = 500;
/** The program's thread parses no longer request. */
export const MAX_QUICK_BODY: number = 2 * IN_PLACE_BYTES;
/** A commit cannot be interrupted, so this limit on a journal and on a draft is what keeps it short. */
const SCRATCH_BYTES = 256 << 10;
const NO_DISK: ScratchDisk = {
  openTemporary() {
    throw new Unreadable("evicted", "the transaction is too large for the program's thread");
  },
};

export interface QuickReadOptions {
  readonly memory: MemoryBudget;
  host(): Omit<RunnerHost, "blocks" | "disk">;
  /** Returns null if the file has just been replaced or set aside. */
  attach(file: SharedFile): AttachedFile | null;
}

/** Without an outcome, the replica's thread must get the statement, together with the attempt. */
export interface QuickRead {
  readonly outcome?: Outcome;
  readonly attempt?: QuickAttempt;
}

export function looksLikeRead(sql: string): boolean {
  return READING.includes(headOf(sql, 1));
}

export class QuickReads {
  readonly #replica: RemoteReplica;
  readonly #options: QuickReadOptions;
  readonly #buffer = new Uint8Array(BLOCK_BYTES);
  #attached: (AttachedFile & { readonly time: LatestTime }) | null = null;
  /** This catch-up has yet to be asked for, so it begins after all reads that share it. */
  #nextRefresh: Promise<number> | null = null;
  /** The last read has needed a block that only the replica's thread has. */
  #hasMissedBlock = false;
  /** Rule 9: a refresh has followed so many of `abandonedCommits`. */
  #fencedCommits = 0;
  readonly inPlace: InPlace;
  readonly observations = new Observations();

  constructor(replica: RemoteReplica, options: QuickReadOptions) {
    this.#replica = replica;
    this.#options = options;
    const blocks = {
      readBlock: (snapshot: Snapshot, block: number) => this.#readBlock(snapshot, block),
      newest: () => replica.shared.read().snapshot,
    };
    const inPlaceHost = (): RunnerHost => {
      const host = options.host();
      return { ...host, blocks, disk: NO_DISK, sizes: { ...host.sizes, memoryBytes: SCRATCH_BYTES } };
    };
    this.inPlace = new InPlace({
      clock: replica.clock,
      memory: options.memory,
      platform: { inPlaceHost },
      sqlNow: () => this.#attached!.time.at(replica.clock.wallNow() + replica.shared.read().correctionMs),
    });
  }

  /** For a query that `looksLikeRead`, of a stream without a transaction, temporary objects or an unanswered call. */
  async read(query: Query, values: StreamValues): Promise<QuickRead> {
    const replica = this.#replica;
    const { snapshot, freshUntil } = replica.shared.read();
    if (snapshot === null || !replica.isOpen) return {};
    let { version } = snapshot;
    try {
      if (this.#fencedCommits < replica.abandonedCommits) await this.#refresh();
      if (replica.clock.now() >= freshUntil || !this.isAttached) version = await this.#refresh();
    } catch (error) {
      if (!replica.port.isOpen) return {};
      if (!(error instanceof SqlError)) throw error;
      this.observations.noteError(error.code);
      return { outcome: error };
    }
    while (this.inPlace.nextTurn !== null) await this.inPlace.nextTurn;
    return this.#readNow(query, values, version);
  }

  close(): void {
    this.inPlace.discard();
    this.#detach();
  }

  /** False once the table has grown, or another replica's state has been installed. */
  get isAttached(): boolean {
    return this.#attached !== null && !isRetired(this.#attached.memory);
  }

  attach(access: ReadAccess | null): void {
    if (access === null || !this.#replica.isOpen) return;
    this.#detach();
    const attached = this.#options.attach(access);
    this.#attached = attached && { ...attached, time: new LatestTime(access.latestTime) };
  }

  /** Whether this thread may now run a statement on top of that state. */
  mayRunOn({ version }: Snapshot): boolean {
    const state = this.#replica.shared.read();
    return state.snapshot !== null && this.#mayRead(state, version);
  }

  #refresh(): Promise<number> {
    this.#nextRefresh ??= Promise.resolve().then(async () => {
      this.#nextRefresh = null;
      const { abandonedCommits } = this.#replica;
      const { version, access } = await this.#replica.port.ask("refresh", !this.isAttached);
      this.attach(access);
      this.#fencedCommits = abandonedCommits;
      return version;
    });
    return this.#nextRefresh;
  }

  #detach(): void {
    this.#attached?.close();
    this.#attached = null;
  }

  #readNow(query: Query, values: StreamValues, version: number): QuickRead {
    const state = this.#replica.shared.read();
    if (state.snapshot === null || !this.#mayRead(state, version))
      return { attempt: { version, needsWorker: false } };
    const task: Task = {
      stream: 0,
      values,
      queries: [query],
      form: "plain",
      mode: "ordinary",
      mostBytes: Number.POSITIVE_INFINITY,
      timeoutMs: Number.POSITIVE_INFINITY,
    };
    this.#hasMissedBlock = false;
    const result = this.inPlace.runNow(task, state.snapshot);
    if (result === null || result.needsLock)
      return { attempt: { version, needsWorker: result === null && !this.#hasMissedBlock } };
    this.observations.noteResult(task.queries, result);
    return { outcome: result.results[0]! };
  }

  #mayRead({ wallOffsetMs }: PublishedState, version: number): boolean {
    const { clock, isOpen } = this.#replica;
    // The copy of another replica's state may be older than the one that was fresh.
    const isSameFile = this.isAttached && this.#attached!.memory.firstVersion <= version;
    return (
      isOpen && isSameFile && Math.abs(clock.wallNow() - clock.now() - wallOffsetMs) <= MAX_CLOCK_STEP_MS
    );
  }

  #readBlock(snapshot: Snapshot, block: number): Uint8Array {
    const attached = this.#attached;
    if (attached !== null && readShared(attached.memory, attached.file, snapshot, block, this.#buffer))
      return this.#buffer;
    this.#hasMissedBlock = true;
    throw released();
  }
}
