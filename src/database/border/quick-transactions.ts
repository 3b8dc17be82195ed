// A quick transaction belongs to a session in the replica's thread, which lends its draft to the program's thread.
// The program hands the stream back exactly once, together with the first request that it does not answer itself.
import type { Snapshot, StateId } from "../blocks/blocks.js";
import type { Link } from "../blocks/changes/links.js";
import type { StreamValues } from "../engine/stream-values.js";
import type { Ran, RecordedStatement } from "../tasks/messages.js";

export interface Loan {
  readonly snapshot: Snapshot;
  readonly draft: StateId;
  readonly ahead: readonly Link[];
  /** As in `SharedState`. The session has lost its transaction once the count has changed. */
  readonly revokedTurns: number;
  readonly idleTransactionMs: number;
}

/** What has become of the draft in the program's thread. */
export type Progress =
  /** The client has the results of these statements, so a worker must repeat them before it runs the next. */
  | { readonly kind: "open"; readonly statements: readonly RecordedStatement[] }
  /** The first statement of the request ends the transaction, and has run already. */
  | { readonly kind: "ended"; readonly sql: string; readonly ran: Ran };

/** The stream as it was before the request that comes with this. */
export interface Handback {
  /** That of `beginQuick`. */
  readonly id: number;
  /** The client's latest baton. It is null if this request is the one with the `BEGIN`. */
  readonly baton: string | null;
  readonly storedSql: ReadonlyMap<number, string>;
  readonly values: StreamValues;
  readonly progress: Progress;
}
