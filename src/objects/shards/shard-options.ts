// The options of `createNode` for shards, and their checks.

import { shown } from "../../library/for-products/files.js";
import { MOST_SHARDS, type ReplicaOptions } from "../../library/for-products/replicas.js";

export interface ShardOptions {
  /** How many Paxos groups share the objects, up to 64. Only a restore changes it. Default: 1. */
  readonly shards?: number | undefined;
  /** With shards: how many nodes have each one, up to 7. A new value applies once all nodes have it. Default: 3. */
  readonly copies?: number | undefined;
  /** With shards: this node's rack or data center. The copies of a shard are in different zones where possible. */
  readonly zone?: string | undefined;
  /**
   * With shards: the milliseconds after which the copies of an absent node are rebuilt elsewhere, and it is removed.
   * `Infinity` means never. Default: that of `discover`, or ten minutes.
   */
  readonly replaceAfterMs?: number | undefined;
  /**
   * With shards: how many worker threads run them, up to `shards`. `objects` must then be the URL of a module.
   * Default: they run in the program's own thread.
   */
  readonly threads?: number | undefined;
}

export const SHARD_OPTIONS = ["shards", "copies", "zone", "replaceAfterMs", "threads"] as const;

/** `threads` is 0 if there are none. */
export type ShardSettings = { readonly [Name in keyof ShardOptions]-?: NonNullable<ShardOptions[Name]> };

const EXCLUDED = {
  witness: "every copy of a shard has its data",
  quorums: "every shard uses majorities",
  priority: "the leaders are spread over all nodes",
};

/** Null for one shard. Throws a `TypeError`. */
export function shardSettingsOf(
  options: ShardOptions & Omit<ReplicaOptions<never>, "machine">,
): ShardSettings | null {
  const {
    discover,
    threads,
    shards = 1,
    copies = 3,
    zone = "",
    replaceAfterMs = discover?.replaceAfterMs ?? 600_000,
  } = options;
  checkCount("shards", shards, MOST_SHARDS);
  if (shards === 1) {
    const unused = SHARD_OPTIONS.find((name) => name !== "shards" && options[name] !== undefined);
    if (unused === undefined) return null;
    throw new TypeError(
      `${unused} needs at least two shards: remove it, or add an option such as shards: 12`,
    );
  }
  if (options.backups?.logEveryMs !== undefined)
    throw new TypeError(
      "backups.logEveryMs does not work with several shards, whose logs cannot be rewound to one moment: remove it, and lower backups.everyMs instead",
    );
  checkCount("copies", copies, 7);
  if (threads !== undefined) checkCount("threads", threads, shards);
  if (typeof zone !== "string") throw new TypeError(`zone must be a string, not ${shown(zone)}`);
  if (typeof replaceAfterMs !== "number" || !(replaceAfterMs >= 1000))
    throw new TypeError(
      `replaceAfterMs must be a number of milliseconds, at least 1000, not ${shown(replaceAfterMs)}`,
    );
  const given = { ...options, witness: options.witness ?? discover?.witness };
  for (const [name, reason] of Object.entries(EXCLUDED))
    if (given[name as keyof typeof EXCLUDED] !== undefined)
      throw new TypeError(`with shards, ${reason}: remove ${name}`);
  return { shards, copies, zone, replaceAfterMs, threads: threads ?? 0 };
}

function checkCount(name: string, value: number, most: number): void {
  if (!Number.isInteger(value) || value < 1 || value > most)
    throw new TypeError(`${name} must be a whole number from 1 to ${most}, not ${shown(value)}`);
}
