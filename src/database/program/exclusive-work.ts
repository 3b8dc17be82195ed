// The program's half of `exclusively`: it runs the work as often as the replica's thread says.

import { type HranaService, workHasEnded } from "../../sql/hrana/service.js";
import type { Migrator } from "../../sql/migrations/prisma-migrations.js";
import { Nesting } from "../../sql/writers/nesting.js";
import type { RemoteReplica } from "./remote-replica.js";
import { RemoteService } from "./remote-service.js";

/** All its streams share one connection. */
export type SharedService = Pick<HranaService, "answer">;
type Work<T> = (service: SharedService) => T | PromiseLike<T>;

export class ExclusiveWork {
  readonly #replica: RemoteReplica;
  readonly #nesting = new Nesting<SharedService>();
  /** The program's work is running, so its statements have no time limit. */
  isRunning = false;

  /** Its statements have sessions of their own, and those of the program keep their time limit meanwhile. */
  readonly prismaMigrator: Migrator = {
    exclusively: (work) => this.run(work, false),
    report: (fault) => this.#replica.report(fault),
    rowsOf: (sql) => this.#replica.port.ask("migratorRows", sql),
    apply: (migration) => this.#replica.port.ask("applyMigration", migration),
  };

  constructor(replica: RemoteReplica) {
    this.#replica = replica;
  }

  async run<T>(work: Work<T>, needsConnection = true): Promise<T> {
    const { outer } = this.#nesting;
    if (outer !== null) return Promise.resolve(outer).then(work);
    let outcome: PromiseSettledResult<T>;
    let run = await this.#replica.port.ask("beginExclusive", needsConnection);
    do {
      this.isRunning = needsConnection;
      outcome = await this.#runOnce(run!, work);
      this.isRunning = false;
      run = await this.#end(run!, outcome.status === "fulfilled");
    } while (run !== null);
    if (outcome.status === "rejected") throw outcome.reason;
    return outcome.value;
  }

  async #runOnce<T>(run: number, work: Work<T>): Promise<PromiseSettledResult<T>> {
    const service = new RemoteService(this.#replica, run);
    let hasEnded = false;
    const shared: SharedService = {
      answer: async (method, path, body, gone) =>
        hasEnded ? workHasEnded() : service.answer(method, path, body, gone),
    };
    const release = this.#replica.keepAlive.hold();
    const [outcome] = await Promise.allSettled([this.#nesting.run(shared, () => work(shared))]);
    release();
    // Clients do not wait for the request that closes a stream.
    if (outcome.status === "fulfilled")
      await new Promise<void>((resolve) => this.#replica.clock.soon(resolve));
    hasEnded = true;
    return outcome;
  }

  async #end(run: number, hasSucceeded: boolean): Promise<number | null> {
    const { port } = this.#replica;
    try {
      return await port.ask("endExclusiveRun", run, hasSucceeded);
    } catch (error) {
      // Work that has outlasted the replica has been told what became of its statements.
      if (hasSucceeded ? port.isOpen : this.#replica.takesCalls) throw error;
      return null;
    }
  }
}
