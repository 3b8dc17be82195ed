// Watches by object. Each watched object has its own waiters, so a command wakes only the watches of its object.
import type { CancelSignal } from "../../base/cancel.js";
import type { Clock } from "../../base/clock.js";
import { isBusy } from "../../library/for-products/errors.js";
import {
  answers,
  pause,
  type ReadOptions,
  Waiters,
  type Watched,
  type WatchOptions,
} from "../../library/for-products/replicas.js";
import type { Query } from "../machine/reading.js";
import type { Group } from "./group.js";

const RETRY_MS = 100;

class WatchedObject implements Watched<Query, unknown> {
  readonly #group: Group;
  readonly clock: Clock;
  readonly waiters: Waiters;
  readonly control = undefined;
  revision = 0;
  watches = 0;

  constructor(group: Group) {
    this.#group = group;
    this.clock = group.replica.clock;
    this.waiters = new Waiters(this.clock);
  }

  get isOpen(): boolean {
    return this.#group.replica.isOpen;
  }

  get isReadable(): boolean {
    return this.#group.replica.isReadable;
  }

  get failure(): Error | null {
    return this.#group.replica.failure;
  }

  /** A watch outlasts the time without a leader, also while its queries are forwarded. */
  async read(answer: Query, options?: ReadOptions): Promise<unknown> {
    const { replica, objects } = this.#group;
    for (;;) {
      try {
        return await this.#group.read({ answer }, options);
      } catch (error) {
        if (objects.fit !== "behind" || !isBusy(error) || !replica.isOpen || options?.signal?.aborted)
          throw error;
      }
      await pause(replica, RETRY_MS, options?.signal);
    }
  }

  changed(): void {
    this.revision += 1;
    this.waiters.wake();
  }
}

export class Watches {
  readonly #group: Group;
  readonly #watched = new Map<string, WatchedObject>();

  constructor(group: Group) {
    this.#group = group;
    const { replica, objects } = group;
    objects.onChange = (id) => {
      if (id !== null) this.#watched.get(id)?.changed();
      else for (const watched of this.#watched.values()) watched.changed();
    };
    let { isOpen, isReadable } = replica;
    replica.waiters.observe(() => {
      if (isOpen === replica.isOpen && isReadable === replica.isReadable) return;
      ({ isOpen, isReadable } = replica);
      for (const { waiters } of this.#watched.values()) waiters.wake();
    });
  }

  async *answers(query: Query, options: WatchOptions): AsyncGenerator<unknown, void, void> {
    await this.#catchUp(options.signal);
    const { id } = query;
    const watched = this.#watched.get(id) ?? new WatchedObject(this.#group);
    this.#watched.set(id, watched);
    watched.watches += 1;
    try {
      yield* answers(watched, query, options);
    } finally {
      watched.watches -= 1;
      if (watched.watches === 0) this.#watched.delete(id);
    }
  }

  /** A client that comes from another node must not see an older state here. */
  async #catchUp(signal: CancelSignal | undefined): Promise<void> {
    const { replica } = this.#group;
    while (replica.isOpen && signal?.aborted !== true) {
      try {
        return await replica.catchUp(signal);
      } catch (error) {
        if (!isBusy(error)) throw error;
        await pause(replica, RETRY_MS, signal);
      }
    }
  }
}
