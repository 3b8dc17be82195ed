// The sessions of `openDatabase` on replicas in virtual time.

import { PageCluster, type PageLife } from "../../test/support/page-cluster.js";
import { Random } from "../base/random.js";
import { TestClient } from "../sql/hrana/client-for-tests.js";
import type { HranaService } from "../sql/hrana/service.js";
import { PAGE_SIZES } from "./blocks/sizes.js";
import { post, programOf } from "./border-for-tests.js";
import type { ProgramSide } from "./program/program-side.js";
import type { SessionTimeouts } from "./replica/sessions/context.js";
import { Sessions } from "./replica/sessions/sessions.js";
import { SimulatedThreads } from "./replica/workers/threads-for-tests.js";

export const TIMEOUTS = { busyTimeoutMs: 15_000, idleTransactionMs: 5000, statementTimeoutMs: 100 };
export const ENDLESS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n";
/** No event loop runs this function, so the query takes its transaction to a worker. */
export const IN_WORKER = "SELECT instr('a', 'a')";

/** A query for the numbers from 1 to `count`, in the column `i`. */
export function numbers(count: number): string {
  return `(WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${count}) SELECT i FROM n)`;
}

export interface SqlReplica {
  readonly id: number;
  readonly client: TestClient;
  readonly program: ProgramSide;
  readonly sessions: Sessions;
  readonly threads: SimulatedThreads;
  exclusively<T>(work: (client: TestClient) => Promise<T>): Promise<T>;
}

export function clientOf(service: Pick<HranaService, "answer">): TestClient {
  return new TestClient((path, body, gone) => post(service, path, body, gone));
}

function assemble(life: PageLife, timeouts: Partial<SessionTimeouts>): SqlReplica {
  const { id, replica, pages } = life;
  const threads = new SimulatedThreads({
    clock: replica.clock,
    random: new Random(id),
    pages,
    sizes: PAGE_SIZES,
  });
  const sessions = new Sessions(replica, pages, threads, { ...TIMEOUTS, ...timeouts });
  const program = programOf(life, {
    sessions,
    threads,
    limits: { maxAnswerBytes: 1 << 20, maxStreams: 20_000 },
  });
  return {
    id,
    client: clientOf(program.service),
    program,
    sessions,
    threads,
    exclusively: (work) => program.exclusive.run((shared) => work(clientOf(shared))),
  };
}

/** Of three replicas, `work` gets a follower and the leader. `replicaOf` gives the latest life of any. */
export function onCluster(
  work: (
    follower: SqlReplica,
    leader: SqlReplica,
    cluster: PageCluster,
    replicaOf: (id: number) => SqlReplica,
  ) => Promise<void>,
  timeouts: Partial<SessionTimeouts> = {},
): Promise<void> {
  const replicas = new Map<number, SqlReplica>();
  const cluster = new PageCluster({ onStart: (life) => replicas.set(life.id, assemble(life, timeouts)) });
  return cluster.run(() =>
    work(
      replicas.get((cluster.leader % 3) + 1)!,
      replicas.get(cluster.leader)!,
      cluster,
      (id) => replicas.get(id)!,
    ),
  );
}
