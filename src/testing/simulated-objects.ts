// What `simulate` adds for objects: their options, an invariant for each type, and the alarms that are left at the end.
import { copyOf } from "../library/machine/copy.js";
import { stateIn } from "../library/machine/json-state.js";
import type { CallOf } from "../library/machine/named-functions.js";
import { describeId, typeIn } from "../objects/machine/ids.js";
import type { ObjectTypes } from "../objects/machine/json-object.js";
import { type LogCommand, operationIn } from "../objects/machine/log-format.js";
import type { ObjectOptions } from "../objects/machine/object-machine.js";
import { stateOf } from "../objects/machine/reading.js";
import type { Cluster } from "./cluster.js";
import { commandOf, type Execution } from "./executions.js";
import { judge } from "./invariant.js";
import { literalOf } from "./literal.js";
import { allIds, type ObjectProgram, objectsIn } from "./object-program.js";

/** A command for one object, such as `{ type: "cart", key: "ada", call: { add: "tea" } }`. */
export type ObjectCommand<Types extends ObjectTypes> = {
  [Name in keyof Types]: {
    readonly type: Name;
    readonly key: string;
    readonly call: CallOf<Types[Name]["commands"]>;
    readonly once?: string | undefined;
  };
}[keyof Types];

/** What the compiler expects before it has inferred the objects. It keeps `"large"` from becoming a `string`. */
type Literals = "" | 0 | boolean | Literals[] | [Literals] | { readonly [name: string]: Literals };

/** One release of a program with objects. */
export interface SimulatedObjects<Types extends ObjectTypes> extends Pick<ObjectOptions<Types>, "objects"> {
  /** Returns a random command. Use few keys, so that each object gets many commands. */
  readonly commands?:
    | ((random: () => number) => [Types] extends [never] ? Literals : ObjectCommand<Types>)
    | undefined;
  /** By type, whether a state is valid: called with a copy after each command, alarm and migration of an object. */
  readonly invariant?:
    | { readonly [Name in keyof Types]?: (state: Types[Name]["initial"]) => boolean }
    | undefined;
}

type Release = SimulatedObjects<ObjectTypes>;

const DAY_MS = 86_400_000;
const LONGEST_JUMP_MS = 3650 * DAY_MS;
/** Alarms can set alarms, so a run ends after this many jumps. */
const LAST_JUMPS = 6;
/** An alarm that is left after this many failures would probably be retried for ever. */
const ATTEMPTS = 4;

/** Checks the option, and the `initial` of each type. */
export function checkInitials({ invariant = {} }: Release, { types }: ObjectProgram): void {
  const names = [...types.keys()];
  const form = `invariant must have functions by type (${names.join(", ")}), such as { ${names[0]}: (state) => true }`;
  if (typeof invariant !== "object" || invariant === null) throw new TypeError(form);
  for (const [name, holds] of Object.entries(invariant)) {
    if (!types.has(name) || typeof holds !== "function")
      throw new TypeError(`${form}, not ${literalOf({ [name]: holds })}`);
    judge(holds, stateIn(types.get(name)!.entry.initial), () => `for the initial of ${name}`);
  }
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

/** The checks of one run. */
export class ObjectChecks {
  readonly #given: Release & { readonly upgrade?: Release | undefined };
  /** By object, the last alarm that threw. */
  readonly #failures = new Map<string, Execution>();

  constructor(given: Release) {
    this.#given = given;
  }

  /** Throws if a migration fails, or an invariant does not hold. */
  executed(execution: Execution): void {
    const objects = objectsIn(execution.machine)!;
    const command = execution.machine.proposed!(execution.payload) as LogCommand | null;
    if (command === null) return;
    const operation = operationIn(command);
    if (operation.kind === "alarm" && execution.thrown !== undefined)
      this.#failures.set(operation.due.id, execution);
    const { invariant } = objects.catalog.generation > 1 ? this.#given.upgrade! : this.#given;
    const check = (id: string, when: () => string) =>
      judge(invariant?.[typeIn(id)] ?? (() => true), copyOf(stateOf(objects, id)), when);
    const after = (): string => `after ${commandOf(execution)}`;
    if (operation.kind === "call") check(operation.call.id, after);
    if (operation.kind === "alarm") check(operation.due.id, after);
    // Also those that no later command uses.
    if (operation.kind === "define")
      for (const id of allIds(objects)) check(id, () => `for ${describeId(id)} after the upgrade`);
  }

  /** Runs the alarms of a settled cluster. Fails it if one keeps throwing. */
  async runAlarms(cluster: Cluster): Promise<void> {
    const objects = cluster.objects[0]!;
    const alarms = () =>
      allIds(objects, objects.catalog.entries.keys()).flatMap((id) =>
        objects.store.get(id)!.alarms.map(({ at, failures }) => ({ id, at, failures })),
      );
    for (let jumps = 0; jumps < LAST_JUMPS && alarms().length > 0; jumps += 1) {
      const ms = alarms().reduce((most, { at }) => Math.max(most, at - cluster.now), DAY_MS);
      cluster.jump(Math.min(ms, LONGEST_JUMP_MS));
      await cluster.settle();
    }
    const stuck = alarms().find(({ id, failures }) => failures >= ATTEMPTS && this.#failures.has(id));
    if (stuck === undefined) return;
    const last = this.#failures.get(stuck.id)!;
    const { cause } = last.thrown as Error;
    cluster.fail(
      new Error(`${commandOf(last)} threw every time (${stuck.failures} times). The last error: ${cause}`, {
        cause,
      }),
    );
    cluster.check();
  }
}
