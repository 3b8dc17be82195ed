// Carries out a schedule: starts each fault and sends each client request at its time, and keeps track of the faults
// that are in progress.

import type { EventQueue } from "../../../src/testing/virtual/event-queue.js";
import { Dice } from "../../dice.js";
import { faultNamed } from "../faults/all-faults.js";
import type { Client } from "../world/client.js";
import type { World } from "../world/world.js";
import type { FaultLine, OperationLine, Schedule } from "./schedule.js";

export class Disturbance {
  readonly #world: World;
  readonly #schedule: Schedule;
  readonly #clients: readonly Client[];
  readonly #more: () => readonly OperationLine[];
  /** How often each kind of fault has begun. */
  readonly faults: Record<string, number>;
  #begun: number;
  /** Functions that end the faults in progress. */
  readonly #undo: Set<() => void>;
  #isOver: boolean;
  #isForgotten: boolean;

  /** `more` returns the operations after those of the schedule. It is called when the last of these has begun. */
  constructor(
    world: World,
    schedule: Schedule,
    clients: readonly Client[],
    more: () => readonly OperationLine[] = () => [],
  ) {
    this.#world = world;
    this.#schedule = schedule;
    this.#clients = clients;
    this.#more = more;
    this.faults = {};
    this.#begun = 0;
    this.#undo = new Set();
    this.#isOver = false;
    this.#isForgotten = false;
  }

  /** How many faults have begun, of all kinds. */
  get begun(): number {
    return this.#begun;
  }

  get kinds(): number {
    return Object.keys(this.faults).length;
  }

  start(): void {
    const { queue } = this.#world;
    const { faults, operations } = this.#schedule;
    this.#each(queue, faults, (line) => this.#strike(line));
    this.#each(queue, operations, (line) => this.#ask(line), this.#more);
  }

  /** No more faults begin, and clients send no more requests. */
  stop(): void {
    this.#isOver = true;
  }

  /** Ends all faults that are in progress. */
  endAll(): void {
    for (const undo of [...this.#undo]) undo();
  }

  /** Faults that are in progress never end, and steps that they have yet to take never happen. */
  forget(): void {
    this.#isForgotten = true;
    this.#undo.clear();
  }

  /** Only one task at a time is in the queue, so that a long schedule does not slow it down. */
  #each<Line extends { readonly at: number }>(
    queue: EventQueue,
    lines: readonly Line[],
    play: (line: Line) => void,
    more: (() => readonly Line[]) | null = null,
    next = 0,
  ): void {
    const line = lines[next];
    if (line === undefined) {
      if (more !== null) this.#each(queue, more(), play);
      return;
    }
    queue.at(line.at, () => {
      if (this.#isOver) return;
      play(line);
      this.#each(queue, lines, play, more, next + 1);
    });
  }

  #strike({ fault: name, duration, seed }: FaultLine): void {
    const world = this.#world;
    const fault = faultNamed(name);
    if (fault === null) throw new Error(`no fault is named ${name}`);
    const begins = fault.begin({
      world,
      random: new Dice(seed),
      duration,
      damageable: this.#schedule.damageable,
      later: (ms, task) => this.#later(ms, task),
    });
    if (!begins) return;
    this.#begun += 1;
    this.faults[name] = (this.faults[name] ?? 0) + 1;
    world.tell(0, `${name}, ${duration} ms`);
  }

  #later(ms: number, task: () => void): void {
    if (this.#isForgotten) return;
    const undo = () => {
      if (this.#undo.delete(undo)) task();
    };
    this.#undo.add(undo);
    this.#world.queue.after(ms, undo);
  }

  #ask({ client, replica, request }: OperationLine): void {
    const world = this.#world;
    const { length } = world.ids;
    for (let i = 0; i < length; i += 1) {
      const host = world.host(((replica - 1 + i) % length) + 1);
      if (host.isServer) {
        this.#clients[client - 1]!.ask(host, request);
        return;
      }
    }
  }
}
