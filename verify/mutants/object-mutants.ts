// Bugs in `synod/objects`: in the cache, alarms, `once`, effects, watches and migrations.
import type { Mutant } from "./mutant.js";

const STORE = "src/objects/store/store.ts";
const OBJECTS = "src/objects/machine/objects.ts";

const BUGS: readonly Mutant[] = [
  {
    name: "objects cache removed",
    what: "a removed object stays in the cache",
    file: STORE,
    find: "        this.#cached(id, null);",
    replace: "",
  },
  {
    name: "objects cache refused",
    what: "the cache keeps a state that was refused as too large",
    file: OBJECTS,
    find: "store.reload(id);",
    replace: "",
  },
  {
    name: "objects alarm kept",
    what: "an alarm is not deleted when it runs",
    file: OBJECTS,
    find: "{ id, object, alarms, command, argument: copyOf",
    replace: "{ id, object, alarms: object.alarms, command, argument: copyOf",
  },
  {
    name: "objects alarm early",
    what: "the proposal of an alarm that is gone runs the next one, due or not",
    file: OBJECTS,
    find: "if (alarm === undefined || alarm.at > time)",
    replace: "if (alarm === undefined)",
  },
  {
    name: "objects alarm migrated",
    what: "a migration loses the alarms of its object",
    file: OBJECTS,
    find: "{ shape, alarms: object.alarms,",
    replace: "{ shape, alarms: [],",
  },
  {
    name: "objects once refusal",
    what: "a call that was refused runs again",
    file: OBJECTS,
    find: "resultId !== null && !isFatal(error)",
    replace: "false",
  },
  {
    name: "objects once command",
    what: "two commands of an object share their idempotency keys",
    file: OBJECTS,
    find: "resultIdOf(id, command, once)",
    replace: 'resultIdOf(id, "", once)',
  },
  {
    name: "objects once expired",
    what: "an expired result counts until a commit deletes it",
    file: STORE,
    find: "(row.due ?? NEVER) > now",
    replace: "true",
  },
  {
    name: "objects effect failed",
    what: "an effect that has failed counts as done",
    file: "src/objects/node/alarms-and-effects.ts",
    find: "hasFailed = true;",
    replace: "",
  },
  {
    name: "objects watch first",
    what: "the first answer of a watch comes from a node that is behind",
    file: "src/objects/node/watches.ts",
    find: "await this.#catchUp(options.signal);",
    replace: "",
  },
  {
    name: "objects watch catalog",
    what: "a new initial state or version wakes no watch",
    file: OBJECTS,
    find: "this.onChange(null);",
    replace: "",
  },
  {
    name: "objects migration late",
    what: "a second node's migration of an object undoes the commands since the first",
    file: OBJECTS,
    find: "object?.shape !== from",
    replace: "object === null",
  },
];

export const OBJECT_MUTANTS: readonly Mutant[] = BUGS.map((bug) => ({
  ...bug,
  program: "verify/objects/main.ts --seeds 1-300",
  needsSqlite: true,
}));
