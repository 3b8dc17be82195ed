// Replicas of `createDatabase` on the simulated cluster of `synod/testing`.

import { Failure, TestClient } from "../../src/sql/hrana/client-for-tests.js";
import { HranaService } from "../../src/sql/hrana/service.js";
import { decodeEntry, type Entry } from "../../src/sqlite/create-database/machine/entry.js";
import { databaseMachine } from "../../src/sqlite/create-database/machine/machine.js";
import type { DatabaseReplica } from "../../src/sqlite/create-database/sessions/access.js";
import { type Sessions, sessionsOf } from "../../src/sqlite/create-database/sessions/sessions.js";
import { statementBackend } from "../../src/sqlite/create-database/statement-backend.js";
import { driver } from "../../src/sqlite/machines-for-tests.js";
import type { DriverConnection, SqliteDriver } from "../../src/sqlite/shared/native/driver.js";
import { Cluster } from "../../src/testing/cluster.js";
import type { SomeMachine } from "../../src/testing/some-machine.js";

export const TIMEOUTS = { busyTimeoutMs: 15_000, idleTransactionMs: 5000 };
export const MOST_ANSWER_BYTES = 1 << 20;
/** The code of a call whose replica has crashed. */
export const CRASHED = "CRASHED";

/** Stands for an earlier SQLite, which lacks `sign`, and has a bug in `zeroblob`. */
export const olderDriver = new Proxy(driver, {
  construct(_driver, [path, options]) {
    const db = new driver(path, options as never) as DriverConnection;
    db.function("sqlite_version", {}, () => "3.0.0");
    db.function("zeroblob", {}, (_length: number) => Uint8Array.of(1));
    db.function("sign", {}, (_value: number) => {
      throw new Error("no such function: sign");
    });
    return db;
  },
});

interface Life {
  readonly sessions: Sessions;
  readonly client: TestClient;
  /** Rejects when the replica crashes. */
  readonly crashed: Promise<never>;
  crash(): void;
}

export class DatabaseCluster {
  readonly cluster: Cluster;
  /** The entries of the log, in its order. */
  readonly log: { readonly entry: Entry; readonly isApplied: boolean }[] = [];
  readonly #lives = new Map<number, Life>();

  constructor(seed = 1, drivers: Readonly<Record<number, SqliteDriver>> = {}) {
    const programOf = (own: SqliteDriver) => () => databaseMachine(own) as unknown as SomeMachine;
    this.cluster = new Cluster({
      replicas: 3,
      seed,
      machine: programOf(driver),
      onStart: (id, replica) => this.#lives.set(id, lifeOf(replica as unknown as DatabaseReplica)),
      onExecuted: ({ payload, result }) =>
        this.log.push({ entry: decodeEntry(payload), isApplied: result === true }),
    });
    for (const [id, own] of Object.entries(drivers)) this.cluster.install(Number(id), programOf(own));
  }

  /** It stays with this life of the replica. */
  client(id: number): TestClient {
    return this.#lives.get(id)!.client;
  }

  replica(id: number): DatabaseReplica {
    return this.#lives.get(id)!.sessions.access.replica;
  }

  exclusively<T>(id: number, work: () => Promise<T>): Promise<T> {
    const { sessions, crashed } = this.#lives.get(id)!;
    return Promise.race([crashed, sessions.writers.exclusively(work)]);
  }

  /** The replica that leads; 0 if none does. */
  get leader(): number {
    return this.cluster.running.find(({ id }) => this.replica(id).leadingBallot !== 0)?.id ?? 0;
  }

  crash(id: number): void {
    this.abandon(id);
    this.cluster.crash(id);
  }

  /** The clients of a process that has ended get no answer. */
  abandon(id: number): void {
    this.#lives.get(id)!.crash();
  }

  sleep(ms: number): Promise<void> {
    return this.cluster.time.pass(ms);
  }

  /** Forms the cluster, lets time pass while `work` runs, and ends all processes. */
  async run(work: () => Promise<void>): Promise<void> {
    try {
      await this.cluster.form();
      await this.cluster.time.answer(work());
      this.cluster.check();
    } finally {
      await this.cluster.halt();
    }
  }
}

function lifeOf(replica: DatabaseReplica): Life {
  const sessions = sessionsOf(replica, TIMEOUTS);
  const service = new HranaService(statementBackend(sessions), {
    maxAnswerBytes: MOST_ANSWER_BYTES,
    maxStreams: 1000,
  });
  let crash = (): void => {};
  const crashed = new Promise<never>((_, reject) => {
    crash = () => reject(new Failure({ code: CRASHED, message: "the replica has crashed" }));
  });
  let isDead = false;
  crashed.catch(() => {
    isDead = true;
  });
  const client = new TestClient((path, body, gone) =>
    isDead ? crashed : Promise.race([crashed, service.answer("POST", path, body, gone)]),
  );
  return { sessions, client, crashed, crash };
}
