// Those who come through the ports, with `connectDatabase`: an application, its live query, and an analyst who sends
// whatever the application does, with a read-only token. The history checks that nothing has run after `SQLITE_BUSY`.
// Here, `retries` checks the rest: the client itself retries what has not run, and what it passes on can be retried.

import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import { post } from "../../../src/database/border-for-tests.js";
import { DatabaseClient } from "../../../src/database/client/database-client.js";
import { Failure, TestClient } from "../../../src/sql/hrana/client-for-tests.js";
import type { HttpAnswer } from "../../../src/sql/hrana/service.js";
import { SqlError } from "../../../src/sql/queries/sql-error.js";
import type { ConnectionOwner } from "./lasting-stream.js";
import { boundQuery } from "./lasting-stream.js";
import { TOKENS } from "./port-network.js";
import type { Stage } from "./stage.js";
import { plain } from "./statements.js";

const FAILOVER_TIMEOUT_MS = 5000;
/** A watch must find a replica that works within this time. */
const CATCH_UP_MS = 20_000;
const ANALYSTS_TRICKS = [
  "BEGIN IMMEDIATE",
  "SAVEPOINT a",
  "RELEASE a",
  "COMMIT",
  "PRAGMA query_only = 0",
  "PRAGMA user_version = 7",
];

export class PortUsers implements ConnectionOwner {
  readonly #stage: Stage;
  readonly #urls: readonly string[];
  readonly #application: DatabaseClient;
  readonly #analyst: DatabaseClient;
  #watched: unknown;
  #isFinished = false;
  readonly client: TestClient;

  constructor(stage: Stage) {
    const { ports, world } = stage;
    const clientWith = ({ token }: { token: string }): DatabaseClient =>
      new DatabaseClient(ports, {
        urls: ports.urls,
        failoverTimeoutMs: FAILOVER_TIMEOUT_MS,
        token: () => token,
      });
    this.#stage = stage;
    this.#urls = ports.urls;
    this.#application = clientWith(TOKENS.full);
    this.#analyst = clientWith(TOKENS.reader);
    this.client = new TestClient((path, body, gone) => this.#post(path, body, gone));
    this.#watch().catch((error: Error) => world.fail(error));
  }

  connect(): ReturnType<ConnectionOwner["connect"]> {
    return this.#application.connect({});
  }

  whileAlive<T>(call: () => Promise<T>): Promise<T> {
    return call();
  }

  /** Native SQLite does not get these statements, so any effect of theirs shows at the end. */
  async analyze(): Promise<void> {
    const { dice, statements, reach } = this.#stage;
    const connection = this.#analyst.connect({});
    for (let left = 1 + dice.below(6); left > 0; left -= 1) {
      const drawn = dice.chance(0.3) ? plain(dice.pick(ANALYSTS_TRICKS)) : statements.any(true);
      const outcome = await connection.execute(boundQuery(drawn));
      if (!(outcome instanceof SqlError))
        assert.equal(outcome.changes, 0, `readsOnly: ${drawn.literal} changes rows`);
      else if (outcome.code === "SQLITE_READONLY") reach("a read-only token is refused a write");
    }
    connection.close();
  }

  /** Call this only while the cluster is healthy and no writes are running. */
  async finish(): Promise<void> {
    const { world, servers, ports } = this.#stage;
    // Reads of the program may be as old as `maxAgeMs`.
    await world.sleep(this.#stage.maxAgeMs);
    const isFresh = async (): Promise<boolean> =>
      isDeepStrictEqual(await sizesThrough(servers.get(world.holders[0]!)!.client), this.#watched);
    // The operator may have replaced every replica that the clients know, apart from a witness.
    const hasReplica = this.#urls.some((url) => ports.hasData(url));
    for (let ms = 0; hasReplica && !(await isFresh()); ms += 500) {
      assert.ok(ms < CATCH_UP_MS, "missesNoCommit: the watch through the port is stale");
      await world.sleep(500);
    }
    this.#isFinished = true;
    await Promise.all([this.#application.close(), this.#analyst.close()]);
  }

  async #post(path: string, body: string, gone: AbortSignal | undefined): Promise<HttpAnswer> {
    const { time } = this.#stage.world;
    const startedAt = time.now();
    const answer = await post(this.#application.service, path, body, gone);
    if (this.#isFinished) return answer;
    assert.ok(!answer.body.includes('"code":"CLOSED"'), `retries: an open client gives ${answer.body}`);
    const isGivenUp = answer.status !== 200 && JSON.parse(answer.body).code === "SQLITE_BUSY";
    assert.ok(
      !isGivenUp || JSON.parse(body).baton || time.now() >= startedAt + FAILOVER_TIMEOUT_MS,
      `retries: a new stream fails before the failover timeout with ${answer.body}`,
    );
    return answer;
  }

  async #watch(): Promise<void> {
    const stage = this.#stage;
    const query = (): Promise<unknown> =>
      sizesThrough(this.client).then((rows) =>
        stage.world.sleep(stage.dice.pick([0, 100, 300])).then(() => rows),
      );
    try {
      for await (this.#watched of this.#application.watch(query, ["bulk"]));
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      stage.excuse(error, "a watch");
      return this.#watch();
    }
  }
}

async function sizesThrough(client: TestClient): Promise<string[]> {
  return (await client.rows("SELECT * FROM sizes")).map(String).sort();
}
