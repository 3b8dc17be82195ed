// The options that `simulate` has for objects, and their checks.
import { stateIn } from "../library/machine/json-state.js";
import type { CallOf } from "../library/machine/named-functions.js";
import type { ObjectTypes } from "../objects/machine/json-object.js";
import type { ObjectOptions } from "../objects/object-machine.js";
import { judge } from "./invariant.js";
import { literalOf } from "./literal.js";
import type { ObjectProgram } from "./object-program.js";

/** A command for one object, such as `{ type: "cart", key: "ada", call: { add: "tea" } }`. */
export type ObjectCommand<Types extends ObjectTypes> = {
  [Name in keyof Types]: {
    readonly type: Name;
    readonly key: string;
    readonly call: CallOf<Types[Name]["commands"]>;
    readonly once?: string | undefined;
  };
}[keyof Types];

/** By type, the state of each object that exists, by its key. */
export type ObjectStates<Types extends ObjectTypes> = {
  readonly [Name in keyof Types]: Map<string, Types[Name]["initial"]>;
};

/** What the compiler expects before it has inferred the objects. It keeps `"large"` from becoming a `string`. */
type Literals = "" | 0 | boolean | Literals[] | [Literals] | { readonly [name: string]: Literals };

/** One release of a program with objects. */
export interface SimulatedObjects<Types extends ObjectTypes> extends Pick<ObjectOptions<Types>, "objects"> {
  /** Returns a random command. Use few keys, so that each object gets many commands. */
  readonly commands?:
    | ((random: () => number) => [Types] extends [never] ? Literals : ObjectCommand<Types>)
    | undefined;
  /** By type, whether a state is valid: called with a copy after each command, alarm, message and migration. */
  readonly invariant?:
    | { readonly [Name in keyof Types]?: (state: Types[Name]["initial"]) => boolean }
    | undefined;
  /**
   * Whether all objects together are valid, such as the sum of all wallets: called with copies whenever no message is
   * waiting, and at the end of each run. An `upgrade` without it keeps that of the first release.
   */
  readonly overall?: ((states: ObjectStates<Types>) => boolean) | undefined;
}

export type Release = SimulatedObjects<ObjectTypes>;

/** Checks the options, and that they hold before any object has had a command. */
export function checkInitials({ invariant = {}, overall }: Release, { types }: ObjectProgram): void {
  const names = [...types.keys()];
  const form = `invariant must have functions by type (${names.join(", ")}), such as { ${names[0]}: (state) => true }`;
  if (typeof invariant !== "object" || invariant === null) throw new TypeError(form);
  for (const [name, holds] of Object.entries(invariant)) {
    if (!types.has(name) || typeof holds !== "function")
      throw new TypeError(`${form}, not ${literalOf({ [name]: holds })}`);
    judge(holds, stateIn(types.get(name)!.entry.initial), () => `for the initial of ${name}`);
  }
  if (overall === undefined) return;
  if (typeof overall !== "function")
    throw new TypeError(
      `overall must be a function that gets a Map of states for each type (${names.join(", ")}), not ${literalOf(overall)}`,
    );
  const none = Object.fromEntries(names.map((name) => [name, new Map()]));
  judge(overall, none, () => "before any object exists", "overall");
}

/** The parts of a command. Throws a `TypeError` unless the program has it. */
export function parseCommand({ types }: ObjectProgram, command: unknown) {
  const { type = "", key, call, once } = (command ?? {}) as Partial<ObjectCommand<ObjectTypes>>;
  if (!types.has(type) || key === undefined) {
    throw new TypeError(
      `a command must be { type, key, call }, with one of the types ${[...types.keys()].join(", ")}, not ${literalOf(command)}`,
    );
  }
  const [name, argument] = types.get(type)!.commands.parse(call);
  return { type, key, name, argument, once };
}
