// B4: a program that hangs gives up what it holds, although its replica goes on. The watchdog counts checks and not
// time, so that a process which was paused as a whole does not seem to hang.

import { every } from "../../../base/wait.js";
import { nullIfBusy } from "../../../library/for-products/errors.js";
import { wouldHandBack } from "../../../library/for-products/replicas.js";
import { SqlTopic } from "../../../sql/writers/topics.js";
import type { SharedState } from "../../border/shared-state.js";
import type { PageReplica } from "../pages/machine.js";
import type { Context } from "../sessions/context.js";

export const HANG_MS = 30_000;
const CHECK_MS = 1000;
/** An idle program gives a sign of life with each update, so at least in every second check. */
const MAX_SILENT_CHECKS_TO_LEAD = 2;
const ALARM = `the program's event loop has been blocked for ${HANG_MS / 1000} s, so this replica gives up exclusively() and lead(): find the code that does not return, and restart this process`;

/** What a replica says about its program. A higher one makes a better successor. */
const Fitness = { silent: 0, answers: 1, hasLeaderWork: 2 } as const;

export class ProgramWatchdog {
  readonly #replica: PageReplica;
  readonly #context: Context;
  readonly #shared: SharedState;
  #signsOfLife = 0;
  #silentChecks = 0;
  #isHandingOver = false;
  hasLeaderWork = false;

  /** It runs until the replica stops. */
  constructor(replica: PageReplica, context: Context, shared: SharedState) {
    this.#replica = replica;
    this.#context = context;
    this.#shared = shared;
    replica.wantsToLead = () => !this.#mustHandOver;
    replica.answerQuestions(async () => Uint8Array.of(this.#fitness), SqlTopic.program);
    const stop = every(replica.clock, CHECK_MS, () => this.#check());
    void replica.waiters.until(() => !replica.isOpen).then(stop);
  }

  get #mustHandOver(): boolean {
    return this.#context.isProgramHung && this.hasLeaderWork;
  }

  get #fitness(): number {
    if (this.#silentChecks > MAX_SILENT_CHECKS_TO_LEAD || !this.#context.hasState) return Fitness.silent;
    return this.hasLeaderWork ? Fitness.hasLeaderWork : Fitness.answers;
  }

  #check(): void {
    const replica = this.#replica;
    const context = this.#context;
    // A program that sleeps in a synchronous call learns that this thread has not stalled.
    this.#shared.ring();
    const { signsOfLife } = this.#shared;
    this.#silentChecks = signsOfLife === this.#signsOfLife ? this.#silentChecks + 1 : 0;
    this.#signsOfLife = signsOfLife;
    const isHung = this.#silentChecks >= HANG_MS / CHECK_MS;
    if (isHung !== context.isProgramHung) {
      context.isProgramHung = isHung;
      if (isHung) context.raiseAlarm(ALARM);
      else context.alarms.delete(ALARM);
      replica.waiters.wake();
    }
    if (this.#mustHandOver && replica.leadingBallot !== 0 && !this.#isHandingOver) void this.#handOver();
  }

  /** If it fails, the next check tries again. */
  async #handOver(): Promise<void> {
    const replica = this.#replica;
    this.#isHandingOver = true;
    try {
      const status = replica.status();
      const peers = status.connected.filter(
        (id) => replica.voters.includes(id) && !wouldHandBack(status, id),
      );
      const answers = await Promise.all(
        peers.map(async (id) => ({ id, fitness: await this.#fitnessOf(id) })),
      );
      const candidates = answers.filter(({ fitness }) => fitness !== Fitness.silent);
      for (const { id } of candidates.sort((a, b) => b.fitness - a.fitness))
        if (this.#mustHandOver && replica.leadingBallot !== 0 && replica.voters.includes(id))
          await replica.handOverTo(id).catch(nullIfBusy);
    } catch (error) {
      replica.report("this replica could not hand over leadership while its application is blocked", error);
    } finally {
      this.#isHandingOver = false;
    }
  }

  async #fitnessOf(peer: number): Promise<number> {
    const answer = await this.#replica.askMember(peer, SqlTopic.program, new Uint8Array(0)).catch(nullIfBusy);
    return answer?.[0] ?? Fitness.silent;
  }
}
