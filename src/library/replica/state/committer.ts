// Saves the machine's state from time to time, in one step with `appliedUpTo` and the sessions. Rule: only when the log
// on disk shows everything in that state as chosen, so that after a restart this replica can still serve it (L5).
import { isNoSpace } from "../../../base/no-space.js";
import type { Slot } from "../../../paxos/terms/ballot.js";
import { type DurableState, StateNotWritable } from "../../machine/machine.js";
import type { DiskSpace } from "../../wal/disk-space.js";

/** The machine did not return its state, so it cannot be saved. The disk is fine. */
export class StateNotHeld extends Error {
  constructor(cause: unknown) {
    super(cause instanceof Error ? cause.message : "the state machine threw something other than an Error", {
      cause,
    });
  }
}

/** When the state is saved. */
export interface CommitPace {
  /** After this many bytes of commands, or this long after the first command. */
  readonly bytes: number;
  readonly ms: number;
  /** With more unsaved bytes, commands are rejected until some are saved. */
  readonly mostBytes: number;
  /** Whether to save the state when the replica is closed. */
  readonly atClose: boolean;
}

/** For machines with their own store, which can change it with `commitAfter`. */
export const STORE_PACE: CommitPace = { bytes: 8 << 20, ms: 100, mostBytes: 64 << 20, atClose: true };
/** If the log does not catch up with the executed commands within this much more, execution waits for it. */
const PAUSE_BYTES = 8 << 20;
const PAUSE_MS = 200;
/** Usually the next command has the replayed state saved, long before this. */
const IDLE_AFTER_REPLAY_MS = 10_000;
const NEVER = Number.POSITIVE_INFINITY;

const STATE = "the state";

export interface CommitterPorts {
  readonly log: { readonly syncedChosenUpTo: Slot; flush(): void };
  readonly pace?: CommitPace;
  readonly space: Pick<DiskSpace, "lacks" | "has">;
  readonly executor: { readonly appliedUpTo: Slot; readonly isInSlot: boolean; isPaused: boolean };
  /** The encoded sessions and last digest. */
  meta(): Uint8Array;
  /** A commit has ended, or can be tried now. Commands may be executed again. */
  onCommitted(): void;
  onFault(text: string): void;
  onFailed(error: Error): void;
}

export class Committer {
  readonly #durable: DurableState;
  readonly #ports: CommitterPorts;
  readonly #pace: CommitPace;
  #heldUpTo: Slot;
  /** When the oldest unsaved command was executed; Infinity if there is none. */
  #since = NEVER;
  #commit: Promise<void> | null = null;
  #isSuspended = false;
  /** There was no disk space for the last commit. None is begun until it is time to try again. */
  #isWithoutSpace = false;
  /** Commit as soon as possible. */
  #isWanted = false;
  /** Each is called when the next attempt to save the state has ended, with the reason if it has failed. */
  #waiting: ((failure: Error | null) => void)[] = [];
  /** When to call `poke` next. */
  deadline = NEVER;
  /** Why the state cannot be saved, for the operator; null if it can. */
  alarm: string | null = null;

  constructor(durable: DurableState, heldUpTo: Slot, ports: CommitterPorts) {
    this.#durable = durable;
    this.#ports = ports;
    this.#pace = ports.pace ?? STORE_PACE;
    this.#heldUpTo = heldUpTo;
  }

  get heldUpTo(): Slot {
    return this.#heldUpTo;
  }

  get isOverlayFull(): boolean {
    return this.#durable.uncommittedBytes() > this.#pace.mostBytes;
  }

  /** Whether the machine wants execution to wait for a commit. While none can begin, it would wait for ever. */
  get isBehind(): boolean {
    return this.#durable.pauseAboveBytes !== undefined && !this.#isSuspended && this.isOverlayFull;
  }

