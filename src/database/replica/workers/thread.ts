// One worker, as the replica sees it. It gets one request at a time. A statement normally ends itself when its time
// is up or its client has gone; if it is stuck in one call of a function, the worker is terminated.

import { assert } from "../../../base/assert.js";
import type { Clock } from "../../../base/clock.js";
import { isError, messageOf } from "../../../base/thrown.js";
import { memoryOf } from "../../../sql/queries/results.js";
import { busy, SqlError } from "../../../sql/queries/sql-error.js";
import type { Piece } from "../../blocks/changes/overlay.js";
import { Code, sqliteError } from "../../engine/codes.js";
import { ADDRESS_SPACE_ADVICE } from "../../engine/instance.js";
import type { MemoryAccount, MemoryBudget } from "../../engine/memory-budget.js";
import { errorOf, type Notice, type Ran, type Reply, type Request, type Run } from "../../tasks/messages.js";
import { abandoned, Signals, type TaskClient, timedOut } from "../../tasks/signals.js";
import type { ThreadPlatform, WorkerPort } from "./port.js";

export const WATCH_MS = 50;
/** How long a statement gets to end itself. */
const GRACE_MS = 500;
/** An idle worker may keep this much of the budget for answers. */
const IDLE_SHARE = 1 / 32;

/** The worker has ended because of one task. The others of its request can run again. */
export class FatalTask extends SqlError {
  readonly index: number;

  constructor(index: number, { code, message, rawCode }: SqlError) {
    super(code, message, rawCode);
    this.index = index;
  }
}

export interface ThreadContext {
  readonly platform: ThreadPlatform;
  readonly clock: Clock;
  readonly memory: MemoryBudget;
  sqlNow(): number;
  report(fault: string, cause: unknown): void;
}

interface Call {
  readonly request: Request;
  /** One for each task. */
  readonly clients: readonly TaskClient[];
  resolve(reply: Reply): void;
  reject(error: SqlError): void;
}

export class Thread {
  readonly #context: ThreadContext;
  readonly #signals: Signals;
  readonly #port: WorkerPort;
  /** These calls are unanswered, oldest first. Only the first has been sent to the worker. */
  readonly #calls: Call[] = [];
  /** While there are calls, this timer tells the worker about their clients, and checks whether it is stuck. */
  #timer: unknown;
  /** This statement was the last to be seen running. The worker is ended if it still runs `GRACE_MS` after `dueAt`. */
  #watched = { statement: 0, dueAt: 0 };
  /** It is set once, by `end`. From then on `#calls` stays empty, and new calls fail with this error. */
  #ended: { readonly error: SqlError; readonly done: Promise<void> } | null = null;
  /** These streams have their temporary objects here. The pool does not retire a worker that has any. */
  readonly tenants = new Set<number>();
  /** This counts those who have taken the worker from its pool and not yet released it. A reader has at most one. */
  users = 0;
  /** The last run reported that the worker's memory has grown large, so the pool ends it once it is idle. */
  isBloated = false;
  /** This is when the worker started, last replied, or was last taken as a reader, whichever is latest. */
  usedAt: number;

