// What the clients have seen, and the check of strict serializability. The log has no SQL, so the threads' messages
// suggest where each transaction belongs. That order must respect real time, and in it native SQLite, with one
// connection for each stream, must give every result that a client has seen.
import assert from "node:assert/strict";
import type { StateId } from "../../../src/database/blocks/blocks.js";
import type { CommitEntry } from "../../../src/database/blocks/changes/entry.js";
import { isControl, kindOf } from "../../../src/database/engine/statement-kind.js";
import type { Task, TaskResult } from "../../../src/database/tasks/messages.js";
import type { Executed } from "../../../test/support/page-cluster.js";
import { NativeConnection } from "./native.js";

/** The errors that native SQLite must give too. Any other needs a fault to explain it. */
export function isSqlError(code: string): boolean {
  return /^SQLITE_(?:ERROR|CONSTRAINT|MISMATCH|READONLY)/.test(code);
}

interface Seen {
  /** With its values written into it. */
  readonly sql: string;
  readonly method: "execute" | "script";
  readonly result: string;
}

/** A thread has run a part of a transaction. */
export interface Sighting {
  readonly base: StateId;
  readonly draft: StateId | null;
  readonly result: Pick<TaskResult, "hasCommitted" | "results"> & {
    readonly failure: { readonly code: string } | null;
  };
  /**
   * Only a synchronous connection has this. Its results are final at once (Y4), except in `transaction()`, where they
   * count only if that ends without a fault. A callback of `async` has none, since its caller waits as a stream does.
   */
  readonly standing?: "final" | "provisional";
  /** Counts all sightings. */
  readonly order: number;
}

/** Also a single statement, or a script whose statements travel together. */
export interface Transaction {
  /** Identifies its stream. */
  readonly stream: object;
  /** How many entries had committed when it began. */
  readonly from: number;
  /** How many of them it must see if it only reads. */
  readonly readsFrom: number;
  readonly seen: Seen[];
  readonly sightings: Sighting[];
  /** The statements of its last call, if a fault has ended that, and whether the error says that nothing is written. */
  lost: { readonly statements: readonly string[]; readonly code: string; readonly isUndone: boolean } | null;
}

interface Placed {
  readonly transaction: Transaction;
  readonly sighting: Sighting;
  /** Whether it is a part of an entry that was applied. */
  readonly isInEntry: boolean;
  /** The last pragma for foreign keys that its stream has taken as a mere value, so that no thread has run it. */
  readonly setting?: string | undefined;
}

/** The same for all statements of a client, so that the engine can cache them. */
export function marked(client: number, sql: string): string {
  return `/* client ${client} */ ${sql}`;
}

export class History {
  readonly #log: readonly Executed[];
  readonly #oldestAllowed: () => number;
  readonly #transactions: Transaction[] = [];
  /** A client has one at a time. */
  readonly #latest = new Map<number, Transaction>();
  readonly #connections = new Map<object, NativeConnection>();
  #sightings = 0;

  /** `oldestAllowed` gives the time up to which a read that begins now must see all commits. */
  constructor(log: readonly Executed[], oldestAllowed: () => number) {
    this.#oldestAllowed = oldestAllowed;
    this.#log = log;
  }

