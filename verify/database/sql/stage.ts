// The replicas of a run with the shipped sessions and engine, and what its clients share.

import assert from "node:assert/strict";
import type { StateId } from "../../../src/database/blocks/blocks.js";
import { SharedState } from "../../../src/database/border/shared-state.js";
import { post, programSideOf } from "../../../src/database/border-for-tests.js";
import { ENDLESS } from "../../../src/database/cluster-for-tests.js";
import { kindOf } from "../../../src/database/engine/statement-kind.js";
import type { ProgramSide } from "../../../src/database/program/program-side.js";
import type { RemoteConnection } from "../../../src/database/program/remote-connection.js";
import type { Context } from "../../../src/database/replica/sessions/context.js";
import type { ThreadPlatform } from "../../../src/database/replica/workers/port.js";
import { SimulatedThreads } from "../../../src/database/replica/workers/threads-for-tests.js";
import { SimulatedSync } from "../../../src/database/sync-for-tests.js";
import type { InPlace } from "../../../src/database/tasks/in-place.js";
import type { Ran, Run, Task } from "../../../src/database/tasks/messages.js";
import { abandoned, killedByOperator } from "../../../src/database/tasks/signals.js";
import { type Failure, TestClient } from "../../../src/sql/hrana/client-for-tests.js";
import type { HranaService } from "../../../src/sql/hrana/service.js";
import { ArchiveCheck } from "../../archive/archive-check.js";
import { type Dice, streamOf } from "../../dice.js";
import { drawShape } from "../cluster-shape.js";
import { Faults } from "../faults.js";
import { watchMachine, watchOmissions } from "../machine-checks.js";
import { tinySizes } from "../tiny-sizes.js";
import { DatabaseCluster } from "../world/cluster.js";
import type { DatabaseLife, NewProcess } from "../world/machine.js";
import { BorderWatch } from "./border-watch.js";
import { FinalReads } from "./final-reads.js";
import { History } from "./history.js";
import { drawImportedFile } from "./imported-file.js";
import { PortNetwork } from "./port-network.js";
import { CRASHED, ProgramThread } from "./program-thread.js";
import { type Situation, SQL_SITUATIONS } from "./situations.js";
import { Statements } from "./statements.js";
import { WATCHED_VIEW, Watchers } from "./watchers.js";

/** The code of a call whose client has not waited for the answer. */
export const GONE = "GONE";
/** That of a statement which its client has interrupted. */
export const INTERRUPTED = "INTERRUPTED";
/** That of a synchronous write which would have waited for its own thread (Y2). It needs no fault. */
export const OWN_THREAD = "OWN_THREAD";
export const TIMEOUTS = { busyTimeoutMs: 5000, idleTransactionMs: 1000, statementTimeoutMs: 30 };
const LIMITS = { maxAnswerBytes: 1 << 20, maxStreams: 100 };
/** Any fault can lead to these. */
const OF_FAULTS = [
  "SQLITE_BUSY",
  "SQLITE_ABORT",
  "OUTCOME_UNKNOWN",

  "CLOSED",
  CRASHED,
  GONE,
  INTERRUPTED,
];

/** One life of a replica. */
export interface Server {
  readonly id: number;
  readonly program: ProgramSide;
  readonly thread: ProgramThread;
  readonly sync: SimulatedSync;
  readonly border: BorderWatch;
  /** The calls of `whileAlive` that have begun, and not settled. */
  readonly unanswered: ReadonlySet<unknown>;
  readonly client: TestClient;
  exclusively(work: (client: TestClient) => Promise<void>): Promise<void>;
  connect(): RemoteConnection;
  /** Makes a call of the program, once its thread runs. */
  whileAlive<T>(call: () => Promise<T>): Promise<T>;
  readonly context: Context;
  killWorker(): void;
}

export class Stage {
  readonly reached = new Set<Situation>();
  readonly reach = (situation: Situation): void => void this.reached.add(situation);
  readonly dice: Dice;
  readonly world: DatabaseCluster;
  readonly faults: Faults;
  readonly ports: PortNetwork;
  readonly archive: ArchiveCheck;
  readonly history: History;
  readonly statements: Statements;
  /** Creates the tables, in the cluster or in the file that it imports. */
  readonly firstScript: string;
  readonly importedFile: Uint8Array | undefined;
  readonly watchers: Watchers = new Watchers(this);
  readonly finalReads = new FinalReads();
  /** Of the drafts that are on top of a commit in flight. */
  readonly #bases = new Map<StateId | null, StateId>();
  /** How many statements a worker has repeated on each draft, until it runs the next one. */
  readonly #replayed = new Map<StateId | null, number>();
  readonly servers = new Map<number, Server>();
  /** Beside exclusive work no statement has a time limit, so a run has either that or endless ones. */
  readonly hasMigrators: boolean;
  readonly maxAgeMs: number;
  /** Then no call may fail, except as it would on a local file. */
  isCalm = true;
  hasRightClocks = true;
  /** A synchronous callback kept its program from the next step of a rebuild, whose guard may then refuse the DROP. */
  hasBlockedRebuild = false;

