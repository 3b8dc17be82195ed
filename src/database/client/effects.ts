// Finds the statements of a pipeline that may commit something. Rule: whatever is not known to be harmless may.
import type { Condition, SqlSource, StreamRequest } from "../../sql/hrana/requests.js";
import { firstTokens, headOf, statementsOf } from "../engine/sql-text.js";
import { kindOf } from "../engine/statement-kind.js";
import { STREAM_PRAGMAS } from "../engine/stream-values.js";
import { type Answer, errorsIn } from "./answers.js";

/** A request of a pipeline, or one step of a batch. */
export interface Place {
  readonly request: number;
  readonly step?: number;
  /** It is a script that may commit before its last statement. */
  readonly commitsInParts?: boolean;
}

/** A replica that is cut off, fenced or stopping fails statements with these. */
export const OF_SICK_REPLICA = ["SQLITE_BUSY", "CLOSED"];
const WRITING = ["INSERT", "UPDATE", "DELETE", "REPLACE"];
const READING_PRAGMA = /^(?:table|index|foreign_key)_(?:x?info|list|check)$/;

/** `stored` has the stream's SQL texts, and gets those of this pipeline. */
export function possibleCommits(
  requests: readonly StreamRequest[],
  wasInTransaction: boolean,
  stored: Map<number, string>,
): Place[] {
  const places: Place[] = [];
  const textOf = (source: SqlSource): string | undefined =>
    typeof source === "string" ? source : stored.get(source);
  // A statement that fails may end the transaction, and the next request runs all the same.
  let isInTransaction = wasInTransaction;
  let isFirst = !wasInTransaction;
  for (const [request, each] of requests.entries()) {
    if (each.type === "store_sql" && !stored.has(each.id)) stored.set(each.id, each.sql);
    if (each.type === "close_sql") stored.delete(each.id);
    if (each.type === "execute") {
      if (mayCommit(textOf(each.stmt.sql), isInTransaction)) places.push({ request });
    } else if (each.type === "sequence") {
      const commits = commitsOfScript(textOf(each.sql), isInTransaction);
      if (commits !== "never")
        places.push({ request, ...(commits === "inParts" && { commitsInParts: true }) });
    } else if (each.type === "batch") {
      // Its COMMIT has nothing to commit if no earlier request can have written either.
      const isHarmless = isFirst && each.steps.every(({ stmt }) => writesNothing(textOf(stmt.sql)));
      for (const [step, { condition, stmt }] of isHarmless ? [] : each.steps.entries()) {
        isInTransaction &&= step === 0 || needsSuccessOf(condition, step - 1);
        if (mayCommit(textOf(stmt.sql), isInTransaction)) places.push({ request, step });
        isInTransaction = isOpenAfter(textOf(stmt.sql), isInTransaction);
      }
    } else if (each.type !== "describe") continue;
    isInTransaction = false;
    isFirst = false;
  }
  return places;
}

/** Whether the answer proves that none of these has committed: each was skipped, or its replica could not run it. */
export function noneHasCommitted(places: readonly Place[], answer: Answer): boolean {
  // A transaction that runs as a whole reports its failure at its BEGIN, so its COMMIT looks skipped.
  if (errorsIn(answer).some(({ code }) => code === "OUTCOME_UNKNOWN")) return false;
  return places.every(({ request, step, commitsInParts }) => {
    const { error, response } = answer.results[request] ?? {};
    // A script that has committed a part never fails with `SQLITE_BUSY`, but it may with `CLOSED`.
    const undone = commitsInParts ? ["SQLITE_BUSY"] : OF_SICK_REPLICA;
    if (step === undefined) return undone.includes(error?.code ?? "");
    const { step_results, step_errors } = response?.result ?? {};
    const code = step_errors?.[step]?.code;
    return step_results !== undefined && !step_results[step] && (code === undefined || undone.includes(code));
  });
}

/** A deferred transaction begins even on a replica that cannot serve it. */
export function beginsTransaction([first]: readonly StreamRequest[]): boolean {
  return (
    first?.type === "execute" && typeof first.stmt.sql === "string" && isOpenAfter(first.stmt.sql, false)
  );
}

function writesNothing(sql: string | undefined): boolean {
  return sql !== undefined && (headOf(sql, 1) === "COMMIT" || !mayCommit(sql, false));
}

/** A script stops at its first error. */
function commitsOfScript(
  script: string | undefined,
  wasInTransaction: boolean,
): "never" | "atEnd" | "inParts" {
  if (script === undefined) return "inParts";
  let isInTransaction = wasInTransaction;
  let mayHaveCommitted = false;
  for (const sql of statementsOf(script)) {
    if (mayHaveCommitted) return "inParts";
    mayHaveCommitted = mayCommit(sql, isInTransaction);
    isInTransaction = isOpenAfter(sql, isInTransaction);
  }
  return mayHaveCommitted ? "atEnd" : "never";
}

function mayCommit(sql: string | undefined, isInTransaction: boolean): boolean {
  if (sql === undefined) return true;
  const verb = headOf(sql, 1);
  if (["COMMIT", "END", "RELEASE"].includes(verb)) return true;
  if (isInTransaction || ["SELECT", "VALUES", "BEGIN", "SAVEPOINT", "ROLLBACK"].includes(verb)) return false;
  if (verb === "WITH")
    return firstTokens(sql, Number.POSITIVE_INFINITY).some((word) => WRITING.includes(word.toUpperCase()));
  const pragma = verb === "PRAGMA" ? (firstTokens(sql, 2)[1] ?? "").toLowerCase() : "";
  return !STREAM_PRAGMAS.has(pragma) && !READING_PRAGMA.test(pragma);
}

/** Whether a transaction is certain to be open once the statement has succeeded. */
function isOpenAfter(sql: string | undefined, isInTransaction: boolean): boolean {
  if (sql === undefined) return false;
  if (["begin", "beginReadOnly", "savepoint", "rollbackTo"].includes(kindOf(sql))) return true;
  return isInTransaction && !["COMMIT", "END", "RELEASE", "ROLLBACK"].includes(headOf(sql, 1));
}

function needsSuccessOf(condition: Condition | null, step: number): boolean {
  if (condition?.type === "and") return condition.conditions.some((each) => needsSuccessOf(each, step));
  return condition?.type === "ok" && condition.step === step;
}
