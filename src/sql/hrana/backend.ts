// What Hrana needs of a database. `createDatabase` and `openDatabase` each have their own.

import type { Arguments } from "../queries/arguments.js";
import type { Outcome, Outcomes } from "../queries/results.js";
import type { SqlError } from "../queries/sql-error.js";
import type { SomeReplica } from "../writers/some-replica.js";
import type { Description } from "./responses.js";

/** The budget that all answers and large requests share. */
export interface AnswerMemory {
  readonly totalBytes: number;
  readonly isScarce: boolean;
  /** Whether memory would still not be scarce with so much more in use. */
  hasPlentyFor(bytes: number): boolean;
  /** Counts memory that is in use already. Call the result once, when it is free. */
  hold(bytes: number): () => void;
}

export interface Backend {
  readonly memory?: AnswerMemory;
  readonly replica: SomeReplica;
  readonly idleTransactionMs: number;
  /** A new session, or one that goes on from an `idleState`. Undefined if the text is not such a state. */
  open(state?: string): StreamSession | undefined;
}

export interface Query extends Arguments {
  readonly sql: string;
  readonly wantsRows: boolean;
  /** The caller can read `Result.packed`. */
  readonly takesPacked?: boolean;
  /** These two are for `database.sqlite3`. A write always runs to its end. */
  readonly stopsAtFirstRow?: boolean;
  readonly hasOptionalArguments?: boolean;
}

/** Runs a transaction from its beginning to its end. An error instead of outcomes is about all of its statements. */
export type WholeTransaction = (mostBytes: number) => Promise<Outcomes | SqlError>;

/** The connection behind one stream. Its methods may throw an `SqlError`. `mostBytes` limits the rows. */
export interface StreamSession {
  readonly isAutocommit: boolean;
  /** Whether other writers have to wait for it. */
  readonly hasLock?: boolean;
  /** The session's state, encoded for a baton. Null if a baton cannot carry all of it, as during a transaction. */
  readonly idleState: string | null;
  /** How much longer than usual its client may now be silent, before the stream is closed. */
  readonly extraSilenceMs?: number;
  /** The session calls this before a statement that may open a transaction. */
  onBegin: () => void;
  /** These two take and give the field `connection` of a pipeline, which only a lasting connection has. */
  beginPipeline(connection?: unknown): void;
  endPipeline?(): object;
  /** The refusal for what this pipeline has set up, and closing would drop unused. Null if there is nothing. */
  unfinished(): SqlError | null;
  /** `begin`, `commit` or `rollback` for such a statement, and otherwise any other word. */
  kindOf(sql: string): string;
  execute(query: Query, mostBytes: number): Promise<Outcome>;
  /** Each step of the iteration runs the next part of the script. */
  script(sql: string, mostBytes: number): Iterable<Promise<Outcome>>;
  /** Null if the statements after this `begin` have to run one by one. `isLast`: the stream then closes. */
  whole(begin: string, queries: readonly Query[], isLast: boolean): WholeTransaction | null;
  describe(sql: string): Promise<Description>;
  /** Its client has gone during a request. `close` follows when that has ended. */
  abandon(): void;
  /** Rolls back an open transaction. */
  close(): void;
}