  commitsUntil(time = Number.POSITIVE_INFINITY): CommitEntry[] {
    return this.#log.flatMap(({ entry, isApplied, at }) =>
      isApplied && at <= time && entry.kind === "commit" ? entry : [],
    );
  }

  begin(client: number, stream: object, freshAsOf = Number.POSITIVE_INFINITY): Transaction {
    const transaction: Transaction = {
      stream,
      from: this.commitsUntil().length,
      readsFrom: this.commitsUntil(Math.min(freshAsOf, this.#oldestAllowed())).length,
      seen: [],
      sightings: [],
      lost: null,
    };
    this.#transactions.push(transaction);
    this.#latest.set(client, transaction);
    return transaction;
  }

  noteRun(
    { queries }: Pick<Task, "queries">,
    result: TaskResult,
    base: StateId,
    draft: StateId | null,
  ): void {
    const client = Number(/client (\d+)/.exec(queries.map(({ sql }) => sql).join())?.[1]);
    this.noteSighting(this.latestOf(client), { base, draft, result });
  }

  latestOf(client: number): Transaction | undefined {
    return this.#latest.get(client);
  }

  noteSighting(transaction: Transaction | undefined, sighting: Omit<Sighting, "order">): void {
    this.#sightings += 1;
    transaction?.sightings.push({ ...sighting, order: this.#sightings });
  }

  /** Call this once, when all clients have ended. It takes the file at `path` from the first state to the final one. */
  check(path: string, firstId: StateId): void {
    const commits = this.commitsUntil();
    const states = [firstId, ...commits.map(({ id }) => id)];
    const placed = placeAll(this.#transactions, states);
    placed.sort((a, b) => a.sighting.order - b.sighting.order);
    const observer = this.#connectionOf(this, path);
    let before = observer.dump();
    try {
      for (const [position, state] of states.entries()) {
        const here = placed.filter(({ sighting }) => sighting.base === state);
        for (const each of here) if (!each.isInEntry) this.#replay(each, path);
        for (const each of here) if (each.isInEntry) this.#replay(each, path);
        const after = observer.dump();
        const { tables = [] } = commits[position] ?? {};
        const unnamed = Object.keys(after).filter(
          (name) => after[name] !== before[name] && !tables?.includes(name),
        );
        assert.ok(
          tables === null || unnamed.length === 0,
          `namesTables: an entry for ${tables} changes ${unnamed}`,
        );
        before = after;
      }
    } finally {
      for (const connection of this.#connections.values()) connection.close();
    }
  }

  #connectionOf(stream: object, path: string): NativeConnection {
    const connection = this.#connections.get(stream) ?? new NativeConnection(path);
    this.#connections.set(stream, connection);
    return connection;
  }

  #replay({ transaction, sighting, isInEntry, setting }: Placed, path: string): void {
    const { stream, seen, lost } = transaction;
    const connection = this.#connectionOf(stream, path);
    if (setting !== undefined) connection.rows(setting);
    // SQLite would otherwise compile the first statement against the schema that this connection has last seen.
    connection.rows("SELECT 1 FROM sqlite_schema LIMIT 1");
    for (const { sql, method, result } of seen) {
      const native = connection[method](sql);
      if (native !== result)
        assert.fail(
          `likeSqlite: ${sql} gives ${short(result)} instead of ${short(native)}, in ${described(transaction)}`,
        );
    }
    const { hasCommitted, results, failure } = sighting.result;
    if (lost !== null && isInEntry && hasCommitted) {
      assert.ok(
        !lost.isUndone,
        `keepsRollbacks: it is committed despite ${lost.code}: ${described(transaction)}`,
      );
      const count = results.length + Number(failure !== null && isSqlError(failure.code));
      connection.script(lost.statements.slice(0, count).join(";"));
    }
    connection.script("ROLLBACK");
  }
}

function placeAll(transactions: readonly Transaction[], states: readonly StateId[]): Placed[] {
  const settings = new Map<object, string>();
  return transactions.flatMap((transaction) => {
    const { stream, seen, sightings } = transaction;
    if (sightings.length === 0 && seen.length === 1 && /^PRAGMA foreign_keys = \d$/.test(seen[0]!.sql)) {
      settings.set(stream, seen[0]!.sql);
      return [];
    }
    const placed = place(transaction, states);
    return placed === null ? [] : { ...placed, setting: settings.get(stream) };
  });
}

/** Null for a transaction that has neither seen nor changed anything. */
function place(transaction: Transaction, states: readonly StateId[]): Placed | null {
  const { sightings, seen, lost, from, readsFrom } = transaction;
  const isApplied = ({ draft }: Sighting): boolean => draft !== null && states.includes(draft);
  const check = (isRight: boolean, problem: string): void => {
    if (!isRight) assert.fail(`${problem}: ${described(transaction)}`);
  };
  const commits = sightings.filter((each) => each.result.hasCommitted && isApplied(each));
  check(commits.length <= 1, "commitsOnce: it is in the log twice");
  if (commits.length === 0 && seen.every(({ sql }) => /^(?:BEGIN|SAVEPOINT|RELEASE a|ROLLBACK)/.test(sql)))
    return null;
  // A deferred transaction may end before it has begun.
  if (sightings.length === 0 && seen.every(({ sql }) => isControl(kindOf(sql)))) return null;
  const sighting = commits[0] ?? sightings.at(-1);
  assert.ok(sighting !== undefined, `no thread has run ${described(transaction)}`);
  check(
    lost !== null || !sighting.result.hasCommitted || commits.length === 1,
    "keepsCommits: it is not in the log",
  );
  if (commits.length === 0 && sightings.every(({ standing }) => standing === "provisional")) return null;
  if (!states.includes(sighting.base)) {
    check(
      sighting.standing === undefined && !knowsItsEnd(transaction),
      "waitsForBase: it has run on top of a commit that is not in the log",
    );
    return null;
  }
  check(
    states.indexOf(sighting.base) >= (sighting.draft === null ? readsFrom : from),
    "seesLatest: it has run on an earlier state than its start",
  );
  return { transaction, sighting, isInEntry: isApplied(sighting) };
}

/** Only the rows within a transaction may come from a commit that then gets lost. */
function knowsItsEnd({ seen }: Transaction): boolean {
  const isEnding = ({ sql, result }: Seen): boolean =>
    /^(?:COMMIT|ROLLBACK|RELEASE outer)$/.test(sql) || result.startsWith("failed");
  return !/^(?:BEGIN|SAVEPOINT)/.test(seen[0]!.sql) || seen.some(isEnding);
}

function short(text: string): string {
  return text.slice(0, 300);
}

function described({ seen, lost }: Transaction): string {
  return [...seen.map(({ sql, result }) => `${sql} -> ${result}`), ...(lost?.statements ?? [])]
    .map(short)
    .join("; ");
}
