// What the clients have seen, and the check of strict serializability. SQLite alone runs the committed transactions in
// the order of the log, and must give each of their results. Every other transaction must get its results in one of the
// states between its start and its end.
import assert from "node:assert/strict";
import type { Entry } from "../../../src/sqlite/create-database/machine/entry.js";
import { Alone } from "../alone.js";
import { type Statement, textOf } from "../steps.js";

export interface Observed {
  /** For SQLite alone, with the random values and times that the client has got. */
  readonly statement: Statement;
  /** What the client has seen, as text; null if nothing. */
  readonly seen: string | null;
}

export interface Attempt {
  /** Each of its writes has this in a comment. */
  readonly number: number;
  readonly hasForeignKeys: boolean;
  /** How many transactions were committed when it began, and when it ended. */
  readonly from: number;
  to: number;
  readonly observed: Observed[];
  /** As its client has been told. */
  outcome: "committed" | "not committed" | "unknown";
}

export const FOREIGN_KEY_FAILED = "failed: FOREIGN KEY constraint failed";
/** For statements of which only the success counts. */
export const DONE = "done";

export function marked(sql: string, number: number): string {
  return sql.replace(" ", ` /* ${number} */ `);
}

export function isOfRows(sql: string): boolean {
  return /^(?:INSERT|UPDATE|DELETE)\b/.test(sql);
}

export class History {
  readonly attempts: Attempt[] = [];
  readonly #log: readonly { readonly entry: Entry; readonly isApplied: boolean }[];
  readonly #alone = new Alone();
  /** Why the states so far do not explain an attempt. */
  readonly #differences = new Map<Attempt, Set<string | null>>();

  constructor(log: readonly { readonly entry: Entry; readonly isApplied: boolean }[]) {
    this.#log = log;
    this.#alone.exec("CREATE TEMP TABLE forgetting (unused)");
  }

  get commits(): number {
    return this.#log.reduce(
      (sum, { entry, isApplied }) => sum + (isApplied ? entry.transactions.length : 0),
      0,
    );
  }

  begin(hasForeignKeys = true): Attempt {
    const from = this.commits;
    const number = this.attempts.length;
    const attempt: Attempt = {
      number,
      hasForeignKeys,
      from,
      to: from,
      observed: [],
      outcome: "not committed",
    };
    this.attempts.push(attempt);
    return attempt;
  }

  /** Call this once, when all clients have ended. */
  check(): void {
    const order = this.#order();
    const committed = new Set(order);
    assert.equal(committed.size, order.length, "commitsOnce: a transaction is in the log twice");
    let others = this.attempts.filter((attempt) => !committed.has(attempt));
    for (const attempt of others) {
      const hasWritten = attempt.observed.some(
        ({ statement, seen }) => isOfRows(statement.sql) && !seen?.startsWith("failed"),
      );
      assert.ok(
        attempt.outcome !== "committed" || !hasWritten,
        `keepsCommits: ${described(attempt)} is not in the log`,
      );
    }
    for (let position = 0; position <= order.length; position += 1) {
      others = others.filter((attempt) => position < attempt.from || !this.#isExplainedAt(position, attempt));
      const next = order[position];
      if (next === undefined) break;
      assert.notEqual(next.outcome, "not committed", `keepsRollbacks: ${described(next)} is in the log`);
      assert.equal(
        this.#differenceOf(next, true),
        null,
        `serializes: ${described(next)}, at position ${position}`,
      );
    }
    assert.deepEqual(others, []);
  }

  #order(): Attempt[] {
    const transactions = this.#log.flatMap(({ entry, isApplied }) => (isApplied ? entry.transactions : []));
    return transactions.map(
      ({ steps }) => this.attempts[Number(/\/\* (\d+) \*\//.exec(steps.map(({ sql }) => sql).join())![1])]!,
    );
  }

  /** Throws at its last chance. */
  #isExplainedAt(position: number, attempt: Attempt): boolean {
    const difference = attempt.observed.every(({ seen }) => seen === null)
      ? null
      : this.#differenceOf(attempt, false);
    const differences = (this.#differences.get(attempt) ?? new Set()).add(difference);
    this.#differences.set(attempt, differences);
    assert.ok(
      difference === null || position < attempt.to,
      `seesOneState: no state from ${attempt.from} to ${attempt.to} explains ${described(attempt)}: ${[...differences].join("; or ")}`,
    );
    return difference === null;
  }

  #differenceOf({ observed, hasForeignKeys }: Attempt, commits: boolean): string | null {
    const alone = this.#alone;
    alone.exec(
      `PRAGMA foreign_keys = ${Number(hasForeignKeys)}; BEGIN; REPLACE INTO forgetting (rowid) VALUES (0)`,
    );
    try {
      for (const { statement, seen } of observed) {
        const found = this.#run(statement);
        if (seen !== null && found !== seen && !this.#mayFailAtCommit(seen, commits))
          return `${statement.literal} gives ${found} instead of ${seen}`;
      }
      if (commits) alone.exec("COMMIT");
      return null;
    } finally {
      alone.exec("SAVEPOINT any; ROLLBACK");
    }
  }

  /** A single statement fails like this if its own commit does. */
  #mayFailAtCommit(seen: string, commits: boolean): boolean {
    return (
      !commits && seen === FOREIGN_KEY_FAILED && this.#run(plain("PRAGMA foreign_key_check", "all")) !== "[]"
    );
  }

  #run(statement: Statement): string {
    const [[rowid]] = this.#alone.execute(plain("SELECT last_insert_rowid()", "all")) as [[bigint]];
    try {
      if (statement.method === "all") return textOf(this.#alone.execute(statement));
      if (isOfRows(statement.literal)) return String(this.#alone.execute(statement));
      this.#alone.exec(statement.literal);
      return DONE;
    } catch (error) {
      // As SQLite's manual says. SQLite itself keeps the id of a row that it has taken back.
      this.#alone.exec(`REPLACE INTO forgetting (rowid) VALUES (${rowid})`);
      return `failed: ${(error as Error).message}`;
    }
  }

  close(): void {
    this.#alone.close();
  }
}

export function plain(sql: string, method: Statement["method"] = "run"): Statement {
  return { sql, literal: sql, values: [], isNamed: false, method };
}

function described({ number, outcome, observed }: Attempt): string {
  const statements = observed.map(
    ({ statement, seen }) => `${statement.literal.slice(0, 200)} -> ${seen?.slice(0, 200)}`,
  );
  return `transaction ${number} (${outcome}: ${statements.slice(-8).join("; ")})`;
}
