// Counts and times the file operations of all terms, and logs those that are missing or very slow.
import { Counter, type Registry } from "prom-client";
import type { Clock } from "../../../base/clock.js";
import { durationText } from "../../../base/duration-text.js";
import type { Answered, Observer } from "../../../volume/fuse/answers.js";

const VERY_SLOW_MS = 5000;
const SLOW_WARNING_PAUSE_MS = 60_000;

export interface OperationLog {
  warn(text: string): void;
  info(text: string): void;
}

interface Tally {
  /** By the error, which is empty for success. */
  readonly counts: Map<string, number>;
  totalMs: number;
}

export class OperationMetrics implements Observer {
  readonly clock: Pick<Clock, "now">;
  readonly #log: OperationLog;
  /** By the operation. An update of a metric with labels would take longer than many operations do. */
  readonly #tallies = new Map<string, Tally>();
  #quietUntil = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, "now">, registry: Registry, log: OperationLog) {
    const tallies = this.#tallies;
    this.clock = clock;
    this.#log = log;
    new Counter({
      name: "synod_volume_operations_total",
      help: "File operations that the kernel has passed on, by their name and their error.",
      labelNames: ["operation", "error"],
      registers: [registry],
      collect() {
        this.reset();
        for (const [operation, { counts }] of tallies)
          for (const [error, count] of counts) this.inc({ operation, error }, count);
      },
    });
    new Counter({
      name: "synod_volume_operation_seconds_total",
      help: "How long those operations have taken.",
      labelNames: ["operation"],
      registers: [registry],
      collect() {
        this.reset();
        for (const [operation, { totalMs }] of tallies) this.inc({ operation }, totalMs / 1000);
      },
    });
  }

  onAnswered({ operation, error, isLacking, ms }: Answered): void {
    let tally = this.#tallies.get(operation);
    if (tally === undefined) {
      tally = { counts: new Map(), totalMs: 0 };
      this.#tallies.set(operation, tally);
      // It is no warning, because the kernel and common tools try some of these on every file system.
      if (isLacking)
        this.#log.info(`a program has tried the operation ${operation}, which a volume does not support`);
    }
    tally.counts.set(error ?? "", (tally.counts.get(error ?? "") ?? 0) + 1);
    tally.totalMs += ms;
    if (ms < VERY_SLOW_MS || this.clock.now() < this.#quietUntil) return;
    this.#quietUntil = this.clock.now() + SLOW_WARNING_PAUSE_MS;
    this.#log.warn(
      `a file operation (${operation}) has taken ${durationText(ms)}: look at the disks of the replicas, and at the network between them`,
    );
  }
}
