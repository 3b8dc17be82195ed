// Runs many seeds on all cores, and prints progress and a summary. It can be stopped or killed at any time; the next
// campaign resumes from its state file.
import { randomInt } from "node:crypto";
import { join } from "node:path";
import { setFlagsFromString } from "node:v8";
import { scratchFolder } from "../../test/support/scratch-folder.js";
import { runPool } from "../pool/pool.js";
import { type CampaignState, newState, readState, writeState } from "./campaign-state.js";
import { replayOf, summaryOf } from "./campaign-summary.js";
import { addSeed, type Demands, shortcomings } from "./campaign-sums.js";
import type { Options } from "./options.js";
import type { Shrunk } from "./search.js";
import type { SeedResult } from "./try-seed.js";
import type { Order } from "./worker.js";

const PROGRESS_MS = 10_000;
/** How often the state is saved. After a kill, the seeds since then run again. */
const STATE_MS = 250;
/** A run creates many short-lived objects, so more memory means fewer garbage collections. */
const YOUNG = { maxYoungGenerationSizeMb: 192 };
/**
 * An event goes through many short functions. Letting V8 inline more of them makes runs 5 % faster. This applies to the
 * whole process.
 */
const INLINES_MORE = "--max-inlined-bytecode-size-cumulative=1400";
/** How many of the first violations are shrunk, and for how long. */
const SHRUNK_VIOLATIONS = 3;
const SHRINK_SECONDS = 60;
/** The exit status that shells use for a process ended by SIGINT. */
const INTERRUPTED = 130;
/** A run takes seconds, but many times longer at a low priority on a busy machine. */
const HANG_MS = 3_600_000;

export class Campaign {
  readonly #demands: Demands;
  readonly #options: Options;
  /** Null if the state is not saved. */
  readonly #stateFile: string | null;
  /** The longest running time, including that before the campaign was resumed. */
  readonly #mostSeconds: number;
  /** The seeds that it interrupts run again when the campaign is resumed. */
  readonly #stopped = new AbortController();
  readonly #state: CampaignState;
  readonly #running: Set<number>;
  /** Seeds before `next` that still have to run, left over from an earlier session. */
  readonly #again: number[];
  /** Real and CPU time of earlier sessions, and the start of this one. */
  readonly #before: { readonly seconds: number; readonly cpuSeconds: number };
  readonly #begun: number;

  constructor(demands: Demands, options: Options) {
    const { name, hours, failures } = options;
    const seeds = hours === undefined ? (options.seeds ?? ([1, demands.fullCampaign] as const)) : null;
    // Each campaign with --hours gets new seeds. Some searches take none from 2^32 on.
    const [first, last] = seeds ?? [randomInt(2 ** 30, 2 ** 31), null];
    const file = options.state === true ? join(failures, `${name}.json`) : (options.state ?? null);
    const state = (file === null ? null : readState(file, name, seeds)) ?? newState(name, first, last);
    this.#demands = demands;
    this.#stateFile = file;
    this.#mostSeconds = (hours ?? Number.POSITIVE_INFINITY) * 3600;
    this.#options = options;
    this.#state = state;
    this.#running = new Set();
    this.#again = [...state.open];
    this.#before = { seconds: state.sums.seconds, cpuSeconds: state.sums.cpuSeconds };
    this.#begun = performance.now();
  }