  /** Call this after executing commands, after a sync of the log, and at the deadline. */
  poke(now: number): void {
    if (this.#commit !== null || this.#isSuspended || this.#isWithoutSpace) return;
    const { log, executor } = this.#ports;
    this.deadline = NEVER;
    // It is called again when the slot has ended.
    if (executor.isInSlot) return;
    if (executor.appliedUpTo <= this.#heldUpTo) {
      this.#ports.space.has(STATE);
      this.#isWanted = false;
      return;
    }
    if (this.#since === NEVER) this.#since = now;
    const bytes = this.#durable.uncommittedBytes();
    const { bytes: most, ms } = this.#pace;
    if (bytes <= most && now - this.#since < ms && !this.#isWanted) {
      this.deadline = this.#since + ms;
      return;
    }
    if (log.syncedChosenUpTo >= executor.appliedUpTo) {
      this.#begin(this.#durable);
      return;
    }
    log.flush();
    if (this.#isWanted || bytes > most + PAUSE_BYTES || now - this.#since >= ms + PAUSE_MS)
      executor.isPaused = true;
    else this.deadline = this.#since + ms + PAUSE_MS;
  }

  /** Call this when a start has replayed the log. In an idle cluster, nothing else may call `poke`. */
  noteReplay(now: number): void {
    const mayBegin = this.#commit === null && !this.#isSuspended && !this.#isWithoutSpace;
    if (mayBegin && this.#ports.executor.appliedUpTo > this.#heldUpTo)
      this.deadline = Math.min(this.deadline, now + IDLE_AFTER_REPLAY_MS);
  }

  /** Saves the current state as soon as possible, unless it is saved already. */
  hasten(now: number): void {
    this.#isWanted = true;
    this.poke(now);
  }

  /** Resolves when the state is saved next. Rejects if that fails, or is not possible now. */
  saved(): Promise<void> {
    if (this.#isWithoutSpace) return Promise.reject(new Error("the disk is full"));
    return new Promise((resolve, reject) => {
      this.#waiting.push((failure) => (failure === null ? resolve() : reject(failure)));
    });
  }

  #tell(failure: Error | null): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const tell of waiting) tell(failure);
  }

  /** The saved state was damaged, and only an older one is left. Saves the current one. */
  lost(heldUpTo: Slot, now: number): void {
    this.#heldUpTo = Math.min(this.#heldUpTo, heldUpTo);
    this.hasten(now);
  }

  /** Resolves when no commit is in progress. None begins until `resume`. */
  async suspend(): Promise<void> {
    this.#isSuspended = true;
    this.deadline = NEVER;
    await this.#commit;
    this.#ports.space.has(STATE);
  }

  /** The state up to `heldUpTo` has been saved meanwhile. */
  resume(heldUpTo: Slot): void {
    this.#isSuspended = false;
    this.#heldUpTo = Math.max(this.#heldUpTo, heldUpTo);
    this.#since = NEVER;
    this.#ports.executor.isPaused = false;
    this.#tell(null);
  }

  /**
   * Call this before closing. Saves the state once more, unless something has failed, the log is behind, or a slot is
   * only partly executed.
   */
  async finish(isWell: boolean): Promise<void> {
    await Promise.allSettled([this.#commit]);
    this.#tell(new Error("the replica is closed"));
    if (!isWell || this.#isSuspended || this.#commit !== null || !this.#pace.atClose) return;
    const { log, executor } = this.#ports;
    if (executor.isInSlot) return;
    if (executor.appliedUpTo > this.#heldUpTo && log.syncedChosenUpTo >= executor.appliedUpTo) {
      try {
        await this.#durable.commit(executor.appliedUpTo, this.#ports.meta());
      } catch (error) {
        // The next start replays the log instead.
        if (error instanceof StateNotHeld) this.#cannotSave(error);
        else if (!isNoSpace(error)) throw error;
      }
    }
  }

  /** Nothing is lost, because the log keeps what was not committed. */
  #waitForSpace(error: Error): void {
    this.#isWithoutSpace = true;
    void this.#ports.space.lacks(STATE, error).then(() => {
      this.#isWithoutSpace = false;
      this.#isWanted = true;
      this.#ports.onCommitted();
    });
  }

  #cannotSave({ message, cause }: StateNotHeld): void {
    const text =
      `cannot write a snapshot of the state (${message}): the log keeps growing until ` +
      (cause instanceof StateNotWritable
        ? "the state contains only plain data"
        : "the state machine returns its state");
    if (text === this.alarm) return;
    this.alarm = text;
    this.#ports.onFault(text);
  }

  #begin(durable: DurableState): void {
    const { executor } = this.#ports;
    const slot = executor.appliedUpTo;
    const done = durable.commit(slot, this.#ports.meta()).then(
      () => {
        this.#heldUpTo = slot;
        this.#commit = null;
        this.#ports.space.has(STATE);
        this.alarm = null;
        this.#tell(null);
        this.#ports.onCommitted();
      },
      (error: unknown) => {
        if (error instanceof StateNotHeld) {
          // Nothing is lost, because the log keeps the commands. The next try comes at the usual time.
          this.#commit = null;
          // If the last attempt found the disk full, only the next one can say whether it still is.
          this.#ports.space.has(STATE);
          this.#cannotSave(error);
          this.#tell(error);
          return;
        }
        if (!isNoSpace(error)) throw error;
        this.#commit = null;
        this.#tell(error);
        this.#waitForSpace(error);
      },
    );
    this.#since = NEVER;
    this.#isWanted = false;
    this.#commit = done;
    executor.isPaused = false;
    done.catch((error: Error) => this.#ports.onFailed(error));
  }
}
