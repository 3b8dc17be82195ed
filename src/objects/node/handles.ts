// What a program calls: `node.objects.cart.get(key)`, and the commands, queries and watches of that object.

import { type CancelSignal, checkSignal, interruptible } from "../../base/cancel.js";
import { checkKnown } from "../../base/known-options.js";
import { shortLived } from "../../base/short-lived.js";
import { shown } from "../../library/for-products/files.js";
import {
  type AnyFunctions,
  type CallOf,
  checkData,
  copyOf,
  type NameOf,
  type ResultOf,
  stateIn,
  treeOf,
} from "../../library/for-products/machines.js";
import {
  checkWatchOptions,
  type Methods,
  type ReadOptions,
  type WatchOptions,
} from "../../library/for-products/replicas.js";
import { checkKey, idOf, keyIn, shardOf } from "../machine/ids.js";
import type { ObjectType, Types } from "../machine/object-type.js";
import type { Call } from "../machine/operations.js";
import type { ObjectInspection } from "../machine/pending-work.js";
import type { Page } from "../machine/reading.js";
import type { Backend, Cluster } from "./backend.js";
import { EffectCalls } from "./effect-calls.js";

export interface CommandOptions {
  /**
   * An idempotency key. Calls of this command of this object with the same one, through any node, are executed once
   * within `onceMs`, and all get the first result or refusal. So you can repeat a call after any error. The `cause` of
   * a repeated refusal is a plain `Error` with the first one's name, message, and simple fields such as `code`.
   */
  readonly once?: string | undefined;
  /** Stops waiting for the result. A command that was already sent may still be executed. */
  readonly signal?: CancelSignal | undefined;
}

export interface KeysOptions extends ReadOptions {
  readonly prefix?: string | undefined;
  /** Begins after this key, to continue an earlier listing. */
  readonly after?: string | undefined;
  /** How many keys are read at a time, up to 10,000. Default: 1,000. */
  readonly pageSize?: number | undefined;
}

/** One object. A handle is cheap, and need not be closed. */
export interface ObjectHandle<Commands extends AnyFunctions, Queries extends AnyFunctions> {
  readonly key: string;
  /** Each rejects like a replica's `propose`, or with `ObjectFailed`. */
  readonly commands: Methods<Commands, CommandOptions>;
  /** Each is linearizable by default, and rejects like a replica's `read`, or with `ObjectFailed`. */
  readonly queries: Methods<Queries, ReadOptions>;
  /**
   * Answers a query now, and after each command of this object. The first answer is linearizable, and waits for a
   * majority. A slow reader skips states, but never the latest, and never gets an older one. Ends with the node.
   */
  watch<Query extends CallOf<Queries>>(
    query: Query,
    options?: WatchOptions,
  ): AsyncIterableIterator<ResultOf<Queries, NameOf<Query>>>;
  /** The object's state and alarms as they are stored, for an operator. Like a query, it is linearizable by default. */
  inspect(options?: ReadOptions): Promise<ObjectInspection>;
}

/** One object, as an effect calls it. */
export type EffectHandle<Commands extends AnyFunctions, Queries extends AnyFunctions> = Pick<
  ObjectHandle<Commands, Queries>,
  "key" | "commands" | "queries"
>;

export type EffectObjects = Readonly<
  Record<string, { get(key: string): EffectHandle<AnyFunctions, AnyFunctions> }>
>;

/** All objects of one type. */
export interface ObjectCollection<Commands extends AnyFunctions, Queries extends AnyFunctions> {
  /** A key is a string of 1 to 1,024 bytes in UTF-8, without NUL. */
  get(key: string): ObjectHandle<Commands, Queries>;
  /**
   * The keys of the objects that have had a command and were not removed, in the order of their UTF-8 bytes. Each page
   * is a read of its own, so objects that come or go meanwhile may or may not be listed.
   */
  keys(options?: KeysOptions): AsyncIterableIterator<string>;
}

export async function* paged(first: Page, read: (page: Page) => Promise<string[]>): AsyncGenerator<string> {
  for (let page = first; ;) {
    const ids = await read(page);
    yield* ids;
    const last = ids.at(-1);
    if (last === undefined || ids.length < page.limit) return;
    page = { ...page, after: last };
  }
}

type Method<Options> = (argument?: unknown, options?: Options) => Promise<unknown>;

