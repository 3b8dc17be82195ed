// The callbacks of `async` that wait for a turn, from all synchronous connections of one database.
// Rules: those of a connection run in their order, each once, and never within a synchronous call, or while that
// connection has anything open (Y6). The event loop never waits for the turn, and a synchronous write never waits for
// the event loop (Y2).
import { every } from "../../../base/wait.js";
import { sqlErrorOf } from "../../../sql/queries/replica-errors.js";
import { busy, type SqlError } from "../../../sql/queries/sql-error.js";
import { Batch, type Callback, type CallbackSession, MAX_BATCH_MS } from "./batch.js";
import type { SyncContext } from "./sync-context.js";
import { BackgroundSteps, type Steps } from "./waits.js";
import { WriteTurn } from "./write-turn.js";

export const MAX_WAITING_CALLBACKS = 16_384;
/** This often, it looks for connections that have become free, and for callbacks whose time is up. */
const CHECK_MS = 20;

interface Waiting extends Callback {
  readonly deadline: number;
  hasIterator(): boolean;
}

export class CallbackQueue {
  readonly #context: SyncContext;
  /** Oldest first. */
  readonly #writers = new Set<Waiting>();
  /** Those of read-only connections, which need no turn. */
  readonly #readers = new Set<Waiting>();
  /** It is set from the request for a turn until the callbacks begin to run in it. */
  #request: { readonly steps: BackgroundSteps; readonly deadline: number } | null = null;
  /** The latest commit in pieces, which may have ended. Until then it has the turn. */
  #inPieces: BackgroundSteps | null = null;
  #isReadingDue = false;
  #stopChecks: (() => void) | null = null;

  constructor(context: SyncContext) {
    const { replica } = context;
    this.#context = context;
    void replica.waiters
      .until(() => replica.isClosing)
      .then(() => this.rejectWaiting(sqlErrorOf(replica.closedError())));
  }

