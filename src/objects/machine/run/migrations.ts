// Brings the state of an object to the shape that the catalog asks for.
import { copyOf, isPromise, refuseReturnedState } from "../../../library/for-products/machines.js";
import { encodeLimited, encodeObject, type ObjectValue } from "../../store/records.js";
import type { CatalogEntry } from "../catalog.js";
import { keyIn, typeIn } from "../ids.js";
import { ObjectFailed } from "../object-failed.js";
import { NeedsMoreTime, NotRun, type Program } from "./run.js";

/** Calls each migration through `guard`. Throws `ObjectFailed`. */
export function migratedCopy(
  program: Program,
  entry: CatalogEntry,
  id: string,
  { shape, alarms, state: old }: ObjectValue,
  guard: (work: () => unknown) => unknown = (work) => work(),
): object {
  const state = copyOf(old);
  for (const number of entry.migrations) {
    if (number <= shape) continue;
    const migration = program.types.get(typeIn(id))?.migrations[number];
    try {
      if (migration === undefined) throw new Error("the program no longer has it");
      const { recording } = program;
      recording.runOn(id, state, (view) => {
        const result = guard(() => migration(view, { key: keyIn(id) }));
        if (isPromise(result)) throw new TypeError("it must not be async");
        refuseReturnedState(recording, state, result);
      });
      encodeObject({ shape: number, alarms, state }, encodeLimited);
    } catch (error) {
      if (error instanceof NeedsMoreTime || error instanceof NotRun) throw error;
      throw new ObjectFailed("MIGRATION_FAILED", id, `migration ${number}`, error);
    }
  }
  return state;
}
