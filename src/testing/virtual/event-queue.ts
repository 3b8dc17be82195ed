// Virtual time: everything that will happen, ordered by time, then by creation. Nothing else makes time pass, so a seed
// always gives the same run.
import { assert } from "../../base/assert.js";

/** The owner of a task decides whether it may run now. If not, the owner keeps the task and runs it later, or never. */
export interface TaskOwner {
  admits(task: Task): boolean;
}

/** More deferred tasks than this at one point in time are an endless loop. */
const MOST_DEFERRED = 100_000;

export interface Task {
  /** True time in milliseconds. */
  readonly at: number;
  /** Assigned by the queue. */
  order: number;
  /** Null: the world itself owns the task. */
  readonly owner: TaskOwner | null;
  /** Called with the task itself, so that tasks of one kind can share a function. Null: cancelled. */
  run: ((task: Task) => void) | null;
}

export class EventQueue {
  /** True time, in milliseconds. */
  now = 0;
  /** How many tasks have run. */
  events = 0;
  /** Set when a promise may have settled: microtasks must run before the next step. */
  isStirred = false;
  /**
   * A binary heap, with the times of its tasks in an array beside it: reading a time from the task would cost another
   * memory access.
   */
  readonly #heap: Task[] = [];
  #times: Float64Array;
  #order = 0;
  /**
   * Tasks to run before time moves on, in order. Only the first `#deferredCount` entries count; the array is reused.
   */
  readonly #deferred: Task[] = [];
  #deferredCount = 0;

  constructor() {
    this.#times = new Float64Array(256);
  }

  get size(): number {
    return this.#heap.length + this.#deferredCount;
  }

  /** Runs `run` at time `at`, after tasks that were created earlier for the same time. */
  at(at: number, run: () => void, owner: TaskOwner | null = null): Task {
    const task: Task = { at: Math.max(at, this.now), order: 0, owner, run };
    this.put(task);
    return task;
  }

  /** Like `at`, with a task that the caller created. */
  put(task: Task): void {
    const heap = this.#heap;
    this.#order += 1;
    task.order = this.#order;
    let child = heap.length;
    heap.push(task);
    if (child === this.#times.length) this.#enlarge();
    const times = this.#times;
    const { at } = task;
    while (child > 0) {
      const parent = (child - 1) >> 1;
      const time = times[parent]!;
      // Among tasks of the same time, the latest one goes last.
      if (time <= at) break;
      heap[child] = heap[parent]!;
      times[child] = time;
      child = parent;
    }
    heap[child] = task;
    times[child] = at;
  }

  #enlarge(): void {
    const larger = new Float64Array(2 * this.#times.length);
    larger.set(this.#times);
    this.#times = larger;
  }

  after(ms: number, run: () => void, owner: TaskOwner | null = null): Task {
    return this.at(this.now + ms, run, owner);
  }

  /** Runs `run` right after the current event, at the same virtual time and before anything else. */
  defer(run: () => void, owner: TaskOwner | null): void {
    this.#deferred[this.#deferredCount] = { at: this.now, order: 0, owner, run };
    this.#deferredCount += 1;
  }

  /** When the next task is due; Infinity if there is none. */
  get next(): number {
    if (this.#deferredCount > 0) return this.now;
    return this.#heap.length === 0 ? Number.POSITIVE_INFINITY : this.#times[0]!;
  }

  /** Runs the next task and everything it defers. False: there is none. */
  step(): boolean {
    if (this.#deferredCount > 0) {
      this.#runDeferred();
      return true;
    }
    const task = this.#pop();
    if (task === undefined) return false;
    assert(task.at >= this.now, "time never goes back");
    this.now = task.at;
    this.#run(task);
    if (this.#deferredCount > 0) this.#runDeferred();
    return true;
  }

  #runDeferred(): void {
    const deferred = this.#deferred;
    // Tasks deferred by a deferred task run after those that already wait.
    for (let i = 0; i < this.#deferredCount; i += 1) {
      assert(i < MOST_DEFERRED, "no task defers another without end");
      this.#run(deferred[i]!);
    }
    this.#deferredCount = 0;
  }

  #run(task: Task): void {
    const { run, owner } = task;
    if (run === null || (owner !== null && !owner.admits(task))) return;
    task.run = null;
    this.events += 1;
    run(task);
  }

  #pop(): Task | undefined {
    const heap = this.#heap;
    const first = heap[0];
    const last = heap.pop();
    if (first === undefined || last === undefined || heap.length === 0) return first;
    const times = this.#times;
    const { length } = heap;
    const { at, order } = last;
    let parent = 0;
    for (;;) {
      let child = 2 * parent + 1;
      if (child >= length) break;
      const right = child + 1;
      if (right < length) {
        const difference = times[right]! - times[child]!;
        if (difference < 0 || (difference === 0 && heap[right]!.order < heap[child]!.order)) child = right;
      }
      const time = times[child]!;
      if (at < time || (at === time && order < heap[child]!.order)) break;
      heap[parent] = heap[child]!;
      times[parent] = time;
      parent = child;
    }
    heap[parent] = last;
    times[parent] = at;
    return first;
  }
}
