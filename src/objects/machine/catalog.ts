// The catalog: what the cluster has agreed on about each type of object. Rule: the shape of the objects follows it, and
// not the program, so that an older and a newer program see the same states during a deploy.
import { crc32 } from "../../base/crc32.js";
import { stateBytes } from "../../library/machine/json-state.js";
import { MachineMismatch } from "../../library/machine/machine.js";

export interface CatalogEntry {
  readonly version: number;
  /** In order. In the cluster's catalog, all that have ever been in force. */
  readonly migrations: readonly number[];
  readonly initial: Uint8Array;
  readonly commands: readonly string[];
  readonly effects: readonly string[];
  readonly onceMs: number;
}

/** By the name of the type. */
export type Entries = ReadonlyMap<string, CatalogEntry>;

export interface Catalog {
  /** How often it has changed. */
  readonly generation: number;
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
    const numbers = new Set([...(old.entries.get(name)?.migrations ?? []), ...entry.migrations]);
    entries.set(name, { ...entry, migrations: [...numbers].sort((a, b) => a - b) });
  }
  return { generation: old.generation + 1, sum: sumOf(given), entries };
}

/** Throws `MachineMismatch` if the cluster has a later version of a type than this program. */
export function checkCatalog({ entries }: Catalog, own: Entries): void {
  for (const [name, { version }] of own) {
    const inForce = entries.get(name)?.version ?? 0;
    if (inForce <= version) continue;
    throw new MachineMismatch(
      `the cluster runs version ${inForce} of ${name}, but this program has version ${version}: start the newer program here`,
    );
  }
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
