// Most reads take less time than a message to a worker, so each is first tried on an event loop, under tight limits.
// So are the statements of a quick transaction.
// Rule: only a success counts. Any error may be due to those limits, so a worker runs the statement again.

import { assert } from "../../base/assert.js";
import type { Clock } from "../../base/clock.js";
import type { Query } from "../../sql/hrana/backend.js";
import { SqlError } from "../../sql/queries/sql-error.js";
import { type BlockSource, type Snapshot, type StateId, Unreadable } from "../blocks/blocks.js";
import type { Link } from "../blocks/changes/links.js";
import { IN_PLACE_BYTES } from "../engine/connection.js";
import type { MemoryBudget } from "../engine/memory-budget.js";
import { NEW_STREAM } from "../engine/stream-values.js";
import { SEED_BYTES } from "../engine/vfs.js";
import {
  type Ran,
  type RecordedStatement,
  type Reply,
  type Run,
  sizeOf,
  type Task,
  type TaskResult,
} from "./messages.js";
import { plainQuery, Runner, type RunnerHost } from "./runner.js";

const READ_MS = 2;
/** Rows count towards the budget for answers only after the read. */
const ANSWER_BYTES = { usual: 256 << 10, scarce: 4 << 10 };
/** After reads have had this much of a turn of the event loop, the others wait for the next. */
const TURN_MS = 5;
/**
 * The time limit cannot interrupt an instruction that frees a whole table or a long value. So a statement of a
 * transaction may read only this many blocks, including those that the commits in flight have patched.
 */
export const MAX_DRAFT_READS = 256;
const DRAFT_STREAM = 1;

export interface DraftBase {
  readonly snapshot: Snapshot;
  readonly draft: StateId;
  readonly ahead: readonly Link[];
}

export interface DraftRun {
  readonly statement: RecordedStatement;
  /** If the statement has ended the transaction, this has all its changes in one piece. */
  readonly ran: Ran;
}

export interface InPlaceContext {
  readonly clock: Clock;
  readonly memory: MemoryBudget;
  readonly platform: { inPlaceHost(): RunnerHost };
  sqlNow(): number;
}

export class InPlace {
  readonly #context: InPlaceContext;
  /** It is made when a read needs it, and discarded once it has thrown or grown large. */
  #runner: Runner | null = null;
  #host: RunnerHost | undefined;
  /** The runner has an open transaction on this draft. */
  #open: DraftBase | null = null;
  /** How many more blocks the running statement may read. */
  #readsLeft = Number.POSITIVE_INFINITY;
  /**
   * The first read in a turn of the event loop sets this, and the next turn clears it. Reads that come after `until`
   * wait for `ended`.
   */
  #turn: { readonly until: number; readonly ended: Promise<void> } | null = null;

  constructor(context: InPlaceContext) {
    this.#context = context;
  }

  /** What a read has to wait for, if others have had their share of this turn. Ask again afterwards. */
  get nextTurn(): Promise<void> | null {
    const turn = this.#turn;
    return turn !== null && this.#context.clock.now() >= turn.until ? turn.ended : null;
  }

  /** Resolves with null if the task needs a reading worker. */
  async attempt(task: Task, snapshot: Snapshot): Promise<TaskResult | null> {
    while (this.nextTurn !== null) await this.nextTurn;
    return this.runNow(task, snapshot);
  }

  /** The same for a caller that has waited for `nextTurn`. */
  runNow(task: Task, snapshot: Snapshot): TaskResult | null {
    const reply = this.#run({ snapshot, draft: null }, task, this.#context.sqlNow());
    if (reply === null) return null;
    assert(reply.kind === "ran", "a read has nothing to seal");
    const result = reply.results[0]!;
    return result.failure === null || result.needsLock ? result : null;
  }