  /** `work` runs one whole transaction on the session. Other errors than its own are an `SqlError`. */
  add<T>(session: CallbackSession, hasIterator: () => boolean, work: () => T): Promise<T> {
    const { replica } = this.#context;
    const { clock } = replica;
    const queue = this.#queueOf(session);
    return new Promise((resolve, reject) => {
      if (!replica.takesCalls) throw sqlErrorOf(replica.closedError());
      if (queue.size >= MAX_WAITING_CALLBACKS)
        throw busy(`${MAX_WAITING_CALLBACKS} calls of async() are already waiting: start fewer at a time`);
      const deadline = clock.now() + session.timeoutMs;
      queue.add({ session, deadline, hasIterator, work, resolve, reject });
      this.#stopChecks ??= every(clock, CHECK_MS, () => this.#check());
      if (session.isReadOnly) this.#readSoon();
      else if (this.#request === null) this.#requestSoon();
    });
  }

  /** Gets a synchronous write its turn, ahead of all callbacks that have not begun. `end` the result. */
  *overtake(timeoutMs: number, isConfirmed: boolean): Steps<WriteTurn> {
    const context = this.#context;
    const withdrawn = this.#request;
    withdrawn?.steps.cancel();
    this.#request = null;
    try {
      const wish = { timeoutMs, isConfirmed, blocksProgram: true };
      return yield* WriteTurn.take(context, wish, this.#inPieces?.finish());
    } finally {
      // The turn then arrives while that write is committed. Otherwise the next one could overtake again, and so on.
      if (withdrawn !== null && this.#request === null)
        this.#requestTurn(Math.max(withdrawn.deadline, context.replica.clock.now()));
    }
  }

  /** Rejects the callbacks that have not begun: those of one session, or else all. */
  rejectWaiting(error: SqlError, session?: CallbackSession): void {
    for (const callback of [...this.#writers, ...this.#readers])
      if (session === undefined || callback.session === session) this.#reject(callback, error);
  }

  #queueOf({ isReadOnly }: CallbackSession): Set<Waiting> {
    return isReadOnly ? this.#readers : this.#writers;
  }

  #readSoon(): void {
    const { host } = this.#context;
    if (this.#isReadingDue) return;
    this.#isReadingDue = true;
    host.soon(() => {
      this.#isReadingDue = false;
      const endAt = host.now() + MAX_BATCH_MS;
      for (const callback of readyIn(this.#readers)) {
        this.#readers.delete(callback);
        try {
          callback.resolve(callback.work());
        } catch (error) {
          callback.reject(error);
        }
        if (host.now() >= endAt) return this.#readSoon();
      }
    });
  }

  /** Not at once, because the present callback may go on for long, and the turn would wait for it. */
  #requestSoon(): void {
    this.#context.host.defer(() => this.#requestIfNeeded());
  }

  #requestIfNeeded(): void {
    const [first] = this.#request === null ? readyIn(this.#writers) : [];
    if (first !== undefined) this.#requestTurn(first.deadline);
  }

  #requestTurn(deadline: number): void {
    const steps = new BackgroundSteps(this.#context.host.defer);
    this.#request = { steps, deadline };
    steps.start(this.#takeTurnAndRun(deadline));
  }

  *#takeTurnAndRun(deadline: number): Steps<void> {
    const context = this.#context;
    const timeoutMs = deadline - context.replica.clock.now();
    let turn: WriteTurn;
    try {
      turn = yield* WriteTurn.take(context, { timeoutMs, isConfirmed: false, blocksProgram: false });
    } catch (error) {
      this.#request = null;
      return this.#onRefusal(sqlErrorOf(error));
    }
    this.#request = null;
    const batch = new Batch(context, turn);
    for (const callback of readyIn(this.#writers)) {
      if (!batch.takesMore) break;
      this.#writers.delete(callback);
      batch.run(callback);
    }
    this.#inPieces = batch.commit(() => this.#requestSoon());
    this.#requestIfNeeded();
  }

  /** `SQLITE_BUSY` is only for those whose time is up. The next check asks again for the others. */
  #onRefusal(error: SqlError): void {
    const now = this.#context.replica.clock.now();
    for (const callback of readyIn(this.#writers))
      if (error.code !== "SQLITE_BUSY" || callback.deadline <= now) this.#reject(callback, error);
  }

  #check(): void {
    this.#requestIfNeeded();
    if (this.#readers.size > 0) this.#readSoon();
    const now = this.#context.replica.clock.now();
    // The others get the answer to the request, which says better why it has taken so long.
    const answeredBy = this.#request?.deadline ?? Number.NEGATIVE_INFINITY;
    for (const callback of [...this.#writers, ...this.#readers]) {
      if (callback.deadline > now) continue;
      const { timeoutMs, isReadOnly } = callback.session;
      if (!isFree(callback))
        this.#reject(
          callback,
          timedOut(timeoutMs, "a transaction or an iterator was open on its connection"),
        );
      else if (!isReadOnly && callback.deadline < answeredBy)
        this.#reject(callback, timedOut(timeoutMs, "it did not get the write lock"));
    }
    if (this.#writers.size + this.#readers.size > 0) return;
    this.#stopChecks?.();
    this.#stopChecks = null;
  }

  #reject(callback: Waiting, error: SqlError): void {
    this.#queueOf(callback.session).delete(callback);
    callback.reject(error);
  }
}

/** The callbacks that can run now. One that cannot keeps the later ones of its connection waiting. */
function* readyIn(queue: Iterable<Waiting>): Iterable<Waiting> {
  const blocked = new Set<CallbackSession>();
  for (const callback of queue) {
    if (!isFree(callback)) blocked.add(callback.session);
    else if (!blocked.has(callback.session)) yield callback;
  }
}

function isFree({ session, hasIterator }: Waiting): boolean {
  return !hasIterator() && !session.isInTransaction && session.unsettled === null;
}

function timedOut(timeoutMs: number, cause: string): SqlError {
  return busy(
    `database is locked: the callback of async() did not run within ${timeoutMs} ms, because ${cause}`,
  );
}
