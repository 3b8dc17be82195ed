// A writer's turn in the program's thread: a draft on top of what the replica has granted, and its commit.
import { sqlErrorOf } from "../../../sql/queries/replica-errors.js";
import { idleForTooLong, type SqlError } from "../../../sql/queries/sql-error.js";
import { stateAfter } from "../../blocks/changes/links.js";
import { Overlay } from "../../blocks/changes/overlay.js";
import type { GrantedTurn, TurnRequest } from "../../border/sync-calls.js";
import { usingFiles } from "../../engine/handle.js";
import { Draft } from "../../engine/views.js";
import { killedByOperator } from "../../tasks/signals.js";
import type { SyncContext } from "./sync-context.js";
import { ask, type Steps } from "./waits.js";

/** Even a free lock takes a round trip, so a shorter timeout would fail calls that nothing is in the way of. */
export const MIN_TIMEOUT_MS = 250;
/** A turn names its statement at most this often, so that a short one sends no further message. */
const NOTE_INTERVAL_MS = 200;

export class WriteTurn {
  readonly #context: SyncContext;
  readonly #id: number;
  readonly #isConfirmed: boolean;
  readonly #revokedBefore: number;
  /** The replica's thread has ended it. */
  #isOver = false;
  /** When it has begun, or last named its statement. */
  #notedAt: number | undefined;
  readonly draft: Draft;
  /** Its commit is so large that the replica will ask for further pieces. */
  isInPieces = false;

  /** `end` the result. The steps `meanwhile` run once the request has its place among the writers. */
  static *take(
    context: SyncContext,
    wish: Omit<TurnRequest, "needsLatestTime">,
    meanwhile?: Steps<void>,
  ): Steps<WriteTurn> {
    const { replica, needsLatestTime } = context;
    const id = replica.remote.newId();
    const timeoutMs = Math.max(MIN_TIMEOUT_MS, Math.ceil(wish.timeoutMs));
    let turn: WriteTurn | undefined;
    context.pins.drop();
    try {
      const answer = ask(replica, "takeTurn", id, { ...wish, timeoutMs, needsLatestTime });
      if (meanwhile !== undefined) yield* meanwhile;
      turn = new WriteTurn(context, id, wish.isConfirmed, yield* answer);
      return turn;
    } finally {
      // It has failed, or was withdrawn.
      if (turn === undefined) replica.port.tell("release", id);
    }
  }

  private constructor(context: SyncContext, id: number, isConfirmed: boolean, granted: GrantedTurn) {
    const { snapshot, ahead } = granted;
    const { disk, sizes } = context.host;
    this.#context = context;
    this.#id = id;
    this.#isConfirmed = isConfirmed;
    this.#revokedBefore = granted.revokedTurns;
    this.draft = new Draft(
      granted.draft,
      new Overlay(context.linked.after(snapshot, ahead), stateAfter(snapshot, ahead), disk, sizes),
    );
    context.noteGrant(granted);
    context.pins.noteUse();
  }

  /** It is null unless the turn has been idle for too long, or was killed. */
  get revocation(): SqlError | null {
    const { replica, host } = this.#context;
    if (replica.shared.revokedTurns === this.#revokedBefore) return null;
    const isKilled = replica.shared.killedTurn === this.#revokedBefore + 1;
    return isKilled ? killedByOperator() : idleForTooLong(host.options.idleTransactionMs);
  }

  noteStatement(sql: string, now: number): void {
    this.#notedAt ??= now;
    if (now < this.#notedAt + NOTE_INTERVAL_MS) return;
    this.#notedAt = now;
    const { port } = this.#context.replica;
    port.tell("noteStatement", this.#id, sql);
    port.flush();
  }

  /** Returns true once the draft and all beneath it are applied, and false if it never will be. */
  *commit(): Steps<boolean> {
    const { replica, pins } = this.#context;
    const { overlay } = this.draft;
    const changes = this.#readingBase(() => overlay.seal());
    if (changes === null && this.#isConfirmed) return true;
    this.isInPieces = changes?.first.isLast === false;
    const tables = this.draft.tables && [...this.draft.tables];
    pins.noteUse();
    let step = yield* ask(replica, "commit", this.#id, { changes, tables, isSettled: tables !== null });
    while (step === "needsPiece") {
      const piece = this.#readingBase(() => overlay.nextPiece());
      step = yield* ask(replica, "commitPiece", this.#id, piece);
    }
    this.#isOver = true;
    return step === "applied";
  }

  /** The base stays pinned only while the replica keeps this turn. */
  #readingBase<T>(read: () => T): T {
    const { replica } = this.#context;
    if (!replica.takesCalls) throw sqlErrorOf(replica.closedError());
    const { revocation } = this;
    if (revocation !== null) throw revocation;
    return usingFiles(read);
  }

  end(): void {
    const { port } = this.#context.replica;
    // Rule 9: the commit may have been given up, unknown to the published state. So the next read has to ask.
    this.#context.pins.drop();
    this.draft.overlay.close();
    if (this.#isOver) return;
    port.tell("release", this.#id);
    // All other writers wait, and the present callback may go on for long.
    port.flush();
    this.#isOver = true;
  }
}
