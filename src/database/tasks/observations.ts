// Records a replica's statements for its metrics and its log of slow statements. Rule: values are never logged.
import { type Distribution, doublingBounds, Histogram } from "../../base/histogram.js";
import { queueMicrotask } from "../../runtime/timers.js";
import type { Query } from "../../sql/hrana/backend.js";
import { type EngineSettings, quotesOfValues } from "../engine/settings.js";
import { withoutLiterals } from "../engine/sql-text.js";
import type { TaskResult } from "./messages.js";

export interface SlowLog {
  readonly thresholdMs: number;
  /** The quotes that may enclose a value. */
  readonly quotes?: string;
  write(statement: { readonly ms: number; readonly sql: string }): void;
}

export function slowLogOf(
  options: { readonly slowStatementMs: number; readonly engine: EngineSettings },
  warn: (fields: object, text: string) => void,
): SlowLog {
  return {
    thresholdMs: options.slowStatementMs,
    quotes: quotesOfValues(options.engine),
    write: (statement) => warn(statement, "slow statement"),
  };
}

/** What one thread has observed, as plain data. */
export interface SqlCounts {
  readonly statements: number;
  readonly errors: ReadonlyMap<string, number>;
  readonly statementSeconds: Distribution;
  readonly lockWaitSeconds: Distribution;
}

export function sumOfCounts(a: SqlCounts, b: SqlCounts): SqlCounts {
  const errors = new Map(a.errors);
  for (const [code, count] of b.errors) errors.set(code, count + (errors.get(code) ?? 0));
  return {
    statements: a.statements + b.statements,
    errors,
    statementSeconds: sumOfTimes(a.statementSeconds, b.statementSeconds),
    lockWaitSeconds: sumOfTimes(a.lockWaitSeconds, b.lockWaitSeconds),
  };
}

function sumOfTimes(a: Distribution, b: Distribution): Distribution {
  return { bounds: a.bounds, counts: a.counts.map((count, i) => count + b.counts[i]!), sum: a.sum + b.sum };
}

/** From 0.1 ms to 52 s. */
const BOUNDS = doublingBounds(0.0001, 20);

export class Observations {
  readonly statementSeconds = new Histogram(BOUNDS);
  readonly lockWaitSeconds = new Histogram(BOUNDS);
  /** This counts the errors by their code. */
  readonly errors = new Map<string, number>();
  statements = 0;
  slowLog: SlowLog | null = null;

  get counts(): SqlCounts {
    const { statements, errors, statementSeconds, lockWaitSeconds } = this;
    return { statements, errors, statementSeconds, lockWaitSeconds };
  }

  noteResult(queries: readonly Query[], { timesMs, failure }: TaskResult): void {
    for (const [i, ms] of timesMs.entries()) this.noteStatement(queries[i]!.sql, ms);
    if (failure !== null) this.noteError(failure.code);
  }

  /** Their thread has ended without saying which of them was running, so the first stands for all. */
  noteFatal([first]: readonly Query[], ms: number): void {
    if (first !== undefined) this.noteStatement(first.sql, ms);
  }

  noteStatement(sql: string, ms: number): void {
    this.statements += 1;
    this.statementSeconds.observe(ms / 1000);
    const { slowLog } = this;
    if (slowLog === null || ms < slowLog.thresholdMs) return;
    // A logger that throws must not turn a commit into an error.
    queueMicrotask(() => slowLog.write({ ms: Math.round(ms), sql: withoutLiterals(sql, slowLog.quotes) }));
  }

  noteError(code: string): void {
    this.errors.set(code, (this.errors.get(code) ?? 0) + 1);
  }

  noteLockWait(ms: number): void {
    this.lockWaitSeconds.observe(ms / 1000);
  }
}
