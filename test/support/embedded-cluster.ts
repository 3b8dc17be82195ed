// In-memory replicas with everything that embedding programs get.
import { type EmbeddedReplica, embed } from "../../src/library/api/embed.js";
import { MemoryCluster } from "./memory-cluster.js";

const measurements = () => {
  throw new Error("in-memory replicas measure nothing");
};

export class EmbeddedCluster<C, R, Q, A> extends MemoryCluster<C, R, Q, A> {
  embedded(id: number): EmbeddedReplica<C, R, Q, A> {
    const replica = this.replica(id);
    const isEmbedded = "measurements" in replica;
    return isEmbedded
      ? (replica as unknown as EmbeddedReplica<C, R, Q, A>)
      : embed(replica, { measurements });
  }
}