  constructor(context: ThreadContext) {
    this.#context = context;
    this.#signals = new Signals(context.memory.openAccount());
    this.usedAt = context.clock.now();
    this.#port = context.platform.start(this.#signals, {
      onReply: (reply) => this.#onReply(reply),
      onDeath: (cause, hasThrown = false) => this.#onDeath(cause, hasThrown),
    });
  }

  get isAlive(): boolean {
    return this.#ended === null;
  }

  get memory(): MemoryAccount {
    return this.#signals.memory;
  }

  /** The client whose task the worker runs at this moment, if any. */
  get runningClient(): TaskClient | undefined {
    return this.#calls[0]?.clients[this.#signals.task];
  }

  /** Rejects with an `SqlError`. */
  async run(
    request: Omit<Run, "now"> & Partial<Pick<Run, "now">>,
    clients: readonly TaskClient[],
  ): Promise<Ran> {
    const reply = await this.#call({ now: this.#context.sqlNow(), ...request }, clients);
    assert(reply.kind === "ran", "a reply fits its request");
    return reply;
  }

  async nextPiece(): Promise<Piece> {
    const reply = await this.#call({ kind: "nextPiece" }, []);
    assert(reply.kind === "piece", "a reply fits its request");
    return reply.piece;
  }

  tell(notice: Notice): void {
    if (this.isAlive) this.#port.post(notice);
  }

  /** Closes the connection that it has kept for the stream, if any. */
  drop(stream: number): void {
    this.tenants.delete(stream);
    this.tell({ kind: "drop", stream });
  }

  /** Call this when it has no users, because it may stay for good. */
  setMemoryAside(): void {
    if (this.isAlive && this.#calls.length === 0) this.#context.memory.setAside(this.#signals.memory);
  }

  /** Its requests fail with `error`, and so do later ones. */
  end(error = busy("this connection's worker thread has exited, and nothing was written")): Promise<void> {
    const { memory } = this.#signals;
    this.#ended ??= {
      error,
      done: this.#port.terminate().then(() => this.#context.memory.closeAccount(memory)),
    };
    this.#context.clock.cancel(this.#timer);
    for (const call of this.#calls.splice(0)) call.reject(error);
    return this.#ended.done;
  }

  #call(request: Request, clients: readonly TaskClient[]): Promise<Reply> {
    if (this.#ended !== null) return Promise.reject(this.#ended.error);
    return new Promise((resolve, reject) => {
      if (this.#calls.push({ request, clients, resolve, reject }) === 1) this.#postNext();
    });
  }

  #postNext(): void {
    const [call] = this.#calls;
    if (call === undefined) return;
    this.#signalClients(call);
    this.#port.post(call.request);
    this.#watchLater();
  }

  #signalClients({ clients }: Call): void {
    for (const [index, client] of clients.entries()) this.#signals.setClient(index, client);
  }

  #onReply(reply: Reply): void {
    const call = this.#calls.shift();
    this.usedAt = this.#context.clock.now();
    if (call !== undefined && reply.kind !== "piece") this.#takeOverMemory(call, reply);
    if (reply.kind === "failed") call?.reject(errorOf(reply.failure));
    else call?.resolve(reply);
    this.#postNext();
  }

  /** What stays in the worker's account is what SQLite has grown by. */
  #takeOverMemory({ clients }: Call, reply: Reply): void {
    const { memory } = this.#signals;
    const ran = reply.kind === "ran" ? reply : null;
    for (const [i, { results }] of ran?.results.entries() ?? []) {
      const bytes = memoryOf(results);
      clients[i]!.holdMemory?.(bytes);
      memory.giveBack(bytes);
    }
    this.isBloated =
      ran?.isBloated === true ||
      memory.bytes + memory.asideBytes > IDLE_SHARE * this.#context.memory.totalBytes;
  }

  #onDeath(cause: unknown, hasThrown: boolean): void {
    if (!this.isAlive) return;
    const reason = messageOf(cause);
    this.#context.report(`a database worker thread failed, and is being replaced: ${reason}`, cause);
    const { task } = this.#signals;
    if (hasThrown && task < 0) void this.end(failedOutsideStatement(cause));
    else
      this.#endFor(
        task,
        sqliteError(Code.INTERNAL, `the statement crashed its worker thread (${reason}): simplify it`),
      );
  }

  #endFor(task: number, error: SqlError): void {
    if (task >= 0) this.#calls.shift()?.reject(new FatalTask(task, error));
    void this.end();
  }

  #watchLater(): void {
    const { clock } = this.#context;
    this.#timer ??= clock.at(clock.now() + WATCH_MS, () => {
      this.#timer = undefined;
      const [call] = this.#calls;
      if (call === undefined) return;
      this.#watchLater();
      this.#signalClients(call);
      if (call.request.kind === "run") this.#endIfStuck(call.request);
    });
  }

  #endIfStuck({ tasks }: Run): void {
    const now = this.#context.clock.now();
    const { statements, task } = this.#signals;
    if (task < 0 || this.#signals.statements !== statements) return;
    const { timeoutMs } = tasks[task]!;
    const isGone = this.#signals.isGone(task);
    if (this.#watched.statement !== statements)
      this.#watched = { statement: statements, dueAt: now + timeoutMs };
    if (this.#signals.isUnlimited(task)) this.#watched.dueAt = Math.max(this.#watched.dueAt, now);
    if (isGone) this.#watched.dueAt = Math.min(this.#watched.dueAt, now);
    if (now >= this.#watched.dueAt + GRACE_MS) this.#endFor(task, isGone ? abandoned() : timedOut(timeoutMs));
  }
}

/** It is not `SQLITE_BUSY`: a worker that cannot start, or cannot finish a draft, would fail again on a retry. */
function failedOutsideStatement(cause: unknown): SqlError {
  const code = isError(cause) && "code" in cause ? cause.code : undefined;
  const text = `a worker thread of the database has failed, and nothing was written: ${messageOf(cause)}`;
  // Node.js 26 reports a lack of address space in the same way as a full heap.
  if (code === "ERR_WORKER_OUT_OF_MEMORY")
    return sqliteError(Code.NOMEM, `${text}. The address space may be too small. ${ADDRESS_SPACE_ADVICE}`);
  return sqliteError(code === "SQLITE_NOMEM" ? Code.NOMEM : Code.INTERNAL, text);
}