  /** Returns the exit status. */
  async run(): Promise<number> {
    setFlagsFromString(INLINES_MORE);
    // A worker that is ended runs no handlers of `exit`, and so would leave its folders behind.
    process.env.TMPDIR = scratchFolder();
    const stateFile = this.#stateFile;
    const { sums } = this.#state;
    if (sums.seeds > 0) console.log(`resuming after ${sums.seeds} seeds from ${stateFile}`);
    // Saved before the first run, so that a file that cannot be written is reported at once.
    this.#save();
    const timers = [
      setInterval(() => this.#tellProgress(), PROGRESS_MS),
      setInterval(() => this.#save(), STATE_MS),
    ];
    for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, () => this.#stopped.abort());
    try {
      await this.#onWorkers(
        () => this.#next(),
        (result: SeedResult) => this.#add(result),
      );
    } finally {
      for (const timer of timers) clearInterval(timer);
    }
    this.#save();
    console.log(summaryOf(this.#state, this.#demands, this.#options.scenario));
    await this.#shrinkFirstFailures();
    if (sums.broken.length > 0 || shortcomings(sums, this.#demands).length > 0) return 1;
    if (!this.#stopped.signal.aborted) return 0;
    console.log(stateFile === null ? "stopped" : `stopped; run the same command to resume from ${stateFile}`);
    return INTERRUPTED;
  }

  #onWorkers<Answer>(
    next: () => Order | null,
    answered: (answer: Answer, order: Order) => void,
  ): Promise<void> {
    return runPool({
      worker: new URL("./worker.js", import.meta.url),
      size: this.#options.workers,
      next,
      answered,
      signal: this.#stopped.signal,
      hangMs: HANG_MS,
      resourceLimits: YOUNG,
    });
  }

  #shrinkFirstFailures(): Promise<void> {
    const { name, scenario, failures } = this.#options;
    const orders = this.#state.sums.broken.slice(0, SHRUNK_VIOLATIONS).map(({ seed }): Order => {
      const file = join(failures, `${name}-${seed}.scenario`);
      return { kind: "shrink", name, seed, scenario, seconds: SHRINK_SECONDS, file };
    });
    if (orders.length > 0) console.log(`shrinking ${orders.length}, for at most ${SHRINK_SECONDS} s each`);
    return this.#onWorkers(
      () => orders.shift() ?? null,
      ({ summary, replay }: Shrunk, { seed }) =>
        console.log(`seed ${seed} ${summary}: ${replayOf(name, replay)}`),
    );
  }

  #seconds(): number {
    return this.#before.seconds + (performance.now() - this.#begun) / 1000;
  }

  /** Returns the next seed, or null if there are no more seeds or no more time. */
  #take(): number | null {
    if (this.#seconds() >= this.#mostSeconds) return null;
    const again = this.#again.shift();
    if (again !== undefined) return again;
    const state = this.#state;
    if (state.next > (state.last ?? Number.MAX_SAFE_INTEGER)) return null;
    state.next += 1;
    return state.next - 1;
  }

  #next(): Order | null {
    const seed = this.#take();
    if (seed === null) return null;
    this.#running.add(seed);
    return { kind: "run", name: this.#options.name, seed, scenario: this.#options.scenario };
  }

  #add(result: SeedResult): void {
    const { seed, violation, evidence } = result;
    const { sums } = this.#state;
    this.#running.delete(seed);
    if (violation !== null)
      console.log(`seed ${seed} broke: ${sums.broken.length === 0 ? evidence : violation}`);
    addSeed(sums, result);
  }

  /** Updates the times and saves. Seeds in progress count as not started. */
  #save(): void {
    const state = this.#state;
    const { user, system } = process.cpuUsage();
    state.sums.seconds = this.#seconds();
    state.sums.cpuSeconds = this.#before.cpuSeconds + (user + system) / 1e6;
    state.open = [...this.#running, ...this.#again];
    if (this.#stateFile !== null) writeState(this.#stateFile, state);
  }

  #tellProgress(): void {
    const { sums, last, first } = this.#state;
    const seconds = (performance.now() - this.#begun) / 1000;
    const of = last === null ? "" : ` of ${last - first + 1}`;
    const left = last === null ? `, ${Math.round(this.#mostSeconds - this.#seconds())} s left` : "";
    console.log(`${Math.round(seconds)} s: ${sums.seeds}${of} seeds, ${sums.broken.length} broke${left}`);
  }
}
