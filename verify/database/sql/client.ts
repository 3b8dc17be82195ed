// One client of the search. Each of its acts takes a new stream: for a batch, a script, a migration, or for a while.

import type { StateId } from "../../../src/database/blocks/blocks.js";
import { Failure, TestClient } from "../../../src/sql/hrana/client-for-tests.js";
import { sqlErrorOf } from "../../../src/sql/queries/replica-errors.js";
import { splitScript } from "../../../src/sqlite/create-database/statements/statement.js";
import { trace } from "../../search/current-run.js";
import { callAsync } from "./async-callers.js";
import { isSqlError, marked } from "./history.js";
import { LastingStream } from "./lasting-stream.js";
import { DONE, failed, resultOf } from "./native.js";
import { OrmStream } from "./orm-stream.js";
import type { PortUsers } from "./port-users.js";
import { GONE, type Server, type Stage } from "./stage.js";
import { type Drawn, plain } from "./statements.js";
import { asFailure, StreamUser, saysUndone } from "./stream-user.js";
import { SyncStream } from "./sync-stream.js";

/** What may come before the first word of a statement in a generated script. */
const LEADING_COMMENTS = /^(?:\s|--.*|\/\*.*?\*\/)*/;

export function statementsIn(script: string): Drawn[] {
  return splitScript(script).map((sql) => plain(sql.replace(LEADING_COMMENTS, "")));
}

export class Client {
  readonly #stage: Stage;
  readonly #number: number;

  constructor(stage: Stage, number: number) {
    this.#stage = stage;
    this.#number = number;
  }

