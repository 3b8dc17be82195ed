// Live queries on every replica, with slow functions and slow readers. Whenever the writers rest, the last result of
// each must be what its query gives then.

import assert from "node:assert/strict";
import { watch } from "../../../src/database/program/live-query.js";
import type { RemoteReplica } from "../../../src/database/program/remote-replica.js";
import { Failure, type TestClient } from "../../../src/sql/hrana/client-for-tests.js";
import { SqlError } from "../../../src/sql/queries/sql-error.js";
import type { PageLife } from "../../../test/support/page-cluster.js";
import type { Dice } from "../../dice.js";
import type { DatabaseCluster } from "../world/cluster.js";
import type { Statements } from "./statements.js";

/** Belongs to the first script. */
export const WATCHED_VIEW = "CREATE VIEW sizes AS SELECT id, length(body), substr(body, -3) FROM bulk";
/** Enough for a slow reader to have the latest result. */
const REST_MS = 600;

/** What watchers use of the stage. */
interface Stage {
  readonly dice: Dice;
  readonly world: DatabaseCluster;
  readonly statements: Statements;
  excuse(failure: Pick<Failure, "code" | "message">, sql: string): void;
}

interface Watcher {
  readonly life: PageLife;
  readonly table: string;
  read(): Promise<unknown>;
  last: unknown;
}

export class Watchers {
  readonly #stage: Stage;
  readonly #all: Watcher[] = [];
  #onSchema = (): void => {};
  readonly #hasSchema = new Promise<void>((resolve) => {
    this.#onSchema = resolve;
  });

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  /** Call this once the tables exist. */
  begin(): void {
    this.#onSchema();
  }

  addTo(life: PageLife, remote: RemoteReplica, client: TestClient): void {
    const { dice, statements, world } = this.#stage;
    const start = (): Promise<void> => {
      const ofSchema = dice.pick(statements.schema.tables).name;
      // Triggers write `log`, and `boxes` is a virtual table.
      const table = dice.decide("watchesBulk", 1 / 3)
        ? "bulk"
        : dice.pick(["sizes", "boxes", "log", ofSchema]);
      const sql = `SELECT * FROM ${table === "bulk" ? "sizes" : table}`;
      const read = (): Promise<unknown> =>
        client.rows(sql).then((rows) => rows.map(String).sort(), missingTable);
      return this.#follow({ life, table, read, last: undefined }, remote);
    };
    this.#hasSchema.then(start).catch((error: Error) => world.fail(error));
  }

  async #follow(watcher: Watcher, remote: RemoteReplica): Promise<void> {
    const { dice } = this.#stage;
    const { process, replica } = watcher.life;
    const { clock } = remote;
    const sleep = (ms: number): Promise<void> =>
      new Promise((resolve) => clock.at(clock.now() + ms, resolve));
    const dawdle = (): Promise<void> => sleep(dice.pick([0, 30, 100]));
    const query = (): Promise<unknown> => watcher.read().then((rows) => dawdle().then(() => rows));
    let tables = dice.chance(0.1) ? null : [watcher.table];
    this.#all.push(watcher);
    for (; process.isAlive && replica.isOpen; await sleep(100)) {
      try {
        for await (watcher.last of watch(remote, query, tables, undefined)) await dawdle();
      } catch (error) {
        if (!process.isAlive || !replica.isOpen) return;
        if (error instanceof Failure || error instanceof SqlError) this.#stage.excuse(error, "a watch");
        // A migration has renamed or dropped it.
        else if (error instanceof TypeError && tables !== null) tables = null;
        else throw error;
      }
    }
  }

  /** Only while the cluster is well, and nobody writes. */
  async check(): Promise<void> {
    await this.#stage.world.sleep(REST_MS);
    for (const { life, table, read, last } of this.#all) {
      if (!life.process.isAlive) continue;
      assert.deepEqual(last, await read(), `missesNoCommit: the watch of ${table} on ${life.id} is stale`);
    }
  }
}

function missingTable(error: unknown): string {
  if (error instanceof Failure && error.code === "SQLITE_ERROR") return error.message;
  throw error;
}