  constructor(seed: number) {
    this.dice = streamOf(seed, "workload");
    this.ports = new PortNetwork(() => this.world, this.dice.fork("ports"), this.reach);
    this.archive = new ArchiveCheck(seed);
    this.statements = new Statements(this.dice.fork("statements"));
    this.firstScript = `${this.statements.firstScript()}; ${WATCHED_VIEW}`;
    const shape = drawShape(
      this.dice.fork("shape"),
      () => drawImportedFile(this.dice.fork("import"), this.firstScript),
      this.reach,
    );
    this.importedFile = shape.imported?.bytes;
    this.world = new DatabaseCluster({
      ...shape,
      dice: streamOf(seed, "cluster"),
      sizes: tinySizes(this.dice.fork("sizes")),
      backups: this.archive.isOn ? this.archive : undefined,
      launch: (process) => this.#launch(process),
    });
    this.faults = new Faults(this.world, this.dice.fork("faults"), this.reach);
    this.hasMigrators = this.dice.chance(0.5);
    this.maxAgeMs = this.dice.choose("maxAgeMs", [0, 0, 100, 1000]);
    this.history = new History(this.world.log, () => this.world.time.now() - this.maxAgeMs);
  }

  /** Throws unless a fault explains that `sql` has failed like this. */
  excuse({ code, message }: Pick<Failure, "code" | "message">, sql: string): void {
    const isExplained =
      OF_FAULTS.includes(code) ||
      // Its token was removed.
      (this.ports.isFaulty && message.includes(abandoned().message)) ||
      (code === "SQLITE_FULL" && this.faults.hasFilledDisk) ||
      (code === "SQLITE_INTERRUPT" &&
        (sql.includes(ENDLESS) || message.includes(killedByOperator().message)));
    const isOvertakenRebuild =
      this.hasBlockedRebuild && code === "SQLITE_ABORT" && sql.startsWith("DROP TABLE");
    assert.ok(
      (isExplained && !this.isCalm) || isOvertakenRebuild || code === OWN_THREAD,
      `failsForReason: ${sql} gives ${code}: ${message}`,
    );
    const situation = SQL_SITUATIONS.find((each) => each === `a client gets ${code}`);
    if (situation !== undefined) this.reach(situation);
  }

  #launch(process: NewProcess): DatabaseLife {
    const { world } = this;
    const dice = this.dice.fork(`threads ${process.id}`);
    const thread = new ProgramThread(world, process, dice.fork("program"));
    const [programEnd, replicaEnd] = thread.channel;
    const shared = new SharedState();
    let threads!: SimulatedThreads;
    const life = process.runReplica({
      sql: { ...TIMEOUTS, maxAgeMs: this.maxAgeMs },
      limits: LIMITS,
      end: replicaEnd,
      shared,
      now: thread.now(),
      threads: (pages) => {
        threads = new SimulatedThreads({
          clock: process.process,
          random: dice.fork("engine"),
          pages,
          sizes: world.sizes,
          delayMs: () => dice.next() * (dice.chance(0.1) ? 20 : 0.5),
        });
        return this.#watched(threads);
      },
    });
    const { sessions } = life;
    const border = { sessions, threads, shared, clock: thread, end: programEnd, died: thread.replicaDied };
    this.servers.set(life.id, this.#assemble(life, programSideOf(life, border), thread, threads));
    return life;
  }

