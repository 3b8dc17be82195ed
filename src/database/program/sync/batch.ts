// The callbacks of `async` that run in one turn, and share its entry. Each is an SQLite transaction of its own on the
// turn's draft. Rule (Y7): until that entry is applied, neither their callers nor any read learns what they have done.
import { busy, lostCommit, SqlError } from "../../../sql/queries/sql-error.js";
import type { Checkpoint, LocalConnection } from "./local-connection.js";
import type { SyncContext, SyncEngine } from "./sync-context.js";
import { BackgroundSteps, type Steps } from "./waits.js";
import type { WriteTurn } from "./write-turn.js";

/** After this time a batch takes no further callback, so that neither the event loop nor other replicas wait long. */
export const MAX_BATCH_MS = 4;

/** What batches and their queue need of a `SyncSession`. */
export interface CallbackSession {
  readonly isReadOnly: boolean;
  readonly isInTransaction: boolean;
  readonly timeoutMs: number;
  readonly runner: { readonly local: LocalConnection };
  /** Its temporary tables have the changes of this commit in flight, so no statement runs until that has ended. */
  unsettled: BackgroundSteps | null;
  /** Runs `work`, which makes one transaction on the draft of this turn, without any wait. */
  runInBatch<T>(turn: WriteTurn, work: () => T): T;
}

export interface Callback {
  readonly session: CallbackSession;
  /** Runs one whole transaction on the session. */
  work(): unknown;
  resolve(result: unknown): void;
  reject(error: unknown): void;
}

interface Ran {
  readonly callback: Callback;
  readonly hasWritten: boolean;
  readonly hasGrownFile: boolean;
  /** Tells the caller what the callback has returned or thrown. */
  report(): void;
}

export class Batch {
  readonly #context: SyncContext;
  readonly #turn: WriteTurn;
  readonly #fullAt: number;
  readonly #ran: Ran[] = [];
  /** What each session had before its first callback. From `commit` on, only those that wait for the outcome. */
  readonly #sessions = new Map<CallbackSession, Checkpoint>();
  /** A fault has hit a callback, and the draft may have a part of its transaction. */
  #isSpoiled = false;

  constructor(context: SyncContext, turn: WriteTurn) {
    this.#context = context;
    this.#turn = turn;
    this.#fullAt = context.host.now() + MAX_BATCH_MS;
  }

  get takesMore(): boolean {
    const { host, replica } = this.#context;
    if (this.#isSpoiled || this.#turn.revocation !== null || !replica.takesCalls) return false;
    return this.#ran.length === 0 || host.now() < this.#fullAt;
  }

  run(callback: Callback): void {
    const { session } = callback;
    const { draft } = this.#turn;
    const { commits, size } = draft;
    const note = (report: () => void): void =>
      void this.#ran.push({
        callback,
        report,
        hasWritten: draft.commits > commits,
        hasGrownFile: draft.size > size,
      });
    if (!this.#sessions.has(session)) this.#sessions.set(session, session.runner.local.lastCheckpoint);
    let engine: SyncEngine | undefined;
    try {
      engine = this.#context.engine;
      const result = session.runInBatch(this.#turn, callback.work);
      note(() => callback.resolve(result));
    } catch (error) {
      this.#isSpoiled = engine?.isBroken === true || draft.commits > commits;
      if (this.#isSpoiled) callback.reject(error);
      else note(() => callback.reject(error));
    }
  }

  /**
   * Returns the commit if its remaining pieces have to come from this thread. `onFreed` is called when a session that
   * has waited for the outcome can go on.
   */
  commit(onFreed: () => void): BackgroundSteps | null {
    // A synchronous write may take the answer. Callers that alternate with such writes must not starve the event loop.
    const commit = new BackgroundSteps(this.#context.host.soon);
    for (const [session, before] of this.#sessions) {
      const { local } = session.runner;
      if (before.hasTemporaryObjects || local.hasTemporaryObjects) session.unsettled = commit;
      else {
        local.leave(this.#turn.draft);
        this.#sessions.delete(session);
      }
    }
    commit.start(this.#commitAndReport(onFreed));
    return this.#turn.isInPieces ? commit : null;
  }

  *#commitAndReport(onFreed: () => void): Steps<void> {
    let isApplied = false;
    try {
      if (this.#isSpoiled)
        throw busy(
          "SQLite failed in another transaction of the same batch, and nothing was written: run it again",
        );
      isApplied = this.#ran.length === 0 || (yield* this.#turn.commit());
      if (!isApplied) throw lostCommit();
      for (const { report } of this.#ran) report();
    } catch (error) {
      const isConcerned = this.#concernedBy(error);
      for (const ran of this.#ran) ran.callback.reject(isConcerned(ran) ? error : lostCommit());
    } finally {
      for (const [session, before] of this.#sessions) {
        session.unsettled = null;
        session.runner.local.settle(this.#turn.draft, isApplied, before);
        onFreed();
      }
      this.#turn.end();
    }
  }

  /** Tells the callbacks for which this error of the entry holds. The others have lost their commit, and may retry. */
  #concernedBy(error: unknown): (ran: Ran) => boolean {
    const code = error instanceof SqlError ? error.code : null;
    // Deletes must work on a full disk.
    if (code === "SQLITE_FULL" && this.#ran.some((ran) => ran.hasGrownFile)) return (ran) => ran.hasGrownFile;
    return code === "SQLITE_FULL" || code === "OUTCOME_UNKNOWN" ? (ran) => ran.hasWritten : () => true;
  }
}
