// A synchronous connection in the shape of a stream. It draws which calls share a callback, which transactions are
// those of `transaction()`, and which queries take a cursor.
import assert from "node:assert/strict";
import type { Cursor } from "../../../src/database/program/sync/cursor.js";
import type { SyncSession } from "../../../src/database/program/sync/sync-session.js";
import type { Steps } from "../../../src/database/program/sync/waits.js";
import { openCursor, rowsOf, SAME } from "../../../src/database/sync-for-tests.js";
import { plainQuery } from "../../../src/database/tasks/runner.js";
import type { Query as BoundQuery } from "../../../src/sql/hrana/backend.js";
import { Failure, type Query, type Rows } from "../../../src/sql/hrana/client-for-tests.js";
import { SqlError } from "../../../src/sql/queries/sql-error.js";
import type { StoredValue } from "../../../src/sql/queries/stored-value.js";
import { isSqlError } from "./history.js";
import { boundQuery } from "./lasting-stream.js";
import { type Server, type Stage, TIMEOUTS } from "./stage.js";
import type { Request, UsedStream } from "./stream-user.js";
import { failureOf, SyncCallback } from "./sync-callback.js";
import { SyncRuns } from "./sync-runs.js";

/** After this time a callback makes no further call, so that the program's other transactions do not expire. */
const CALLBACK_MS = 50;
const NEEDING_FUNCTION = [
  "CREATE TABLE needy (a CHECK (same(a)))",
  "CREATE TABLE needy (a DEFAULT (same(1)))",
  "CREATE VIEW needy AS SELECT same(1)",
];

/** The results stay the same, so native SQLite needs no such function. */
function withFunction(sql: string): string {
  return sql.includes("CREATE")
    ? sql
    : sql.replace(/'%\.\*c'|count\(\*\)(?= FROM bulk)|length\(body\)/, "same($&)");
}

export class SyncStream implements UsedStream {
  readonly isLasting = true;
  readonly #stage: Stage;
  readonly #server: Server;
  readonly #client: number;
  readonly #timeoutMs: number;
  readonly #session: SyncSession;
  readonly #runs: SyncRuns;
  #callback: SyncCallback | null = null;
  #hasFunction = false;
  /** Otherwise the transaction is one of `transaction()`, which stays within its callback. */
  #isConfirmed = true;

  constructor(stage: Stage, server: Server, client: number) {
    this.#stage = stage;
    this.#server = server;
    this.#client = client;
    this.#timeoutMs = stage.isCalm ? TIMEOUTS.busyTimeoutMs : stage.dice.pick([250, 1000, 3000]);
    this.#session = server.sync.connect(this.#timeoutMs);
    this.#runs = new SyncRuns(stage, this.#session.runner);
  }

  get freshAsOf(): number | undefined {
    return this.#callback?.freshAsOf;
  }

  execute(query: Exclude<Query, string>): Promise<Rows> {
    const { dice } = this.#stage;
    const session = this.#session;
    return this.#call(async () => {
      if (!session.isInTransaction)
        this.#isConfirmed = !/BEGIN(?: IMMEDIATE)?$/.test(query.sql) || dice.chance(0.5);
      else if (this.#isConfirmed) await this.#maybeForget();
      const bound = boundQuery({ ...query, sql: this.#hasFunction ? withFunction(query.sql) : query.sql });
      const rows = await this.#judged(bound);
      return { rows, columns: [], changes: session.runner.changes, rowid: session.runner.rowid };
    });
  }

  /** Registers a user-defined function. Call this before any statement. */
  defineFunction(): Promise<void> {
    return this.#call(async () => {
      await this.#run(this.#session.define(SAME));
      this.#hasFunction = true;
      if (this.#stage.dice.chance(0.3)) await this.#offerFunctionToSchema();
    });
  }

