// The backend of a node with one shard: its own replica.

import { CallTimes } from "../../base/call-times.js";
import type { CancelSignal } from "../../base/cancel.js";
import type { Clock } from "../../base/clock.js";
import { type ReadOptions, type WatchOptions, waitUntil } from "../../library/for-products/replicas.js";
import type { Call } from "../machine/operations.js";
import type { Page, Query } from "../machine/reading.js";
import type { ForgetType, RemoteTask } from "../machine/tasks.js";
import type { Backend, Inspection } from "./backend.js";
import { MemoryLimit } from "./calls/memory-limit.js";
import { TasksToLeader } from "./calls/tasks-to-leader.js";
import { ToLeader } from "./calls/to-leader.js";
import { type Group, releasesUnknown } from "./group.js";
import { paged } from "./handles.js";
import { Watches } from "./watches.js";

/** By `memoryFor`, so 65,536 small calls. */
const WAITING_BYTES = 64 << 20;

export class OneShard implements Backend {
  readonly shards = 1;
  readonly calls: ToLeader;
  readonly writes = new CallTimes();
  readonly #tasks: TasksToLeader;
  readonly #group: Group;
  readonly #watches: Watches;

  constructor(group: Group) {
    this.#group = group;
    const { clock, requestTimeoutMs } = group.replica.options;
    const options = { clock, requestTimeoutMs, memory: new MemoryLimit(WAITING_BYTES), writes: this.writes };
    this.calls = new ToLeader(group, options);
    this.#tasks = new TasksToLeader(group, options);
    this.#watches = new Watches(group);
  }

  get clock(): Clock {
    return this.#group.replica.clock;
  }

  async knowsSafeDeploys({ signal }: ReadOptions = {}): Promise<boolean> {
    const { replica, objects, isWitness, witnessRefusal } = this.#group;
    if (isWitness) throw witnessRefusal;
    if (objects.knowsSafeDeploys) return true;
    await replica.catchUp(signal);
    const at = replica.clock.now() + replica.options.requestTimeoutMs;
    await waitUntil(replica, () => replica.takesCommands, { at, signal });
    if (!replica.takesCommands) throw releasesUnknown(replica.explain());
    return objects.knowsSafeDeploys;
  }

  call(_type: string, call: Call, signal: CancelSignal | undefined): Promise<unknown> {
    return this.calls.call(call, signal);
  }

  read(answer: Query, options?: ReadOptions): Promise<unknown> {
    return this.#group.read({ answer }, options);
  }

  ids(first: Page, options: ReadOptions): AsyncIterable<string> {
    return paged(first, (ids) => this.#group.read({ ids }, options));
  }

  answers(query: Query, options: WatchOptions): AsyncIterableIterator<unknown> {
    return this.#watches.answers(query, options);
  }

  inspect(_shard: number, inspection: Inspection, options?: ReadOptions): Promise<unknown> {
    return this.#group.read(inspection, options);
  }

  perform(_shard: number, task: RemoteTask | ForgetType): Promise<unknown> {
    return this.#tasks.perform(task);
  }
}
