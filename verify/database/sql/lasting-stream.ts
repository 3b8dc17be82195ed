// A connection of `database.sqlite3` in the shape of a stream. It checks the promises on which ORMs count.

import assert from "node:assert/strict";
import type { Sqlite3Connection } from "../../../src/database/program/sqlite3/calls.js";
import { plainQuery } from "../../../src/database/tasks/runner.js";
import type { Query as BoundQuery } from "../../../src/sql/hrana/backend.js";
import { Failure, type Query, type Rows } from "../../../src/sql/hrana/client-for-tests.js";
import { SqlError } from "../../../src/sql/queries/sql-error.js";
import { INTERRUPTED, type Server, type Stage } from "./stage.js";
import type { Request, UsedStream } from "./stream-user.js";

export function boundQuery({ sql, args }: Exclude<Query, string>): BoundQuery {
  const bound = Array.isArray(args) ? { positional: args } : { named: new Map(Object.entries(args)) };
  return { ...plainQuery(sql), ...bound, wantsRows: true, hasOptionalArguments: true };
}

/** A program with a replica of its own, or a client of the ports. */
export interface ConnectionOwner extends Pick<Server, "whileAlive">, Partial<Pick<Server, "program">> {
  connect(): Sqlite3Connection;
}

export class LastingStream implements UsedStream {
  readonly isLasting = true;
  readonly guardsRebuilds = true;
  readonly #stage: Stage;
  readonly #owner: ConnectionOwner;
  #opened: Sqlite3Connection | undefined;

  constructor(stage: Stage, owner: ConnectionOwner) {
    this.#stage = stage;
    this.#owner = owner;
  }

  /** The first call opens it, because the program may be stalled until then. */
  get #connection(): Sqlite3Connection {
    this.#opened ??= this.#owner.connect();
    return this.#opened;
  }

  execute(query: Exclude<Query, string>): Promise<Rows> {
    return this.#owner.whileAlive(() => this.#execute(query));
  }

  pipeline(request: Request): Promise<object[]> {
    return this.#owner.whileAlive(async () => {
      const connection = this.#connection;
      if (request.type === "close") connection.close();
      if (request.type === "execute") await this.#execute({ ...request.stmt, args: [] });
      const checked = request.type === "describe" ? await connection.check(request.sql) : null;
      if (checked instanceof SqlError) throw new Failure(checked);
      return [{ is_autocommit: connection.state.isAutocommit }];
    });
  }

  async #execute({ sql, args }: Exclude<Query, string>): Promise<Rows> {
    const { dice, isCalm, reach } = this.#stage;
    const connection = this.#connection;
    const running = connection.execute(boundQuery({ sql, args }));
    const interrupts = !isCalm && dice.chance(0.03);
    if (interrupts) connection.interrupt();
    const outcome = await running;
    // Without the replica, nothing knows the savepoints.
    const isOrphaned = this.#owner.program?.replica.takesCalls === false;
    const commits = sql.endsWith("COMMIT") || (sql.endsWith("RELEASE outer") && !isOrphaned);
    if (commits) assert.ok(connection.state.isAutocommit, `leavesNoTransaction: it is open after ${sql}`);
    // A close rolls back a BEGIN that is on its way, and no statement can follow it.
    if (sql.endsWith("BEGIN") && !isOrphaned)
      assert.ok(!connection.state.isAutocommit, "staysAtomic: BEGIN has begun nothing");
    if (isOrphaned && sql.includes("ROLLBACK TO"))
      throw new Failure({ code: "CLOSED", message: "it has no replica" });
    if (!(outcome instanceof SqlError)) return { ...outcome, columns: [] };
    assert.doesNotMatch(
      sql,
      /(?:BEGIN|SAVEPOINT \w+|ROLLBACK)$/,
      `keepsCount: ${sql} gives ${outcome.message}`,
    );
    if (commits) reach("a commit fails on a lasting connection");
    if (commits && dice.chance(0.5)) await this.#execute({ sql: "ROLLBACK", args: [] });
    const code = interrupts && outcome.code === "SQLITE_INTERRUPT" ? INTERRUPTED : outcome.code;
    throw new Failure({ code, message: outcome.message });
  }
}
