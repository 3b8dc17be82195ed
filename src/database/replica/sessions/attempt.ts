// One attempt to make the next state, in a writer's turn: it pins the present state for a draft on top of that and of
// the commits in flight, and proposes the draft's changes.
import { lostCommit, SqlError } from "../../../sql/queries/sql-error.js";
import type { Snapshot, StateId } from "../../blocks/blocks.js";
import { type Link, stateAfter } from "../../blocks/changes/links.js";
import type { Sealed } from "../../border/sync-calls.js";
import type { Outcome, Proposal } from "../pages/proposing/commit.js";
import type { Context } from "./context.js";

/** The entry has not been applied, and never will be. */
export class Skipped extends SqlError {
  constructor() {
    const { code, message } = lostCommit();
    super(code, message);
  }
}

const ID_BYTES = 8;

/** The turn in which an attempt runs. */
export interface Turn {
  /** Whether another writer of this replica comes next. */
  readonly isFollowed: boolean;
  /** Lets the next writer begin. */
  leave(): void;
}

export class Attempt {
  readonly #context: Context;
  /** This names the draft, and also the next state if the draft is committed. */
  readonly id: StateId;
  /** This was the applied state when the attempt began. It stays pinned until `end`. */
  readonly pinned: Snapshot;
  /** These commits were in flight on top of `pinned` when the attempt began. */
  readonly ahead: readonly Link[];
  /** The draft starts from this state, which is `pinned` followed by `ahead`. */
  readonly base: Snapshot;
  /** The changes were committed alone, and have been applied. A commit through the chain leaves this false. */
  protected isApplied = false;
  /** It turns true once, when the pin is released. */
  protected hasEnded = false;

  /** Call `end` in any case. */
  constructor(context: Context) {
    this.#context = context;
    this.id = context.replica.options.randomHex(ID_BYTES);
    this.pinned = context.pages.pin();
    this.ahead = context.chain.ahead;
    this.base = stateAfter(this.pinned, this.ahead);
  }

  /** For a draft without changes. Without an entry, the log does not check the base. */
  async confirmLatest(): Promise<void> {
    await Promise.all([this.confirmBase(), this.#context.catchUp()]);
    if (this.#context.position !== this.base.id) throw new Skipped();
  }

  /** Rule 8: call this before a client learns of an error. Rejects unless what it has run on top of is applied. */
  async confirmBase(): Promise<void> {
    if (!(await this.#context.chain.confirm(this.ahead))) throw new Skipped();
  }

  /**
   * Resolves when the base and the changes have been applied here. After any error but
   * `OutcomeUnknown`, nothing is written. If others can run on top of it meanwhile, it ends, and leaves its turn.
   */
  async commit(
    { changes, tables, isSettled }: Sealed,
    turn: Turn,
    source: Pick<Proposal, "nextPiece" | "signal">,
  ): Promise<void> {
    const { chain, gate } = this.#context;
    const proposal = changes && { changes, id: this.id, tables, ...source };
    if (!isSettled || gate.checksCommits || (changes !== null && !chain.hasRoomFor(changes))) {
      await this.confirmBase();
      return proposal === null ? undefined : gate.refreshing(this.#commitAlone(proposal));
    }
    const finished =
      proposal === null
        ? this.confirmBase()
        : gate.refreshing(chain.append(this.ahead, proposal, turn.isFollowed).then(checkApplied));
    this.end();
    turn.leave();
    return finished;
  }

  #commitAlone(proposal: Proposal): Promise<void> {
    const { gate, pages } = this.#context;
    return gate.proposing({ base: this.base.id }, async (exclusion) => {
      const outcome = await pages.commit(proposal);
      if (exclusion !== null && ["applied", "unknown"].includes(outcome.kind))
        exclusion.mayHaveWritten = true;
      checkApplied(outcome);
      if (exclusion !== null) exclusion.expected = this.id;
      this.isApplied = true;
    });
  }

  end(): void {
    if (this.hasEnded) return;
    this.hasEnded = true;
    this.#context.pages.release(this.pinned);
  }
}

function checkApplied(outcome: Outcome): void {
  if (outcome.kind === "skipped") throw new Skipped();
  if (outcome.kind === "noRoom") throw new SqlError("SQLITE_FULL", outcome.message);
  if ("error" in outcome) throw outcome.error;
}
