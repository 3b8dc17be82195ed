// The options and the result of a node's `snapshot`.
import { checkKnown } from "../../base/known-options.js";
import { shown } from "../../library/for-products/files.js";
import type { StateSnapshot } from "../../library/for-products/replicas.js";
import type { BackupCaveats } from "../machine/caveats.js";

export interface SnapshotOptions {
  /**
   * Saves whatever survives: a shard without a majority is taken from its most advanced reachable copy, and one without
   * a copy is left out. With one shard it changes nothing, because a node then always saves its own copy.
   */
  readonly local?: boolean | undefined;
}

/** A backup of all objects. */
export interface NodeSnapshot extends StateSnapshot {
  /** Set if it is not consistent across all shards: with `local`, and until all nodes run Synod 0.5.0. */
  readonly caveats?: BackupCaveats;
}

/** Throws a `TypeError` that names an invalid option. */
export function checkSnapshotOptions(options: SnapshotOptions): void {
  checkKnown("snapshot", options, ["local"]);
  const { local = false } = options;
  if (typeof local !== "boolean") throw new TypeError(`local must be true or false, not ${shown(local)}`);
}
