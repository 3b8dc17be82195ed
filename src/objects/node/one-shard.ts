// The backend of a node with one shard: its own replica.
import type { CancelSignal } from "../../base/cancel.js";
import type { Clock } from "../../base/clock.js";
import { pause, waitUntil } from "../../library/api/waiting.js";
import type { WatchOptions } from "../../library/api/watch.js";
import type { ReadOptions } from "../../library/replica/calls/call-options.js";
import { OutcomeUnknown, Unavailable } from "../../library/replica/calls/errors.js";
import type { Call } from "../machine/operations.js";
import type { Page, Query } from "../machine/reading.js";
import type { ForgetType, RemoteTask } from "../machine/tasks.js";
import type { Backend, Inspection } from "./backend.js";
import { OwnCalls } from "./calls/to-leader.js";
import { type Group, releasesUnknown } from "./group.js";
import { paged } from "./handles.js";
import { Watches } from "./watches.js";

const RETRY_MS = 50;

export class OneShard implements Backend {
  readonly shards = 1;
  readonly calls: OwnCalls;
  readonly #group: Group;
  readonly #watches: Watches;

  constructor(group: Group) {
    this.#group = group;
    this.calls = new OwnCalls(group);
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

  async perform(_shard: number, task: RemoteTask | ForgetType): Promise<unknown> {
    const { replica } = this.#group;
    const deadline = replica.clock.now() + replica.options.requestTimeoutMs;
    let doubt: OutcomeUnknown | null = null;
    for (;;) {
      try {
        replica.checkOpen();
        return await this.#group.attempt(task);
      } catch (error) {
        if (error instanceof OutcomeUnknown) doubt = error;
        const mayPass = error instanceof OutcomeUnknown || error instanceof Unavailable;
        if (!mayPass || this.#group.isWitness || replica.clock.now() >= deadline) throw doubt ?? error;
      }
      await pause(replica, RETRY_MS);
    }
  }
}
