// One attempt to make the next state, in a writer's turn: it pins the present state, runs tasks in a worker on a draft
// on top of that and of the commits in flight, and proposes the changes.
import { assert } from "../../../base/assert.js";
import { SqlError } from "../../../sql/queries/sql-error.js";
import type { Snapshot, StateId } from "../../blocks/blocks.js";
import { type Link, stateAfter } from "../../blocks/changes/links.js";
import type { Ran, Task } from "../../tasks/messages.js";
import type { TaskClient } from "../../tasks/signals.js";
import type { Outcome, Proposal } from "../pages/proposing/commit.js";
import type { Thread } from "../workers/thread.js";
import type { Context } from "./context.js";
import { VectorGate } from "./vector-gate.js";

/** The entry has not been applied, and never will be. */
export class Skipped extends SqlError {
  constructor() {
    super(
      "SQLITE_BUSY",
      "the transaction has lost the write lock, or has seen a commit that got lost: nothing was written, so run the transaction again",
    );
  }
}

const ID_BYTES = 8;
const LONG_MIGRATION =
  "a statement in exclusively() has run for longer than statementTimeoutMs, and all writers wait for it: if it is stuck, restart this process";

/** The turn in which an attempt runs. */
export interface Turn {
  /** Whether another writer of this replica comes next. */
  readonly isFollowed: boolean;
  /** Lets the next writer begin. */
  leave(): void;
}

export class Attempt {
  readonly #context: Context;
  readonly #vectors: VectorGate;
  /** This names the draft, and also the next state if the draft is committed. */
  readonly id: StateId;
  /** This was the applied state when the attempt began. It stays pinned until `end`. */
  readonly #pinned: Snapshot;
  /** These commits were in flight on top of `#pinned` when the attempt began. */
  readonly #ahead: readonly Link[];
  /** The draft starts from this state, which is `#pinned` followed by `#ahead`. */
  readonly base: Snapshot;
  readonly thread: Thread;
  /** The first run sets this. Later runs do not send `#ahead` to the worker again. */
  #hasRun = false;
  /** The worker has settled the draft by itself. Otherwise `end` has to tell it the outcome. */
  #isSettled = false;
  /** The changes were committed alone, and have been applied. A commit through the chain leaves this false. */
  #isApplied = false;
  /** It turns true once, when the pin and the thread are released. No task may be sent after that. */
  #hasEnded = false;

  /** `home` is the worker that has the stream's temporary objects, if any. Call `end` in any case. */
  constructor(context: Context, home: Thread | null) {
    this.#context = context;
    this.#vectors = new VectorGate(context);
    this.id = context.replica.options.randomHex(ID_BYTES);
    this.#pinned = context.pages.pin();
    this.#ahead = context.chain.ahead;
    this.base = stateAfter(this.#pinned, this.#ahead);
    try {
      this.thread = context.threads.takeWriter(home);
    } catch (error) {
      context.pages.release(this.#pinned);
      throw error;
    }
  }

  run(tasks: readonly Task[], clients: readonly TaskClient[]): Promise<Ran> {
    assert(!this.#hasEnded, "an attempt runs only in its turn");
    const ahead = this.#hasRun ? [] : this.#ahead;
    this.#hasRun = true;
    const running = this.thread.run(
      { kind: "run", snapshot: this.#pinned, draft: this.id, ahead, tasks: this.#vectors.restrict(tasks) },
      clients,
    );
    if (!clients.some(({ isUnlimited }) => isUnlimited)) return running;
    const context = this.#context;
    const { clock } = context.replica;
    const timer = clock.at(clock.now() + context.timeouts.statementTimeoutMs, () =>
      context.raiseAlarm(LONG_MIGRATION),
    );
    return running.finally(() => {
      clock.cancel(timer);
      context.alarms.delete(LONG_MIGRATION);
    });
  }

  /** Rule 8: call this before a client learns of an error. Rejects unless what it has run on top of is applied. */
  async confirmBase(): Promise<void> {
    if (!(await this.#context.chain.confirm(this.#ahead))) throw new Skipped();
  }

  /**
   * Resolves when the base and the changes of the last run have been applied here. After any error but
   * `OutcomeUnknown`, nothing is written. If others can run on top of it meanwhile, it ends, and leaves its turn.
   */
  async finish({ changes, tables, isSettled }: Ran, turn: Turn): Promise<void> {
    const { chain, gate } = this.#context;
    this.#isSettled = isSettled;
    const proposal = changes && { changes, id: this.id, tables, nextPiece: () => this.thread.nextPiece() };
    if (!isSettled || gate.isExclusive || (changes !== null && !chain.hasRoomFor(changes))) {
      await this.confirmBase();
      return proposal === null ? undefined : gate.refreshing(this.#commitAlone(proposal));
    }
    const finished =
      proposal === null
        ? this.confirmBase()
        : gate.refreshing(chain.append(this.#ahead, proposal, turn.isFollowed).then(checkApplied));
    this.end();
    turn.leave();
    return finished;
  }

  async #commitAlone(proposal: Proposal): Promise<void> {
    const { gate, pages } = this.#context;
    if (this.#vectors.isInDoubt && !(await this.#vectors.confirm())) throw new Skipped();
    const exclusion = gate.exclusionFor({ base: this.base.id });
    const outcome = await pages.commit(proposal);
    if (exclusion !== null && ["applied", "unknown"].includes(outcome.kind)) exclusion.mayHaveWritten = true;
    checkApplied(outcome);
    if (exclusion !== null) exclusion.expected = this.id;
    this.#isApplied = true;
  }

  end(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    if (!this.#isSettled) this.thread.tell({ kind: "settle", isApplied: this.#isApplied });
    this.#context.pages.release(this.#pinned);
    this.#context.threads.release(this.thread);
  }
}

function checkApplied(outcome: Outcome): void {
  if (outcome.kind === "skipped") throw new Skipped();
  if (outcome.kind === "noRoom") throw new SqlError("SQLITE_FULL", outcome.message);
  if ("error" in outcome) throw outcome.error;
}
