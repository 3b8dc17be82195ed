// A client's statement with its values, and its first run, in which it can still be refused.

import { bytesOf, type Outcome, type Result } from "../../../sql/queries/results.js";
import { SqlError } from "../../../sql/queries/sql-error.js";
import type { StoredValue } from "../../../sql/queries/stored-value.js";
import type { DatabaseState } from "../machine/database-state.js";
import type { Step } from "../machine/entry.js";
import type { Runnable } from "../statements/statement.js";
import type { Access } from "./access.js";

export interface Call {
  readonly statement: Runnable;
  readonly values: readonly StoredValue[];
  /** In a batch: an error from this function fails the call, and so undoes the batch. */
  readonly check?: (result: Result) => SqlError | null;
}

/** What a session brings to each of its transactions. */
export interface Settings {
  readonly hasForeignKeys: boolean;
  /** Its `last_insert_rowid()`. */
  readonly rowid: bigint;
  /** Its batches may leave a schema that makes writes fail, because a later one may correct that. */
  readonly acceptsFlaws?: boolean;
}

export interface FirstRun {
  readonly outcome: Outcome;
  /** Null if it was refused. */
  readonly step: Step | null;
  /** Whether the other replicas have to run it too. */
  readonly isLogged: boolean;
}

export function runFirst(
  access: Access,
  state: DatabaseState,
  { statement, values }: Call,
  mostBytes: number,
): FirstRun {
  const { kind, sql } = statement;
  const objection = state.objectionTo(statement);
  if (objection !== null) return { outcome: objection, step: null, isLogged: false };
  const step = access.stepOf({ kind, sql, values });
  const outcome = state.run(step, { mostBytes, randomHex: access.replica.options.randomHex });
  step.fails = outcome instanceof SqlError;
  return { outcome, step, isLogged: kind !== "read" && state.hasRun };
}

/** About how much memory it takes. */
export function sizeOf({ statement, values }: Call): number {
  return statement.sql.length + bytesOf(values);
}
