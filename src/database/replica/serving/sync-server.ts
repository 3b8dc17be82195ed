// The replica's half of synchronous connections: it gets them snapshots, turns and commits.
import { sqlErrorOf } from "../../../sql/queries/replica-errors.js";
import { clientHasGone } from "../../../sql/queries/sql-error.js";
import type { Snapshot } from "../../blocks/blocks.js";
import type { SharedState } from "../../border/shared-state.js";
import type {
  Grant,
  GrantedPin,
  GrantedTurn,
  PinRequest,
  SyncCalls,
  TurnRequest,
} from "../../border/sync-calls.js";
import type { Context } from "../sessions/context.js";
import type { Sessions } from "../sessions/sessions.js";
import { replyTo } from "../workers/block-server.js";
import { BoundedWaits } from "./bounded-waits.js";
import { SyncTurn, type TurnParts } from "./sync-turn.js";

export class SyncServer {
  readonly #parts: TurnParts;
  readonly #context: Context;
  /** A pin that has been asked for, and not yet granted, is null. */
  readonly #pins = new Map<number, Snapshot | null>();
  readonly #turns = new Map<number, SyncTurn>();

  readonly calls: SyncCalls = {
    pin: (id, request) => this.#releasingOnFailure(id, () => this.#pin(id, request)),
    takeTurn: (id, request) => this.#releasingOnFailure(id, () => this.#takeTurn(id, request)),
    commit: (id, sealed) => this.#continueCommit(id, (turn) => turn.commit(sealed)),
    commitPiece: (id, piece) => this.#continueCommit(id, (turn) => turn.commitPiece(piece)),
    noteStatement: (id, sql) => {
      const turn = this.#turns.get(id);
      if (turn !== undefined) turn.sql = sql;
    },
    release: (id) => this.#release(id),
    readBlocks: (request) => replyTo(request, this.#context.pages),
  };

  constructor(sessions: Sessions, shared: SharedState) {
    this.#context = sessions.context;
    this.#parts = { sessions, shared, waits: new BoundedWaits(sessions.context) };
  }

  close(): void {
    for (const id of [...this.#pins.keys(), ...this.#turns.keys()]) this.#release(id);
  }

  async #pin(id: number, { timeoutMs, freshVersion, needsLatestTime }: PinRequest): Promise<GrantedPin> {
    const context = this.#context;
    const { replica } = context;
    const isFresh = context.hasReached(freshVersion) || (context.isFresh && !context.gate.isExclusive);
    this.#pins.set(id, null);
    if (!isFresh || !replica.isTimeReady)
      await this.#parts.waits.within(timeoutMs, async () => {
        if (!replica.isTimeReady) await context.catchUp().then(() => context.untilTimeIsReady());
        await context.catchUp();
      });
    if (!this.#pins.has(id)) throw clientHasGone();
    const snapshot = context.pages.pin();
    this.#pins.set(id, snapshot);
    return {
      ...this.#grantOf(snapshot, needsLatestTime),
      revision: replica.revision,
      hasCaughtUp: !isFresh,
    };
  }

  async #takeTurn(id: number, request: TurnRequest): Promise<GrantedTurn> {
    const turn = new SyncTurn(this.#parts, request);
    this.#turns.set(id, turn);
    const { id: draft, pinned, ahead } = await turn.begin();
    return {
      ...this.#grantOf(pinned, request.needsLatestTime),
      draft,
      ahead,
      revokedTurns: this.#parts.shared.revokedTurns,
    };
  }

  #continueCommit(
    id: number,
    go: (turn: SyncTurn) => ReturnType<SyncTurn["commit"]>,
  ): ReturnType<SyncTurn["commit"]> {
    return this.#releasingOnFailure(id, async () => {
      const turn = this.#turns.get(id);
      if (turn === undefined) throw clientHasGone();
      const step = await go(turn);
      if (step !== "needsPiece") this.#turns.delete(id);
      return step;
    });
  }

  #grantOf(snapshot: Snapshot, needsLatestTime: boolean): Grant {
    const { pages, replica } = this.#context;
    return { snapshot, now: replica.wallNow(), latestTime: needsLatestTime ? pages.latestTime.shared : null };
  }

  async #releasingOnFailure<T>(id: number, work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (thrown) {
      this.#release(id);
      const error = sqlErrorOf(thrown);
      this.#context.noteFailure(error);
      throw error;
    }
  }

  #release(id: number): void {
    const snapshot = this.#pins.get(id);
    if (snapshot) this.#context.pages.release(snapshot);
    this.#turns.get(id)?.release();
    this.#pins.delete(id);
    this.#turns.delete(id);
  }
}