  async act(server: Server): Promise<void> {
    const { dice, statements, hasMigrators } = this.#stage;
    const some = (draw: () => Drawn): Drawn[] => Array.from({ length: 1 + dice.below(3) }, draw);
    const client = this.#maybeImpatient(server, server.client);
    const acts = {
      lasting: () => new StreamUser(this.#stage, this.#number, new LastingStream(this.#stage, server)).use(),
      sync: () => this.#useSync(server),
      async: () => callAsync(this.#stage, server, this.#number),
      stream: () => new StreamUser(this.#stage, this.#number, client.stream()).use(),
      transaction: () =>
        new StreamUser(this.#stage, this.#number, new OrmStream(dice, client.stream())).useForTransaction(),
      batch: () =>
        this.batch(
          client,
          some(() => statements.any(false)),
          dice.chance(0.7),
        ),
      script: () =>
        this.#script(
          client,
          some(() => statements.write()),
        ),
      queries: async () => {
        for (const read of some(() => statements.read())) await this.query(server, read);
      },
      migration: () => this.#migrate(client),
      exclusive: () => this.#exclusively(server),
    };
    await acts[
      dice.chooseWeighted("act", {
        stream: 6,
        transaction: statements.areSmall ? 16 : 8,
        lasting: 4,
        sync: 3,
        async: 3,
        batch: statements.areSmall ? 20 : 4,
        script: 4,
        queries: 4,
        migration: 1,
        exclusive: Number(hasMigrators),
      })
    ]();
  }

  async actThroughPort(users: PortUsers): Promise<void> {
    const stage = this.#stage;
    const { dice, statements } = stage;
    const acts = {
      lasting: () => new StreamUser(stage, this.#number, new LastingStream(stage, users)).use(),
      stream: () => new StreamUser(stage, this.#number, users.client.stream()).use(),
      batch: () => this.batch(users.client, [statements.any(false), statements.write()], dice.chance(0.7)),
      script: () => this.#script(users.client, [statements.write(), statements.write()]),
      analyst: () => users.analyze(),
    };
    await acts[dice.chooseWeighted("portAct", { lasting: 4, stream: 2, batch: 4, script: 2, analyst: 1 })]();
  }

  /** One that goes away after a while, as with an aborted `fetch`. */
  #maybeImpatient({ thread }: Server, client: TestClient): TestClient {
    const { dice, isCalm, reach } = this.#stage;
    if (isCalm || !dice.chance(0.15)) return client;
    const gone = new AbortController();
    thread.after(dice.next() * dice.pick([2, 20, 200]), () => gone.abort());
    return new TestClient(async (path, body) => {
      const wasThere = !gone.signal.aborted;
      const answer = await client.send(path, body, gone.signal);
      if (!gone.signal.aborted) return answer;
      if (wasThere) reach("a client goes away during a call");
      throw new Failure({ code: GONE, message: "its client has gone" });
    });
  }

  /** A read on a stream of its own, which the program's thread tries first. Resolves with the state seen. */
  async query({ id, client }: Server, { sql, args, literal }: Drawn): Promise<StateId | undefined> {
    // Reads leave nothing on a connection, so native SQLite needs only one for them.
    const transaction = this.#stage.history.begin(this.#number, this);
    const end = this.#stage.finalReads.begin(id);
    const outcome = await client.execute({ sql: marked(this.#number, sql), args }).catch(asFailure);
    const result =
      outcome instanceof Failure ? failed(outcome) : resultOf(literal, outcome.rows, outcome.changes);
    trace?.(`client ${this.#number}, on replica ${id}: ${literal}: ${result}`);
    if (outcome instanceof Failure && !isSqlError(outcome.code)) {
      this.#stage.excuse(outcome, literal);
      return undefined;
    }
    transaction.seen.push({ sql: literal, method: "execute", result });
    const { base } = transaction.sightings.at(-1)!;
    end(base);
    return base;
  }

  /** Resolves with whether it has committed. */
  async batch(client: TestClient, drawn: readonly Drawn[], hasForeignKeys: boolean): Promise<boolean> {
    const transaction = this.#stage.history.begin(this.#number, {});
    const begin = `PRAGMA foreign_keys = ${Number(hasForeignKeys)}; BEGIN`;
    const literals = [...drawn.map(({ literal }) => literal), "COMMIT"];
    const queries = drawn.map(({ sql, args }) => ({ sql: marked(this.#number, sql), args }));
    const outcomes = await (hasForeignKeys ? client.batch(queries) : client.migrate(queries)).catch(
      (error) => [asFailure(error)],
    );
    const last = outcomes.at(-1);
    if (last instanceof Failure && !isSqlError(last.code)) {
      const whole = [begin, ...literals].join(";");
      this.#stage.excuse(last, whole);
      transaction.lost = { statements: [whole], code: last.code, isUndone: saysUndone(last) };
      return false;
    }
    transaction.seen.push({ sql: begin, method: "script", result: DONE });
    for (const [i, outcome] of outcomes.entries()) {
      const sql = literals[i]!;
      const result =
        outcome instanceof Failure ? failed(outcome) : resultOf(sql, outcome.rows, outcome.changes);
      trace?.(`client ${this.#number}, in a batch: ${sql}: ${result}`);
      transaction.seen.push({ sql, method: "execute", result });
    }
    if (last instanceof Failure) return false;
    transaction.seen.push({ sql: "COMMIT", method: "script", result: DONE });
    return true;
  }

  /** Each statement commits by itself, so only `SQLITE_BUSY` says that none has. */
  async #script(client: TestClient, drawn: readonly Drawn[]): Promise<void> {
    const transaction = this.#stage.history.begin(this.#number, {});
    const statements = drawn.map(({ literal }) => literal);
    const sql = statements.map((each) => `${each} ${marked(this.#number, "")}`).join(";");
    const failure = await client.script(sql).then(() => null, asFailure);
    trace?.(`client ${this.#number}: ${sql}: ${failure?.message ?? DONE}`);
    if (failure === null || isSqlError(failure.code))
      transaction.seen.push({ sql, method: "script", result: failure === null ? DONE : failed(failure) });
    else {
      this.#stage.excuse(failure, sql);
      transaction.lost = { statements, code: failure.code, isUndone: failure.code === "SQLITE_BUSY" };
    }
  }

  async #useSync(server: Server): Promise<void> {
    const stage = this.#stage;
    const stream = new SyncStream(stage, server, this.#number);
    if (stage.dice.chance(0.5))
      await stream.defineFunction().catch((error) => stage.excuse(asFailure(error), "a function"));
    await new StreamUser(stage, this.#number, stream).use();
  }

  async #migrate(client: TestClient): Promise<void> {
    const { sql, rebuilds, undo } = this.#stage.statements.schema.change();
    if (!(await this.batch(client, statementsIn(sql), !rebuilds))) undo();
  }

  async #exclusively(server: Server): Promise<void> {
    let work = Promise.resolve();
    try {
      await server.exclusively((shared) => {
        const stage = this.#stage;
        const migrators = {
          stream: () =>
            new StreamUser(stage, this.#number, this.#maybeImpatient(server, shared).stream()).use(),
          sync: () => this.#useSync(server),
          async: () => callAsync(stage, server, this.#number),
        };
        work = migrators[stage.dice.weighted({ stream: 7, sync: 3, async: 2 })]();
        // The product may answer an error of the work by running it again.
        return work.catch((error: Error) => this.#stage.world.fail(error));
      });
      this.#stage.reach("a migrator has one connection");
    } catch (error) {
      this.#stage.excuse(error instanceof Failure ? error : sqlErrorOf(error), "exclusively");
    }
    await work;
  }
}
