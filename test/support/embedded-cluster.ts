// In-memory replicas with everything that embedding programs get.
import { type EmbeddedReplica, embed } from "../../src/library/api/embed.js";
import { MemoryCluster } from "./memory-cluster.js";

const measurements = () => {
  throw new Error("in-memory replicas measure nothing");
};

export class EmbeddedCluster<C, R, Q, A> extends MemoryCluster<C, R, Q, A> {
  readonly #embedded = new WeakMap<object, EmbeddedReplica<C, R, Q, A>>();

  embedded(id: number): EmbeddedReplica<C, R, Q, A> {
    const replica = this.replica(id);
    if (!this.#embedded.has(replica)) this.#embedded.set(replica, embed(replica, { measurements }));
    return this.#embedded.get(replica)!;
  }
}