  async pipeline(request: Request): Promise<object[]> {
    const session = this.#session;
    await this.#call(async () => {
      if (request.type === "describe") await this.#run(session.inspect(request.sql, () => null));
      if (request.type === "execute") {
        const query = plainQuery(request.stmt.sql);
        await (session.isInTransaction ? this.#judged(query) : this.#run(rowsOf(session, query)));
      }
      if (request.type === "close") {
        session.close();
        this.#endCallback();
      }
    });
    return [{ is_autocommit: !session.isInTransaction }];
  }

  async #call<T>(work: () => Promise<T>): Promise<T> {
    const { dice, world } = this.#stage;
    try {
      await this.#enterCallback();
      return await work();
    } catch (error) {
      if (error instanceof Failure) this.#endCallback();
      if (!(error instanceof SqlError)) throw error;
      throw failureOf(this.#stage, error);
    } finally {
      this.#runs.discard();
      const isLong = world.time.now() > (this.#callback?.startedAt ?? 0) + CALLBACK_MS;
      if (!this.#isProvisional && (isLong || dice.chance(0.4))) this.#endCallback();
    }
  }

  get #isProvisional(): boolean {
    return !this.#isConfirmed && this.#session.isInTransaction;
  }

  async #judged(query: BoundQuery): Promise<StoredValue[][]> {
    const { dice, finalReads, history } = this.#stage;
    const session = this.#session;
    const endRead = session.isInTransaction ? null : finalReads.begin(this.#server.id);
    const iterates = query.sql.includes("*/ SELECT") && dice.chance(0.3);
    let hasMetFault = false;
    try {
      return await (iterates ? this.#iterate(query) : this.#run(rowsOf(session, query, !this.#isConfirmed)));
    } catch (error) {
      hasMetFault = !(error instanceof SqlError && isSqlError(error.code));
      throw error;
    } finally {
      const standing = hasMetFault || this.#isProvisional ? "provisional" : "final";
      const last = this.#runs.report(history.latestOf(this.#client), standing);
      if (last?.draft === null && !hasMetFault) endRead?.(last.base);
    }
  }

  async #iterate(query: BoundQuery): Promise<StoredValue[][]> {
    const { dice, isCalm, reach } = this.#stage;
    const cursor = await this.#run(this.#openCursor(query));
    const rows: StoredValue[][] = [];
    for (;;) {
      const next = cursor.next();
      if (next.done) return rows;
      rows.push(next.value);
      if (rows.length > 1 || dice.chance(0.5)) continue;
      if (this.#session.isInTransaction) {
        await this.#runBesideCursor();
        continue;
      }
      await this.#pause(isCalm ? 30 : dice.pick([30, 300, 1500]));
      reach("a cursor stays open across callbacks");
    }
  }

  /** Any statement but a query makes the cursor read ahead. These have no effect that native SQLite would miss. */
  async #runBesideCursor(): Promise<void> {
    for (const sql of ["SAVEPOINT beside", "RELEASE beside"])
      await this.#run(rowsOf(this.#session, plainQuery(sql)));
    this.#stage.reach("a cursor in a transaction reads ahead");
  }

  /** A cursor keeps its pin to itself, so this sees which one it is given. */
  *#openCursor(query: BoundQuery): Steps<Cursor<StoredValue[]>> {
    const { pins } = this.#server.sync.context;
    const { reuse, acquire } = pins;
    const runs = this.#runs;
    pins.reuse = () => {
      const pin = reuse.call(pins);
      if (pin !== null) runs.note(pin.view);
      return pin;
    };
    pins.acquire = function* (timeoutMs) {
      const pin = yield* acquire.call(pins, timeoutMs);
      runs.note(pin.view);
      return pin;
    };
    try {
      return yield* openCursor(this.#session, query);
    } finally {
      Object.assign(pins, { reuse, acquire });
    }
  }

  /** Y5. */
  async #offerFunctionToSchema(): Promise<void> {
    const sql = this.#stage.dice.pick(NEEDING_FUNCTION);
    try {
      await this.#run(rowsOf(this.#session, plainQuery(sql)));
    } catch (error) {
      if (error instanceof SqlError && /only built-in functions|unsafe use/.test(error.message)) return;
      throw error;
    }
    assert.fail(`keepsSchemaPortable: ${sql} is accepted`);
  }

  async #maybeForget(): Promise<void> {
    const { dice, isCalm, reach } = this.#stage;
    if (isCalm || !dice.chance(0.03)) return;
    await this.#pause(1.3 * TIMEOUTS.idleTransactionMs);
    reach("a synchronous transaction is forgotten");
  }

  #run<T>(steps: Steps<T>): Promise<T> {
    return this.#callback!.run(steps, this.#timeoutMs);
  }

  async #pause(ms: number): Promise<void> {
    this.#endCallback();
    await this.#stage.world.sleep(ms);
    await this.#enterCallback();
  }

  async #enterCallback(): Promise<void> {
    this.#callback ??= await SyncCallback.begin(this.#stage, this.#server);
    this.#server.thread.checkReplicaLives();
  }

  #endCallback(): void {
    this.#callback?.end();
    this.#callback = null;
  }
}
