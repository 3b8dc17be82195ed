// Tests with synchronous connections on a follower of a cluster in virtual time, and the table `t`.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { PageCluster } from "../../test/support/page-cluster.js";
import { Overloaded } from "../library/for-products/errors.js";
import { onCluster, type SqlReplica, TIMEOUTS } from "./cluster-for-tests.js";
import type { SyncSession } from "./program/sync/sync-session.js";
import type { SessionTimeouts } from "./replica/sessions/context.js";
import { drive, rowsOf, SimulatedSync, withoutWaiting } from "./sync-for-tests.js";
import { plainQuery } from "./tasks/runner.js";

export const COUNT = "SELECT count(*) FROM t";
export const INSERT = "INSERT INTO t VALUES (1)";
export const TIMEOUT_MS = 1000;
export const AT_ONCE_MS = 20;

export interface Connection {
  readonly session: SyncSession;
  /** Resolves with the first value. */
  run(sql: string, isOfWrapper?: boolean): Promise<unknown>;
  /** The same, within a callback of `async`. */
  runNow(sql: string): unknown;
}

export interface Scene extends Connection {
  /** This follower has the synchronous connections. */
  readonly own: SqlReplica;
  readonly leader: SqlReplica;
  readonly cluster: PageCluster;
  readonly sync: SimulatedSync;
  connect(isReadOnly?: boolean): Connection;
  failsWithin(ms: number, call: Promise<unknown>, expected: object): Promise<void>;
}

export function scene(
  name: string,
  work: (scene: Scene) => Promise<void>,
  timeouts: Partial<SessionTimeouts> = {},
): void {
  test(name, () =>
    onCluster(async (own, leader, cluster) => {
      await own.client.execute("CREATE TABLE t (a)");
      const sync = new SimulatedSync(own.program, own.threads, TIMEOUTS);
      const connect = (isReadOnly = false): Connection => {
        const session = sync.connect(TIMEOUT_MS, isReadOnly);
        return {
          session,
          run: async (sql, isOfWrapper) =>
            (await drive(rowsOf(session, plainQuery(sql), isOfWrapper)))[0]?.[0],
          runNow: (sql) => withoutWaiting(rowsOf(session, plainQuery(sql)))[0]?.[0],
        };
      };
      const failsWithin: Scene["failsWithin"] = (ms, call, expected) =>
        assert.rejects(Promise.race([call, cluster.sleep(ms)]), expected);
      await assert.doesNotReject(work({ ...connect(), own, leader, cluster, sync, connect, failsWithin }));
    }, timeouts),
  );
}

/** Resolves when the entry of an insert is about to leave, which it never does. */
export function insertInVain({ cluster, leader }: Scene): Promise<void> {
  const { replica } = cluster.life(leader.id);
  const propose = replica.propose.bind(replica);
  return new Promise((resolve, reject) => {
    replica.propose = () => {
      replica.propose = propose;
      resolve();
      return new Promise(() => {});
    };
    leader.client.execute(INSERT).catch(reject);
  });
}

/** Returns the function that ends the overload. */
export function overload({ cluster, own }: Scene): () => void {
  const { replica } = cluster.life(own.id);
  const propose = replica.propose.bind(replica);
  replica.propose = () => Promise.reject(new Overloaded("its disk is behind"));
  return () => {
    replica.propose = propose;
  };
}