  /**
   * Runs the next statement of a transaction, for a caller that has waited for `nextTurn`. A first statement drops any
   * other transaction. After null, call `dropDraft`: only a worker can go on, from the beginning.
   */
  runInDraft(base: DraftBase, query: Query, isFirst: boolean): DraftRun | null {
    if (isFirst && this.#open !== null) this.dropDraft(this.#open.draft);
    if (!isFirst && this.#open?.draft !== base.draft) return null;
    const seed = new Uint8Array(SEED_BYTES);
    this.#hostInUse.fillRandom(seed);
    const now = this.#context.sqlNow();
    const task: Task = { ...taskInDraft(query), form: isFirst ? "begin" : "plain", seed };
    const ran = this.#run(base, task, now, MAX_DRAFT_READS);
    if (ran === null || this.#runner === null) return null;
    const result = ran.kind === "ran" ? ran.results[0]! : null;
    const isOpen = result?.binding === "transaction";
    this.#open = isOpen ? base : null;
    if (ran.kind === "ran" && result!.failure === null && (isOpen || ran.isSettled))
      return { ran, statement: { query, now, seed, result: result!.results[0]! } };
    // A worker will make another state with the draft's id, for which a cache here must not pass.
    if (ran.kind === "ran" && ran.isSettled && result!.hasCommitted) this.discard();
    else if (!isOpen) this.#forgetDraft();
    return null;
  }

  /** Rolls back the transaction on this draft, if it is still open. */
  dropDraft(draft: StateId): void {
    const base = this.#open;
    if (base?.draft !== draft) return;
    this.#open = null;
    // Unlike closing the connection, this keeps its schema and its statements.
    this.#run(base, taskInDraft(plainQuery("ROLLBACK")), 0);
    this.#forgetDraft();
  }

  discard(): void {
    this.#runner?.discard();
    this.#runner = null;
    this.#open = null;
  }

  get #hostInUse(): RunnerHost {
    if (this.#host === undefined) {
      const host = this.#context.platform.inPlaceHost();
      this.#host = { ...host, blocks: this.#limited(host.blocks) };
    }
    return this.#host;
  }

  #limited(blocks: BlockSource): BlockSource {
    return {
      readBlock: (snapshot, block) => {
        this.#readsLeft -= 1;
        if (this.#readsLeft < 0)
          throw new Unreadable("evicted", "the statement is too large for an event loop");
        return blocks.readBlock(snapshot, block);
      },
      newest: () => blocks.newest?.() ?? null,
    };
  }

  #forgetDraft(): void {
    this.#runner?.answer({ kind: "drop", stream: DRAFT_STREAM });
    this.#runner?.answer({ kind: "settle", isApplied: false });
  }

  /** Null if the limits do not let the task begin, or if the engine has failed. */
  #run(
    { snapshot, draft, ahead = [] }: Pick<Run, "snapshot" | "draft" | "ahead">,
    task: Task,
    now: number,
    maxReads = Number.POSITIVE_INFINITY,
  ): Reply | null {
    if (task.queries.some((query) => sizeOf(query) > IN_PLACE_BYTES)) return null;
    const { clock, memory } = this.#context;
    if (memory.usedBytes >= memory.totalBytes) return null;
    this.#turn ??= {
      until: clock.now() + TURN_MS,
      ended: new Promise<void>((resolve) => clock.soon(resolve)).then(() => {
        this.#turn = null;
      }),
    };
    const mostBytes = Math.min(task.mostBytes, memory.isScarce ? ANSWER_BYTES.scarce : ANSWER_BYTES.usual);
    const tasks = [{ ...task, timeoutMs: READ_MS, mostBytes }];
    this.#readsLeft = maxReads;
    try {
      this.#runner ??= new Runner(this.#hostInUse, null);
      const reply = this.#runner.answer({ kind: "run", now, snapshot, draft, ahead, tasks })!;
      if (reply.kind === "ran" && reply.isBloated) this.discard();
      return reply;
    } catch (error) {
      this.discard();
      // The stack has overflowed, and that of a worker is larger. Or this thread has no room for an engine.
      if (error instanceof RangeError || error instanceof SqlError) return null;
      throw error;
    }
  }
}

/** The connection keeps the values from the first statement on. */
function taskInDraft(query: Query): Task {
  return {
    stream: DRAFT_STREAM,
    values: NEW_STREAM,
    queries: [query],
    form: "plain",
    mode: "ordinary",
    mostBytes: Number.POSITIVE_INFINITY,
    timeoutMs: Number.POSITIVE_INFINITY,
  };
}
