// `watch`: calls a function again whenever a commit may have changed what it reads.
// Rule: a needless run is allowed, and a missing one is not. So the version is noted before the function begins.
import { type CancelSignal, interruptible } from "../../../base/cancel.js";
import { pause, waitUntil } from "../../../library/for-products/replicas.js";
import { sqlErrorOf } from "../../../sql/queries/replica-errors.js";
import { SqlError } from "../../../sql/queries/sql-error.js";
import { NEW_STREAM } from "../../engine/stream-values.js";
import { errorOf, type Task } from "../../tasks/messages.js";
import { plainQuery } from "../../tasks/runner.js";
import type { Context } from "./context.js";
import { readAnywhere } from "./reading.js";

const RETRY_MS = 100;
const TYPE_OF_TABLE = "SELECT type FROM pragma_table_list(?) WHERE schema = 'main'";

/** `tables` is null for all. */
export function watch<T>(
  context: Context,
  query: () => T | PromiseLike<T>,
  tables: readonly string[] | null,
  signal: CancelSignal | undefined,
): AsyncGenerator<T, void, void> {
  return interruptible(signal, (ended) => results(context, query, new Interest(context, tables), ended));
}

async function* results<T>(
  context: Context,
  query: () => T | PromiseLike<T>,
  interest: Interest,
  signal: CancelSignal,
): AsyncGenerator<T, void, void> {
  const { replica, pages } = context;
  let seen = 0;
  const isDue = (): boolean =>
    context.refusalOfWitness !== null || (replica.isReadable && interest.lastChange() > seen);
  for (;;) {
    await waitUntil(replica, isDue, { signal });
    if (signal.aborted) throw signal.reason;
    if (!replica.isOpen || replica.isClosing) break;
    if (context.refusalOfWitness !== null) throw context.refusalOfWitness;
    if (!isDue()) continue;
    const { version } = pages.current;
    const { busyCalls } = context;
    let result: T;
    try {
      await interest.followSchema();
      result = await query();
    } catch (error) {
      if (!replica.isOpen || replica.isClosing) break;
      // Each ORM has errors of its own, so only the replica can tell that it was cut off meanwhile.
      const wasBusy =
        context.busyCalls > busyCalls || (error instanceof SqlError && error.code === "SQLITE_BUSY");
      if (!wasBusy) throw error;
      await pause(replica, RETRY_MS, signal);
      continue;
    }
    seen = version;
    yield result;
  }
  if (replica.failure !== null) throw replica.failure;
}

/** The commits that a live query waits for. */
class Interest {
  readonly #context: Context;
  /** The caller has asked to watch these tables or views. Null stands for all. */
  readonly #named: readonly string[] | null;
  /**
   * Only commits that may have changed these tables count, or all commits if this is null. It is null unless all of
   * `#named` are known to be ordinary tables, because entries name only those reliably.
   */
  #tables: readonly string[] | null = null;
  /** `#tables` was worked out for this version of the schema. It is 0 until that has first been done. */
  #schema = 0;

  constructor(context: Context, named: readonly string[] | null) {
    this.#context = context;
    this.#named = named && [...named];
  }

  lastChange(): number {
    const { pages } = this.#context;
    if (this.#tables === null) return pages.current.version;
    return Math.max(...this.#tables.map((table) => pages.changes.of(table)));
  }

  /** A name that is unknown at the start is a mistake. Later, a migration may be rebuilding its table. */
  async followSchema(): Promise<void> {
    const named = this.#named;
    const { ofSchema } = this.#context.pages.changes;
    if (named === null || ofSchema === this.#schema) return;
    const types = await typesOf(this.#context, named).catch((error) => Promise.reject(sqlErrorOf(error)));
    const unknown = named.find((_, i) => types[i] === undefined);
    if (unknown !== undefined && this.#schema === 0)
      throw new TypeError(
        `the option tables has ${JSON.stringify(unknown)}, but there is no such table or view: use its name in SQL, and migrate before you watch`,
      );
    const areOrdinary = named.every((name, i) => types[i] === "table" && !/^sqlite_/i.test(name));
    this.#tables = areOrdinary ? named : null;
    this.#schema = ofSchema;
  }
}

async function typesOf(context: Context, names: readonly string[]): Promise<unknown[]> {
  const task: Task = {
    stream: context.newStream(),
    values: NEW_STREAM,
    queries: names.map((name) => ({ ...plainQuery(TYPE_OF_TABLE), positional: [name], wantsRows: true })),
    form: "plain",
    mode: "readOnly",
    mostBytes: 1 << 20,
    timeoutMs: context.timeouts.statementTimeoutMs,
  };
  const snapshot = await context.pinLatest();
  try {
    const { result } = await readAnywhere(context, { task, snapshot, client: { isGone: false } });
    if (result.failure !== null) throw errorOf(result.failure);
    return result.results.map(({ rows }) => rows[0]?.[0]);
  } finally {
    context.pages.release(snapshot);
  }
}
