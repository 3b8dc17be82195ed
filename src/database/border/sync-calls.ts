// What a synchronous connection asks of the replica's thread. The program chooses the `id` of each pin
// and turn, so that it can release one whose answer it has not had. The calls reject with an `SqlError`.
import type { Snapshot, StateId } from "../blocks/blocks.js";
import type { Link } from "../blocks/changes/links.js";
import type { Piece } from "../blocks/changes/overlay.js";
import type { BlockReply, BlockRequest } from "../blocks/sharing/link.js";
import type { Ran } from "../tasks/messages.js";

interface GrantRequest {
  /** For how long to wait for the write lock, or for a leader (Y3). */
  readonly timeoutMs: number;
  /** The program has yet to get the memory of `LatestTime`. */
  readonly needsLatestTime: boolean;
}

export interface PinRequest extends GrantRequest {
  /** The catch-up of the present callback has reached this version. It is 0 if there has been none. */
  readonly freshVersion: number;
}

export interface TurnRequest extends GrantRequest {
  /** The turn begins on the latest state, with no commit in flight. Otherwise that is checked when it ends. */
  readonly isConfirmed: boolean;
  /** The program's thread sleeps until it has the turn (Y2). Otherwise the turn is for callbacks of `async`. */
  readonly blocksProgram: boolean;
}

export interface Grant {
  /** It stays pinned until `release`. */
  readonly snapshot: Snapshot;
  /** The cluster's time of day. */
  readonly now: number;
  readonly latestTime: BigInt64Array | null;
}

export interface GrantedPin extends Grant {
  readonly revision: number;
  /** Otherwise the state is only as fresh as `maxAgeMs` or `freshVersion` says. */
  readonly hasCaughtUp: boolean;
}

export interface GrantedTurn extends Grant {
  readonly draft: StateId;
  readonly ahead: readonly Link[];
  /** As in `SharedState`. Turns follow each other, so this one is over once the count has changed. */
  readonly revokedTurns: number;
}

export type Sealed = Pick<Ran, "changes" | "tables" | "isSettled">;

/** After `skipped`, nothing has been written. The turn is over unless it is `needsPiece`. */
export type CommitStep = "applied" | "skipped" | "needsPiece";

export interface SyncCalls {
  pin(id: number, request: PinRequest): Promise<GrantedPin>;
  takeTurn(id: number, request: TurnRequest): Promise<GrantedTurn>;
  commit(id: number, sealed: Sealed): Promise<CommitStep>;
  commitPiece(id: number, piece: Piece): Promise<CommitStep>;
  /** What the turn is running, for operators. */
  noteStatement(id: number, sql: string): void;
  /** It has no effect on a turn that is over. */
  release(id: number): void;
  readBlocks(request: BlockRequest): BlockReply;
}
