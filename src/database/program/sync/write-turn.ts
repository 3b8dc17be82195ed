// A writer's turn in the program's thread: a draft on top of what the replica has granted, and its commit.
import { idleForTooLong, type SqlError } from "../../../sql/queries/sql-error.js";
import { stateAfter } from "../../blocks/changes/links.js";
import { Overlay } from "../../blocks/changes/overlay.js";
import type { GrantedTurn } from "../../border/sync-calls.js";
import { errorOfFile } from "../../engine/handle.js";
import { Draft } from "../../engine/views.js";
import { killedByOperator } from "../../tasks/signals.js";
import type { SyncContext } from "./sync-context.js";
import { ask, type Steps } from "./waits.js";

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

  /** The arguments are those of `TurnRequest`. `end` the result. */
  static *take(context: SyncContext, timeoutMs: number, isConfirmed: boolean): Steps<WriteTurn> {
    const { replica, needsLatestTime } = context;
    const id = replica.remote.newId();
    context.pins.drop();
    try {
      return new WriteTurn(
        context,
        id,
        isConfirmed,
        yield* ask(replica, "takeTurn", id, { timeoutMs, isConfirmed, needsLatestTime }),
      );
    } catch (error) {
      replica.port.tell("release", id);
      throw error;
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
    const changes = fromFiles(() => overlay.seal());
    if (changes === null && this.#isConfirmed) return true;
    const tables = this.draft.tables && [...this.draft.tables];
    pins.noteUse();
    let step = yield* ask(replica, "commit", this.#id, { changes, tables, isSettled: tables !== null });
    while (step === "needsPiece")
      step = yield* ask(
        replica,
        "commitPiece",
        this.#id,
        fromFiles(() => overlay.nextPiece()),
      );
    this.#isOver = true;
    return step === "applied";
  }

  end(): void {
    const { port } = this.#context.replica;
    this.draft.overlay.close();
    if (this.#isOver) return;
    this.#isOver = true;
    port.tell("release", this.#id);
    // All other writers wait, and the present callback may go on for long.
    port.flush();
  }
}

function fromFiles<T>(read: () => T): T {
  try {
    return read();
  } catch (thrown) {
    throw errorOfFile(thrown);
  }
}
