// What a comparison consists of. Each suite becomes a table, and gets new clusters in every round.
import type { ClusterOptions, RealCluster } from "../../test/support/real-cluster.js";
import type { Figures } from "./measure.js";

export interface Row {
  /** The name for `--rows`. */
  readonly name: string;
  readonly title: string;
  /** What is counted, in the plural; null if a rate and the CPU time for each would mean nothing. */
  readonly unit: string | null;
  /** The figure that is compared. The default is the rate; of all others, less is better. */
  readonly shows?: "p99" | "seconds" | "cpu" | "anonymous";
}

export interface Sizes {
  /** For how long work is repeated. */
  readonly seconds: number;
  readonly objects: number;
  /** How many keys a member misses. */
  readonly keys: number;
}

/** Measures rows on one cluster, each at most once, and in the order of the suite. */
export interface Session {
  measure(row: Row): Promise<Figures>;
  close?(): unknown;
}

export interface Suite {
  /** In `--rows`, it stands for all of its rows. */
  readonly name: string;
  readonly rows: readonly Row[];
  title(sizes: Sizes): string;
  /** Finds or builds the programs that it needs, before anything runs. Throws an `Error` if one is missing. */
  prepare?(): void;
  /** How to start a cluster. */
  options?(isEtcd: boolean): Promise<ClusterOptions>;
  open(cluster: RealCluster, sizes: Sizes): Promise<Session>;
}
