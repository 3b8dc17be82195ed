// What `simulate` can tell about an upgrade without an invariant, from the fields that its `initial` adds and drops.
import { stateIn } from "../library/machine/json-state.js";
import { describeId, typeIn } from "../objects/machine/ids.js";
import type { ObjectType, Types } from "../objects/machine/object-type.js";

export class FieldChanges {
  /** By type. */
  readonly #added = new Map<string, string[]>();
  readonly #dropped = new Map<string, string[]>();

  constructor(before: Types, after: Types) {
    for (const [name, type] of after) {
      const old = fieldsOf(before.get(name) ?? type);
      const fresh = fieldsOf(type);
      this.#added.set(
        name,
        fresh.filter((field) => !old.includes(field)),
      );
      this.#dropped.set(
        name,
        old.filter((field) => !fresh.includes(field)),
      );
    }
  }

  /** Throws if the migrations have not given an object all new fields. */
  checkMigrated(id: string, state: object): void {
    const missing =
      this.#added.get(typeIn(id))?.filter((field) => Reflect.get(state, field) === undefined) ?? [];
    if (missing.length > 0)
      throw new Error(
        `after its migrations, ${describeId(id)} lacks ${missing.join(", ")}, which the new initial has`,
      );
  }

  /** Throws if a command has calculated with a field that the state of its release does not have. */
  checkAfterCommand(id: string, state: object, when: string): void {
    const type = typeIn(id);
    const changed = [...(this.#added.get(type) ?? []), ...(this.#dropped.get(type) ?? [])];
    const spoiled = changed.find((field) => Number.isNaN(Reflect.get(state, field)));
    if (spoiled !== undefined)
      throw new Error(
        `${spoiled} is NaN ${when}: only one of the two releases has that field, so check the commands that use it`,
      );
  }
}

/** Without those that begin as `undefined` or NaN, for which these values are no mistake. */
function fieldsOf({ entry }: ObjectType): string[] {
  const fields = Object.entries(stateIn(entry.initial) as object);
  return fields.filter(([, value]) => value !== undefined && !Number.isNaN(value)).map(([field]) => field);
}