/** The commands and queries of one object. */
function methodsOf(
  type: ObjectType,
  key: string,
  cluster: Cluster,
  attempt?: EffectCalls,
): { commands: Record<string, Method<CommandOptions>>; queries: Record<string, Method<ReadOptions>> } {
  checkKey(key, "a key");
  const id = idOf(type.name, key);
  const commands: Record<string, Method<CommandOptions>> = {};
  for (const command of type.entry.commands)
    commands[command] = shortLived((argument, options) =>
      call(type, cluster, { id, command, argument }, options, attempt),
    );
  const queries: Record<string, Method<ReadOptions>> = {};
  for (const query of type.queryNames)
    queries[query] = shortLived((argument, options) => cluster.read({ id, query, argument }, options));
  return { commands, queries };
}

/** Not `async`, which would cost each call two more promises. */
function call(
  type: ObjectType,
  cluster: Cluster,
  given: Omit<Call, "once">,
  options: CommandOptions | undefined,
  attempt: EffectCalls | undefined,
): Promise<unknown> {
  try {
    const checked = checkedCall(type, given, options);
    const send = (): Promise<unknown> => cluster.call(type.name, checked, options?.signal);
    return EffectCalls.of(cluster, checked, attempt)?.call(checked, send) ?? send();
  } catch (error) {
    return Promise.reject(error);
  }
}

function checkedCall(
  type: ObjectType,
  { id, command, argument }: Omit<Call, "once">,
  options: CommandOptions | undefined,
): Call {
  if (options !== undefined) checkKnown(command, options, ["once", "signal"]);
  if (options?.once !== undefined) checkKey(options.once, "once");
  checkSignal(options?.signal);
  if (
    typeof (argument as CommandOptions | null)?.once === "string" &&
    (type.commands.get(command)?.length ?? 0) < 2 &&
    options === undefined
  )
    throw new TypeError(`once belongs in the options, after the argument: ${command}(undefined, { once })`);
  if (argument !== undefined) checkData(argument, `the argument of ${command}`);
  // A copy, because the caller may change it while the call waits.
  return { id, command, once: options?.once ?? "", argument: treeOf(argument) };
}

export function effectObjects(types: Types, cluster: Cluster, attempt: EffectCalls): EffectObjects {
  const collections = Array.from(types, ([name, type]) => [
    name,
    { get: (key: string) => ({ key, ...methodsOf(type, key, cluster, attempt) }) },
  ]);
  return Object.fromEntries(collections);
}

export function collectionOf(
  type: ObjectType,
  backend: Backend,
): ObjectCollection<AnyFunctions, AnyFunctions> {
  async function* keys({
    prefix = "",
    after = "",
    pageSize = 1000,
    ...read
  }: KeysOptions): AsyncGenerator<string> {
    const first: Page = { prefix: idOf(type.name, prefix), after: idOf(type.name, after), limit: pageSize };
    for await (const id of backend.ids(first, read)) yield keyIn(id);
  }

  return {
    get(key) {
      const { commands, queries } = methodsOf(type, key, backend);
      const id = idOf(type.name, key);
      const inspect = async (options?: ReadOptions): Promise<ObjectInspection> => {
        const shard = shardOf(id, backend.shards);
        const found = (await backend.inspect(shard, { inspectObject: id }, options)) as ObjectInspection;
        // A type that is not in force yet has no `initial` in the catalog.
        return { ...found, state: found.state ?? stateIn(type.entry.initial) };
      };
      const watch = (query: unknown, options: WatchOptions = {}): AsyncGenerator<never> => {
        checkWatchOptions(options);
        const [name, argument] = type.queries.parse(copyOf(query));
        const parsed = { id, query: name, argument };
        return interruptible(options.signal, (signal) =>
          backend.answers(parsed, { ...options, signal }),
        ) as AsyncGenerator<never>;
      };
      return { key, commands, queries, watch, inspect };
    },
    keys(options = {}) {
      checkKeysOptions(options);
      return keys(options);
    },
  };
}

function checkKeysOptions(options: KeysOptions): void {
  checkKnown("keys", options, ["prefix", "after", "pageSize", "signal", "local", "maxAgeMs"]);
  const { prefix = "", after = "", pageSize = 1 } = options;
  if (prefix !== "") checkKey(prefix, "prefix");
  if (after !== "") checkKey(after, "after");
  if (!Number.isInteger(pageSize) || pageSize < 1 || pageSize > 10_000)
    throw new TypeError(`pageSize must be a whole number from 1 to 10,000, not ${shown(pageSize)}`);
}
