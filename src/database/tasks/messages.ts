// What the replica's thread and a worker say to each other. All of it is plain data.
import type { Query } from "../../sql/hrana/backend.js";
import type { Description } from "../../sql/hrana/responses.js";
import { bytesOf, type Result } from "../../sql/queries/results.js";
import { SqlError } from "../../sql/queries/sql-error.js";
import type { Snapshot, StateId } from "../blocks/blocks.js";
import type { Link } from "../blocks/changes/links.js";
import type { Changes, Piece } from "../blocks/changes/overlay.js";
import { extendedNameOf } from "../engine/codes.js";
import type { Mode } from "../engine/connection.js";
import type { StreamValues } from "../engine/stream-values.js";

/**
 * - `plain`: the statements as they are, up to the end of the transaction if one is open.
 * - `begin`: the same after a `BEGIN`.
 * - `whole`: as one transaction, which is rolled back after an error.
 * - `describe`: the one statement is only compiled.
 */
export type Form = "plain" | "begin" | "whole" | "describe";

/** Statements of one stream, which run until the first error. */
export interface Task {
  /** The number under which a worker keeps the stream's connection, if it has to. */
  readonly stream: number;
  readonly values: StreamValues;
  readonly queries: readonly Query[];
  readonly form: Form;
  readonly mode: Mode;
  /** The rows of all results together may have this many bytes. */
  readonly mostBytes: number;
  /** Each statement may run for this long, unless its client `isUnlimited`. */
  readonly timeoutMs: number;
  /** If there is one, the random numbers of the statements follow from it. */
  readonly seed?: Uint8Array;
}

/** A statement that has succeeded, with all that it takes to get the same result again. */
export interface RecordedStatement {
  readonly query: Query;
  readonly now: number;
  readonly seed: Uint8Array;
  readonly result: Result;
}

/** What ties a stream to its connection in the worker. `lost` means that the worker had to close that connection. */
export type Binding = "none" | "transaction" | "temporary" | "lost";

export type Failure = Pick<SqlError, "code" | "message" | "rawCode">;

export interface TaskResult {
  results: Result[];
  /** This has the duration of each statement that has run, with or without success. */
  timesMs: number[];
  description: Description | null;
  /** This is the error that ended the task, usually that of the statement after the last result, or of the commit. */
  failure: Failure | null;
  /** It has failed only because it writes, and has had no effect. */
  needsLock: boolean;
  hasCommitted: boolean;
  values: StreamValues;
  binding: Binding;
}

export interface Run {
  readonly kind: "run";
  /** SQL's 'now' for all its statements. No thread reads the time of day by itself. */
  readonly now: number;
  /** Pinned until the reply, or with a draft until that is settled. */
  readonly snapshot: Snapshot;
  /** With the write lock: the id of the next state. The draft is sealed as soon as no transaction is open on it. */
  readonly draft: StateId | null;
  /** With the first run of a draft: the commits in flight that lie between it and the snapshot. */
  readonly ahead?: readonly Link[];
  readonly tasks: readonly Task[];
}

export interface Ran {
  readonly kind: "ran";
  /** These are the results of the first tasks, and there is at least one. The other tasks have not begun. */
  readonly results: readonly TaskResult[];
  /** It is null unless the draft has been sealed and has changes. */
  readonly changes: Changes | null;
  /** The sealed draft may have changed these tables. It is null if any may have changed, or if nothing was sealed. */
  readonly tables: string[] | null;
  /** The worker is done with the draft, and needs no `settle`: its connections do not depend on the outcome. */
  readonly isSettled: boolean;
  /** The worker's memory has grown, and only replacing the worker frees it. */
  readonly isBloated: boolean;
}

export type Request = Run | { readonly kind: "nextPiece" };

export type Reply =
  | Ran
  | { readonly kind: "piece"; readonly piece: Piece }
  | { readonly kind: "failed"; readonly failure: Failure };

/** These get no reply. */
export type Notice =
  | { readonly kind: "settle"; readonly isApplied: boolean }
  | { readonly kind: "drop"; readonly stream: number };

/** About how many bytes it has. */
export function sizeOf({ sql, positional, named }: Query): number {
  return sql.length + bytesOf(positional) + bytesOf([...named.values()]);
}

export function failureOf({ code, message, rawCode }: SqlError): Failure {
  return { code, message, rawCode };
}

export function errorOf({ code, message, rawCode }: Failure): SqlError {
  return Object.assign(new SqlError(code, message, rawCode), { extendedCode: extendedNameOf(rawCode) });
}
