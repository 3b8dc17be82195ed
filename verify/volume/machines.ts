// The database of a volume on each simulated machine, with the connection that the volume gets there.
import { SharedState } from "../../src/database/border/shared-state.js";
import { programSideOf } from "../../src/database/border-for-tests.js";
import { supervisorCallsOf } from "../../src/database/program/supervisor-calls.js";
import { SimulatedThreads } from "../../src/database/replica/workers/threads-for-tests.js";
import { drive, rowsOf, runAsync, SimulatedSync, withoutWaiting } from "../../src/database/sync-for-tests.js";
import { plainQuery } from "../../src/database/tasks/runner.js";
import type { PeerDatabase } from "../../src/volume/ownership/peers.js";
import type { Connection } from "../../src/volume/store/connection.js";
import { MAX_AGE_MS, READ_TIMEOUT_MS } from "../../src/volume/store/database-connection.js";
import { ProgramThread } from "../database/sql/program-thread.js";
import type { DatabaseCluster } from "../database/world/cluster.js";
import type { DatabaseLife, NewProcess } from "../database/world/machine.js";
import type { Dice } from "../dice.js";

const TIMEOUTS = { busyTimeoutMs: 5000, idleTransactionMs: 5000, statementTimeoutMs: 30_000 };

/** One life of a process. */
export interface Host {
  readonly life: DatabaseLife;
  readonly thread: ProgramThread;
  /** As `connectionTo` does for a real database. */
  connect(): Connection;
  readonly database: PeerDatabase & { ready(): Promise<void> };
  /** Resolves with `value` when the program's thread next runs, and never if its process has ended. */
  inThread<T>(value: T): Promise<T>;
}

export function launch(world: DatabaseCluster, process: NewProcess, dice: Dice): Host {
  const thread = new ProgramThread(world, process, dice.fork("program"));
  const [programEnd, replicaEnd] = thread.channel;
  const shared = new SharedState();
  let threads!: SimulatedThreads;
  const life = process.runReplica({
    sql: { ...TIMEOUTS, maxAgeMs: MAX_AGE_MS },
    limits: { maxAnswerBytes: 1 << 20, maxStreams: 100 },
    end: replicaEnd,
    shared,
    now: thread.now(),
    threads(pages) {
      const random = dice.fork("engine");
      threads = new SimulatedThreads({
        clock: process.process,
        random,
        pages,
        sizes: world.sizes,
        delayMs: () => 0,
      });
      return threads;
    },
  });
  const border = {
    sessions: life.sessions,
    threads,
    shared,
    clock: thread,
    end: programEnd,
    died: thread.replicaDied,
  };
  const program = programSideOf(life, border);
  const sync = new SimulatedSync(program, threads, TIMEOUTS);
  return {
    life,
    thread,
    connect: () => connectionOn(thread, sync),
    database: {
      ...supervisorCallsOf(program.replica),
      ready: () => program.replica.remote.ready(),
      status: () => program.replica.status(),
      members: () => program.replica.remote.readings.members,
      catchUp: () => program.catchUp(),
    },
    inThread: (value) => new Promise((resolve) => thread.run(() => resolve(value))),
  };
}

function connectionOn(thread: ProgramThread, sync: SimulatedSync): Connection {
  const reader = sync.connect(READ_TIMEOUT_MS, true);
  const writer = sync.connect(TIMEOUTS.busyTimeoutMs);
  return {
    async read(sql, ...positional) {
      const unblock = await thread.block();
      try {
        thread.checkReplicaLives();
        return await drive(rowsOf(reader, { ...plainQuery(sql), positional }), (wait) =>
          thread.sleepThrough(wait),
        );
      } finally {
        sync.endCallback();
        unblock();
      }
    },
    transact: (work) =>
      thread.call(() =>
        runAsync(writer, () =>
          work((sql, ...positional) => withoutWaiting(rowsOf(writer, { ...plainQuery(sql), positional }))),
        ),
      ),
  };
}
