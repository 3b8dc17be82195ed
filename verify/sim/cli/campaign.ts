// Runs many seeds on all cores, and prints progress and a summary. It can be stopped or killed at any time; the next
// campaign resumes from its state file.
import { join } from "node:path";
import { setFlagsFromString } from "node:v8";
import { runPool } from "../../pool/pool.js";
import { type CampaignState, writeState } from "./campaign-state.js";
import { summaryOf } from "./campaign-summary.js";
import { addSeed, shortcomings } from "./campaign-sums.js";
import type { SeedOutcome } from "./seed-outcome.js";
import type { SeedOrder } from "./worker.js";
import { writeText } from "./write-text.js";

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

export interface CampaignOptions {
  readonly state: CampaignState;
  /** Null: the state is not saved. */
  readonly stateFile: string | null;
  /** Maximum running time, including earlier sessions. */
  readonly seconds: number;
  readonly workers: number;
  /** Directory for the scenarios of failed seeds. */
  readonly failures: string;
}

export class Campaign {
  readonly #options: CampaignOptions;
  readonly #state: CampaignState;
  readonly #running: Set<number>;
  /** Seeds before `next` that still have to run, left over from an earlier session. */
  readonly #again: number[];
  /** Real and CPU time of earlier sessions, and the start of this one. */
  readonly #before: { readonly seconds: number; readonly cpuSeconds: number };
  readonly #begun: number;

  constructor(options: CampaignOptions) {
    const { state } = options;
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
    const { stateFile } = this.#options;
    const { sums } = this.#state;
    if (sums.seeds > 0) console.log(`resuming after ${sums.seeds} seeds from ${stateFile}`);
    // Saved before the first run, so that a file that cannot be written is reported at once.
    this.#save();
    const timers = [
      setInterval(() => this.#tellProgress(), PROGRESS_MS),
      setInterval(() => this.#save(), STATE_MS),
    ];
    // Seeds in progress run again in the next session.
    const stopped = new AbortController();
    const stop = () => stopped.abort();
    for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, stop);
    try {
      await runPool<SeedOrder, SeedOutcome>({
        worker: new URL("./worker.js", import.meta.url),
        size: this.#options.workers,
        next: () => this.#next(),
        answered: (outcome) => this.#add(outcome),
        signal: stopped.signal,
        resourceLimits: YOUNG,
      });
    } finally {
      for (const timer of timers) clearInterval(timer);
      for (const signal of ["SIGINT", "SIGTERM"] as const) process.off(signal, stop);
    }
    this.#save();
    console.log(summaryOf(sums, this.#seeds, this.#options.workers, this.#state.leases));
    if (sums.broken.length > 0 || shortcomings(sums).length > 0) return 1;
    if (!stopped.signal.aborted) return 0;
    console.log(stateFile === null ? "stopped" : `stopped; run the same command to resume from ${stateFile}`);
    return INTERRUPTED;
  }

  get #seeds(): string {
    const { first, last, next } = this.#state;
    return `${first}-${last ?? Math.max(first, next - 1)}`;
  }

  #seconds(): number {
    return this.#before.seconds + (performance.now() - this.#begun) / 1000;
  }

  /** Returns the next seed, or null if there are no more seeds or no more time. */
  #take(): number | null {
    if (this.#seconds() >= this.#options.seconds) return null;
    const again = this.#again.shift();
    if (again !== undefined) return again;
    const state = this.#state;
    if (state.next > (state.last ?? Number.MAX_SAFE_INTEGER)) return null;
    state.next += 1;
    return state.next - 1;
  }

  #next(): SeedOrder | null {
    const seed = this.#take();
    if (seed === null) return null;
    this.#running.add(seed);
    const shrinks = this.#state.sums.broken.length < SHRUNK_VIOLATIONS;
    return { seed, shrinkSeconds: shrinks ? SHRINK_SECONDS : 0, leases: this.#state.leases === true };
  }

  #add(outcome: SeedOutcome): void {
    const { seed, violation, scenario } = outcome;
    this.#running.delete(seed);
    const file = scenario === null ? null : join(this.#options.failures, `seed-${seed}.scenario`);
    if (violation !== null) console.log(`seed ${seed} broke: ${violation}`);
    if (scenario !== null && file !== null) {
      writeText(file, scenario.text);
      console.log(`${scenario.summary}: ${file}`);
    }
    addSeed(this.#state.sums, outcome, file);
  }

  /** Updates the times and saves. Seeds in progress count as not started. */
  #save(): void {
    const state = this.#state;
    const { user, system } = process.cpuUsage();
    state.sums.seconds = this.#seconds();
    state.sums.cpuSeconds = this.#before.cpuSeconds + (user + system) / 1e6;
    state.open = [...this.#running, ...this.#again];
    if (this.#options.stateFile !== null) writeState(this.#options.stateFile, state);
  }

  #tellProgress(): void {
    const { sums, last, first } = this.#state;
    const seconds = (performance.now() - this.#begun) / 1000;
    const of = last === null ? "" : ` of ${last - first + 1}`;
    const left = last === null ? `, ${Math.round(this.#options.seconds - this.#seconds())} s left` : "";
    console.log(
      `${Math.round(seconds)} s: ${sums.seeds}${of} seeds, ${sums.broken.length} broke, ` +
        `${(sums.virtualMs / 3_600_000).toFixed(1)} virtual hours${left}`,
    );
  }
}
