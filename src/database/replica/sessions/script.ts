// Runs a script in parts, so that a large dump is never held as a list of statements.
import type { Query } from "../../../sql/hrana/backend.js";
import type { Outcome } from "../../../sql/queries/results.js";
import { afterPartOfScript, SqlError } from "../../../sql/queries/sql-error.js";
import { statementsOf } from "../../engine/sql-text.js";
import { plainQuery } from "../../tasks/runner.js";
import type { Session } from "./session.js";

/** A part has at most so many statements, or little more than so many characters. */
const PART_STATEMENTS = 1000;
const PART_LENGTH = 1 << 18;

/** Like that method of `Session`. */
type RunSome = (queries: readonly Query[]) => Promise<Outcome[]>;

/** Each step of the iteration runs the next part. */
export function* runScript(script: string, session: Session, runSome: RunSome): Iterable<Promise<Outcome>> {
  const { commits } = session;
  const hasCommitted = (): boolean => session.commits > commits;
  let part: Query[] = [];
  let length = 0;
  for (const sql of statementsOf(script)) {
    length += sql.length;
    if (part.push(plainQuery(sql)) < PART_STATEMENTS && length < PART_LENGTH) continue;
    yield runPart(part, runSome, hasCommitted);
    part = [];
    length = 0;
  }
  if (part.length > 0) yield runPart(part, runSome, hasCommitted);
}

async function runPart(queries: Query[], runSome: RunSome, hasCommitted: () => boolean): Promise<Outcome> {
  let last: Outcome;
  do {
    const outcomes = await runSome(queries);
    queries.splice(0, outcomes.length);
    last = outcomes.at(-1)!;
  } while (queries.length > 0 && !(last instanceof SqlError));
  return last instanceof SqlError && hasCommitted() ? afterPartOfScript(last) : last;
}
