// Lets a host in its own thread call objects and reach other shards, through the router in the program's thread. A node
// has one router, because that numbers its calls.
import { untilCanceled } from "../../../base/cancel.js";
import { OutcomeUnknown } from "../../../library/for-products/errors.js";
import type { ReadOptions } from "../../../library/for-products/replicas.js";
import { decodeValue, type EncodedValue, encodeValue } from "../../machine/formats/value.js";
import type { Cluster } from "../../node/backend.js";
import type { ShardPort } from "./shard-port.js";

type Method = Exclude<keyof Cluster, "shards">;

export interface RouterForHost {
  /** Both ways the values are encoded, because a structured clone would turn a `Buffer` into other bytes. */
  use(method: Method, values: EncodedValue): Promise<EncodedValue>;
}

export function routerForHost(cluster: Cluster): RouterForHost {
  return {
    async use(method, values) {
      const result: unknown = await Reflect.apply(cluster[method], cluster, decodeValue(values) as unknown[]);
      return encodeValue(result, "a result");
    },
  };
}

export function clusterBehind(
  router: Pick<ShardPort<unknown, RouterForHost>, "ask">,
  shards: number,
): Cluster {
  const use = async (method: Method, ...values: unknown[]): Promise<unknown> =>
    decodeValue(await router.ask("use", method, encodeValue(values, "an argument")));
  // A signal cannot cross threads, so it only ends the wait.
  const read = (
    method: Method,
    values: unknown[],
    { signal, ...freshness }: ReadOptions = {},
  ): Promise<unknown> => {
    const answer = use(method, ...values, freshness);
    return signal ? untilCanceled(answer, signal) : answer;
  };
  return {
    shards,
    async call(type, call, signal) {
      if (signal?.aborted) throw signal.reason;
      const result = use("call", type, call);
      return signal
        ? untilCanceled(result, signal, () => new OutcomeUnknown("aborted after the command was sent"))
        : result;
    },
    read: (query, options) => read("read", [query], options),
    inspect: (shard, inspection, options) => read("inspect", [shard, inspection], options),
    perform: (shard, task) => use("perform", shard, task),
  };
}
