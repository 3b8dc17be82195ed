// Reads one object. If its shape is older than the program expects, a copy is migrated, and the state stays as it is.
import { assert } from "../../base/assert.js";
import { type QueryContext, stateIn } from "../../library/for-products/machines.js";
import type { Rows } from "../store/rows.js";
import { type CatalogEntry, shapeOf } from "./catalog.js";
import { keyIn, typeIn } from "./ids.js";
import type { ObjectQueryContext } from "./json-object.js";
import type { Objects } from "./objects.js";
import { migratedCopy } from "./run/migrations.js";
import { entryExpectedBy, ProgramBehind } from "./shapes.js";

/** A program's query of one object. */
export interface Query {
  readonly id: string;
  readonly query: string;
  readonly argument: unknown;
}

/** Asks for the first `limit` ids that begin with `prefix` and follow `after`. */
export interface Page {
  readonly prefix: string;
  readonly after: string;
  readonly limit: number;
}

export function answer(objects: Objects, { id, query, argument }: Query, { now }: QueryContext): unknown {
  const method = objects.types.get(typeIn(id))?.queries.get(query);
  assert(method !== undefined, "only queries of this program are asked");
  const entry = expectedEntryOf(objects, id);
  const context: ObjectQueryContext = { key: keyIn(id), now, version: entry.version };
  return objects.recording.readFrom(id, stateOf(objects, id, objects.store, entry), (view) =>
    method(view as never, argument as never, context as never),
  );
}

/** Throws `ProgramBehind`. */
function expectedEntryOf(objects: Objects, id: string): CatalogEntry {
  const type = typeIn(id);
  const fit = objects.fitOf(type);
  if (fit === "behind")
    throw new ProgramBehind(`the objects of ${type} need a newer program: start that on more nodes`);
  const entry = entryOf(objects, id);
  return fit === "fits" ? entry : entryExpectedBy(objects.ownEntries.get(type) ?? entry, entry);
}

/** In the shape of `entry`. It may be the cached state itself. Throws `ObjectFailed`. */
export function stateOf(
  objects: Objects,
  id: string,
  rows: Rows = objects.store,
  entry = entryOf(objects, id),
): object {
  const object = rows.get(id);
  if (object === null) return stateIn(entry.initial) as object;
  return object.shape < shapeOf(entry) ? migratedCopy(objects, entry, id, object) : object.state;
}

/** Migrates a copy of the object, and returns whether that was necessary. Throws `ObjectFailed`. */
export function tryMigration(objects: Objects, id: string): boolean {
  const entry = entryOf(objects, id);
  const object = objects.store.get(id);
  if (object === null || object.shape >= shapeOf(entry)) return false;
  migratedCopy(objects, entry, id, object);
  return true;
}

/** A type that is not in force yet has no objects, and can be read all the same. */
function entryOf({ catalog, ownEntries }: Objects, id: string): CatalogEntry {
  const entry = catalog.entries.get(typeIn(id)) ?? ownEntries.get(typeIn(id));
  assert(entry !== undefined, "the type of an object is in the catalog or in the program");
  return entry;
}
