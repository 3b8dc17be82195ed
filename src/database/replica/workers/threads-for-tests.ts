// Workers for simulators: they run in place after seeded delays, and their time passes as they look at the clock.
import type { Clock } from "../../../base/clock.js";
import type { Random } from "../../../base/random.js";
import type { BlockSource } from "../../blocks/blocks.js";
import type { ScratchDisk } from "../../blocks/files/disk.js";
import type { PageSizes } from "../../blocks/sizes.js";
import { DEFAULT_SETTINGS } from "../../engine/settings.js";
import { sqliteModule } from "../../engine/sqlite-module.js";
import { Runner, type RunnerHost } from "../../tasks/runner.js";
import type { Signals } from "../../tasks/signals.js";
import type { ThreadPlatform, WorkerEvents, WorkerPort } from "./port.js";

export interface Simulation {
  readonly clock: Clock;
  readonly random: Random;
  readonly pages: BlockSource & ScratchDisk;
  readonly sizes: PageSizes;
  /** Of each message. Default: up to half a millisecond. */
  readonly delayMs?: () => number;
  /** How much time each call of the progress handler counts as. Default: 0.1. */
  readonly progressMs?: number;
}

export class SimulatedThreads implements ThreadPlatform {
  readonly cores = 2;
  readonly #simulation: Simulation;
  readonly #living = new Set<WorkerEvents>();

  constructor(simulation: Simulation) {
    this.#simulation = simulation;
  }

  get count(): number {
    return this.#living.size;
  }

  /** Kills a random worker, if there is one. Its replica reports that as a fault. */
  kill(): void {
    if (this.count > 0)
      [...this.#living][this.#simulation.random.below(this.count)]!.onDeath(new Error("it was killed"));
  }

  inPlaceHost(): RunnerHost {
    const { random, pages, sizes, progressMs = 0.1 } = this.#simulation;
    let calls = 0;
    return {
      module: sqliteModule(),
      settings: DEFAULT_SETTINGS,
      blocks: pages,
      disk: pages,
      sizes,
      now() {
        calls += 1;
        return calls * progressMs;
      },
      fillRandom: (bytes) => bytes.set(bytes.map(() => random.below(256))),
    };
  }

  start(signals: Signals, events: WorkerEvents): WorkerPort {
    const runner = new Runner(this.inPlaceHost(), signals);
    const toWorker = this.#channel(events);
    const toMain = this.#channel(events);
    this.#living.add(events);
    return {
      post: (message) =>
        toWorker(() => {
          const reply = structuredClone(runner.answer(message));
          if (reply !== null) toMain(() => events.onReply(reply));
        }),
      terminate: async () => {
        this.#living.delete(events);
        runner.discard();
      },
    };
  }

  /** Delivers in order, whatever the delays are. */
  #channel(worker: WorkerEvents): (deliver: () => void) => void {
    const { clock, random, delayMs = () => random.next() / 2 } = this.#simulation;
    const queue: (() => void)[] = [];
    return (deliver) => {
      queue.push(deliver);
      clock.at(clock.now() + delayMs(), () => {
        if (this.#living.has(worker)) queue.shift()!();
      });
    };
  }
}
