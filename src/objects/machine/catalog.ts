// The catalog: what the cluster has agreed on about each type of object. Rule: the stored shape of the objects follows
// it, and not the program. `shapes.ts` says which programs may run on that shape.
import { crc32 } from "../../base/crc32.js";
import { stateBytes } from "../../library/for-products/machines.js";

export interface CatalogEntry {
  readonly version: number;
  /** In order. In the cluster's catalog, all that have ever been in force. */
  readonly migrations: readonly number[];
  readonly initial: Uint8Array;
  readonly commands: readonly string[];
  readonly effects: readonly string[];
  readonly onceMs: number;
  /** Set while some of the migrations are in force although not all nodes have them (O10). */
  readonly early?: {
    readonly migrations: readonly number[];
    /** The version before them, which a node needs in order to start. */
    readonly agreedVersion: number;
  };
}

/** By the name of the type. */
export type Entries = ReadonlyMap<string, CatalogEntry>;

export interface Catalog {
  /** How often it has changed. */
  readonly generation: number;
  /** How often a shard's leader has changed its entries on its own, without a new generation. */
  readonly amendments?: number;
  /** The checksum of the program's entries that came into force last. */
  readonly sum: number | null;
  readonly entries: Entries;
}

export const EMPTY_CATALOG: Catalog = { generation: 0, sum: null, entries: new Map() };

export function sumOf(entries: Entries): number {
  return crc32(stateBytes([...entries].sort(([a], [b]) => (a < b ? -1 : 1))));
}

/** The shape that objects of this type must have before a command runs. */
export function shapeOf({ migrations }: CatalogEntry): number {
  return migrations.at(-1) ?? 1;
}

/** A type that the program no longer has keeps its objects, but takes no commands. */
export function catalogAfter(old: Catalog, given: Entries): Catalog {
  const entries = new Map<string, CatalogEntry>();
  for (const [name, entry] of old.entries) entries.set(name, { ...entry, commands: [] });
  for (const [name, entry] of given) {
    const { migrations = [], early } = old.entries.get(name) ?? {};
    const agreed = migrations.filter((number) => early?.migrations.includes(number) !== true);
    const numbers = new Set([...agreed, ...entry.migrations]);
    entries.set(name, { ...entry, migrations: [...numbers].sort((a, b) => a - b) });
  }
  return { generation: old.generation + 1, sum: sumOf(given), entries: keepingEarly(entries, old.entries) };
}

/** `entries`, with those early migrations of `old` that they lack. Objects may have had these, so they never end. */
export function keepingEarly(entries: Entries, old: Entries): Entries {
  const kept = new Map(entries);
  for (const [name, entry] of entries) {
    const before = old.get(name);
    if (before?.early?.migrations.some((number) => !entry.migrations.includes(number)))
      kept.set(name, withEarly(entry, before));
  }
  return kept;
}

/** `entry`, with the migrations and the shape of `ahead` in force. Its commands stay those that all nodes have. */
export function withEarly(entry: CatalogEntry, ahead: CatalogEntry): CatalogEntry {
  const added = ahead.migrations.filter((number) => !entry.migrations.includes(number));
  return {
    ...entry,
    version: Math.max(entry.version, shapeOf(ahead)),
    migrations: [...entry.migrations, ...added].sort((a, b) => a - b),
    initial: shapeOf(ahead) > shapeOf(entry) ? ahead.initial : entry.initial,
    early: {
      migrations: [...(entry.early?.migrations ?? []), ...added],
      agreedVersion: agreedVersionOf(entry),
    },
  };
}

export function agreedVersionOf({ early, version }: CatalogEntry): number {
  return early?.agreedVersion ?? version;
}

/** Whether no node's program has the type any more. */
export function isRetired({ commands }: CatalogEntry): boolean {
  return commands.length === 0;
}

export function withoutType(entries: Entries, type: string): Entries {
  return new Map([...entries].filter(([name]) => name !== type));
}

/** Whether the catalog lets nodes propose this command. */
export function isInForce({ entries }: Catalog, type: string, command: string): boolean {
  return entries.get(type)?.commands.includes(command) === true;
}

/**
 * A program comes into force once all `nodes` run it. Returns those whose checksum is not `sum`, or null while that of
 * one is unknown.
 */
export function nodesWithOtherProgram(
  nodes: readonly number[],
  sumAt: (node: number) => number | undefined,
  sum: number,
): number[] | null {
  if (nodes.some((node) => sumAt(node) === undefined)) return null;
  return nodes.filter((node) => sumAt(node) !== sum);
}