  #assemble(
    life: DatabaseLife,
    program: ProgramSide,
    thread: ProgramThread,
    threads: SimulatedThreads,
  ): Server {
    const { world } = this;
    const { replica, sessions } = life;
    watchMachine(world, life, this.reach);
    watchOmissions(life, () => this.reach("a snapshot without free pages is installed"));
    this.archive.past.follow(life.machine, () => world.time.wallNow());
    this.ports.add(life, sessions);
    this.#watchInPlace(sessions.context.inPlace, "a read runs in place");
    this.#watchInPlace(program.quickReads.inPlace, "a read runs in the program's thread");
    this.#watchQuickTransactions(program.quickReads.inPlace);
    this.finalReads.watch(life, sessions.context, program.quickReads);
    let unreportedKills = 0;
    replica.on("fault", ({ text, error }) => {
      if (error === undefined) return;
      unreportedKills -= 1;
      if (unreportedKills < 0) world.fail(new Error(`staysWell: ${text}`, { cause: error }));
    });
    const unanswered = new Set<unknown>();
    const whileAlive = <T>(call: () => Promise<T>): Promise<T> =>
      thread.call(() => {
        unanswered.add(call);
        return call().finally(() => unanswered.delete(call));
      });
    const clientOf = (service: Pick<HranaService, "answer">): TestClient =>
      new TestClient((path, body, gone) => whileAlive(() => post(service, path, body, gone)));
    const untilRunning = (): Promise<void> => new Promise((resolve) => thread.run(() => resolve()));
    const client = clientOf(program.service);
    if (!life.isWitness) this.watchers.addTo(life, program.replica, client);
    return {
      id: life.id,
      program,
      thread,
      sync: new SimulatedSync(program, threads, TIMEOUTS),
      border: new BorderWatch(life, thread, program.replica),
      unanswered,
      client,
      context: sessions.context,
      exclusively: (work) =>
        thread.call(() => program.exclusive.run((shared) => work(clientOf(shared)).finally(untilRunning))),
      connect: () => program.connect({}),
      whileAlive,
      killWorker: () => {
        if (threads.count === 0) return;
        this.reach("a worker is killed");
        unreportedKills += 1;
        threads.kill();
      },
    };
  }

  #watched(threads: ThreadPlatform): ThreadPlatform {
    return {
      cores: threads.cores,
      inPlaceHost: () => threads.inPlaceHost(),
      start: (signals, { onReply, onDeath }) => {
        let request: Run | undefined;
        const port = threads.start(signals, {
          onDeath,
          onReply: (reply) => {
            if (request !== undefined && reply.kind === "ran") this.#noteRun(request, reply);
            onReply(reply);
          },
        });
        return {
          terminate: () => port.terminate(),
          post(message) {
            if (message.kind === "run") request = message;
            port.post(message);
          },
        };
      },
    };
  }

  #noteRun({ tasks, snapshot, draft, ahead = [] }: Run, { results }: Ran): void {
    if (ahead.length > 0) this.#bases.set(draft, ahead.at(-1)!.id);
    if (ahead.length > 0) this.reach("a transaction runs on top of one in flight");
    const base = this.#bases.get(draft) ?? snapshot.id;
    for (const [i, result] of results.entries()) this.history.noteRun(tasks[i]!, result, base, draft);
    this.#noteReplay(draft, tasks[0]!);
    const committed = results.filter(({ hasCommitted }) => hasCommitted);
    if (draft === null) this.reach("a read runs in a worker");
    if (committed.length > 1) this.reach("transactions share an entry");
    if (committed.some((each) => each.results.length === 0))
      this.reach("a statement fails, and still commits");
  }

  #watchQuickTransactions(inPlace: InPlace): void {
    const runInDraft = inPlace.runInDraft.bind(inPlace);
    inPlace.runInDraft = (base, query, isFirst) => {
      const run = runInDraft(base, query, isFirst);
      if (run === null) return null;
      const { snapshot, draft, ahead } = base;
      this.history.noteRun({ queries: [query] }, run.ran.results[0]!, ahead.at(-1)?.id ?? snapshot.id, draft);
      if (ahead.length > 0) this.reach("a quick transaction runs on top of one in flight");
      if (run.ran.changes !== null) this.reach("a quick transaction commits in the program's thread");
      return run;
    };
  }

  /** Only the statements of a replay have seeds. */
  #noteReplay(draft: StateId | null, { seed, queries }: Task): void {
    const replayed = this.#replayed.get(draft) ?? 0;
    if (seed !== undefined) return void this.#replayed.set(draft, replayed + 1);
    if (!this.#replayed.delete(draft)) return;
    if (kindOf(queries[0]!.sql) === "commit")
      this.reach("a quick transaction moves to a worker for its commit");
    else
      this.reach(
        `a quick transaction moves to a worker after ${replayed === 1 ? "its first" : "a later"} statement`,
      );
  }

  #watchInPlace(inPlace: InPlace, situation: Situation): void {
    const runNow = inPlace.runNow.bind(inPlace);
    inPlace.runNow = (task, snapshot) => {
      const result = runNow(task, snapshot);
      if (result === null) return null;
      this.history.noteRun(task, result, snapshot.id, null);
      this.reach(situation);
      return result;
    };
  }
}
