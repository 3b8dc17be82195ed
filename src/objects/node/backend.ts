// Where the objects are: in this node's replica, or in shards.
import type { CancelSignal } from "../../base/cancel.js";
import type { Clock } from "../../base/clock.js";
import type { ReadOptions, WatchOptions } from "../../library/for-products/replicas.js";
import type { Call } from "../machine/operations.js";
import type { Page, Query } from "../machine/reading.js";
import type { ForgetType, RemoteTask } from "../machine/tasks.js";
import type { LogQuery } from "../object-machine.js";

/** The reads of a Paxos group that need no program. */
export type Inspection = Extract<
  LogQuery,
  Record<"inspectObject", unknown> | Record<"workPage", unknown> | Record<"pendingEffects", unknown>
>;

/** What a leader needs of the rest of its cluster. All of it can be asked from another thread. */
export interface Cluster {
  readonly shards: number;
  /** It may throw instead of rejecting. */
  call(type: string, call: Call, signal: CancelSignal | undefined): Promise<unknown>;
  read(query: Query, options?: ReadOptions): Promise<unknown>;
  /** It is repeated until it has an answer, or `requestTimeoutMs` has passed. */
  perform(shard: number, task: RemoteTask): Promise<unknown>;
  inspect(shard: number, inspection: Inspection, options?: ReadOptions): Promise<unknown>;
}

export interface Backend extends Cluster {
  readonly clock: Clock;
  /** Whether all nodes know `SINCE.safeDeploys`. Rejects like a read with these options. */
  knowsSafeDeploys(options?: ReadOptions): Promise<boolean>;
  perform(shard: number, task: RemoteTask | ForgetType): Promise<unknown>;
  ids(first: Page, options: ReadOptions): AsyncIterable<string>;
  answers(query: Query, options: WatchOptions): AsyncIterableIterator<unknown>;
}
