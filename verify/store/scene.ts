// What the parts of a run share: the log, the work that is going on, and how long each pause lasts.

import { setTimeout as sleep, setImmediate as turn } from "node:timers/promises";
import type { Random } from "../../src/base/random.js";
import { trace } from "../search/current-run.js";
import type { Commands } from "./commands.js";

/** The length of a run. */
export const SLOTS = 400;

export const SITUATIONS = [
  "a command pauses",
  "a list outlasts a compaction",
  "a list is interrupted by an install",
  "a slow watch goes on",
  "a watch ends at a compaction",
  "a hash outlasts a compaction",
  "a snapshot with an index is installed",
  "a snapshot of records is installed",
  "a snapshot outlasts a compaction",
  "an install is abandoned",
  "a store opens from a checkpoint",
  "a store opens without its last commands",
  "a defragmentation outlasts a commit",
  "a defragmentation outlasts an install",
  "a defragmentation is interrupted",
] as const;

export type Situation = (typeof SITUATIONS)[number];

export class Scene {
  readonly random: Random;
  readonly commands: Commands;
  /** From this slot on, records are packed and snapshots have an index, as after an upgrade. */
  readonly upgradeSlot: number;
  readonly reached = new Set<Situation>();
  /** The first thing that went wrong; null: nothing has. */
  failure: Error | null = null;
  readonly #tasks = new Set<Promise<void>>();
  /** One pause in this many is long enough for lmdb to write, and for many commands. */
  readonly #longPauses: number;

  constructor(random: Random, commands: Commands) {
    this.random = random;
    this.commands = commands;
    this.upgradeSlot = this.oneIn(4) ? random.below(SLOTS) : 0;
    this.#longPauses = 4 << random.below(4);
  }

  oneIn(count: number): boolean {
    return this.random.below(count) === 0;
  }

  pause(): Promise<void> {
    return this.oneIn(this.#longPauses) ? sleep(1 + this.random.below(4)) : turn();
  }

  fail(what: string, error: unknown): void {
    this.failure ??= new Error(`${what}: ${error instanceof Error ? error.message : error}`, {
      cause: error,
    });
  }

  /** Lets `task` run beside everything else. What it returns never rejects. */
  begin(what: string, task: Promise<unknown>): Promise<void> {
    trace?.(`begins: ${what}`);
    const ended = task
      .then(
        () => {},
        (error) => this.fail(what, error),
      )
      .finally(() => this.#tasks.delete(ended));
    this.#tasks.add(ended);
    return ended;
  }

  async idle(): Promise<void> {
    while (this.#tasks.size > 0) await Promise.all(this.#tasks);
  }
}
