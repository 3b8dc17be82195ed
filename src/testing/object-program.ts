// A program with objects, as the simulated cluster runs it: each replica is a node.
import { AsyncLocalStorage } from "node:async_hooks";
import { clearTimeout, setTimeout } from "node:timers";
import { unreachable } from "../base/assert.js";
import { describeId } from "../objects/machine/ids.js";
import type { ObjectTypes } from "../objects/machine/json-object.js";
import { type ObjectMachine, type ObjectOptions, objectMachine } from "../objects/machine/object-machine.js";
import type { Types } from "../objects/machine/object-type.js";
import { Objects } from "../objects/machine/objects.js";
import type { Call, DueAlarm, Operation } from "../objects/machine/operations.js";
import type { Alarm } from "../objects/store/records.js";
import { literalOf } from "./literal.js";
import type { PassingTime } from "./passing-time.js";
import type { MakeMachine, SomeMachine } from "./some-machine.js";

const CACHE_SIZES = [undefined, 0, 1];
/** For how much real time the virtual time waits for an effect, which may in turn wait for the test. */
const EFFECT_MS = 2000;

export interface ObjectProgram {
  readonly types: Types;
  /** `turn` chooses the size of the cache. */
  make(turn: number, time?: PassingTime): ObjectMachine;
}

export type Program = MakeMachine | ObjectProgram;

const runningEffect = new AsyncLocalStorage<() => void>();

/** Within an effect: lets virtual time pass again, which a call of a node needs. */
export function resumeTime(): void {
  runningEffect.getStore()?.();
}

/** Only `testCluster` calls the program's effects. Throws a `TypeError` if an option is invalid. */
export function objectProgram(
  caller: "testCluster" | "simulate",
  { objects, driver }: ObjectOptions<ObjectTypes>,
): ObjectProgram {
  return {
    types: objectMachine({ objects, driver }, caller).objects.types,
    make(turn, time) {
      const machine = objectMachine({ objects, driver, cacheSize: CACHE_SIZES[turn % CACHE_SIZES.length] });
      // Each machine has its own copy of these.
      for (const { effects } of machine.objects.types.values()) {
        for (const [name, effect] of Object.entries(effects)) {
          const real = (...given: unknown[]) => inRealTime(time!, async () => effect(...given));
          Object.assign(effects, { [name]: caller === "testCluster" ? real : () => {} });
        }
      }
      return machine;
    },
  };
}

/** Otherwise an effect's minute could be over before its first packet has arrived. */
function inRealTime(time: PassingTime, effect: () => Promise<unknown>): Promise<unknown> {
  let resume = (): void => {};
  const resumed = new Promise<void>((resolve) => {
    resume = resolve;
  });
  const timer = setTimeout(resume, EFFECT_MS);
  time.standStill(resumed.then(() => clearTimeout(timer)));
  return runningEffect.run(resume, effect).finally(resume);
}

/** Null for any other machine. */
export function objectsIn(machine: SomeMachine | null): Objects | null {
  return machine !== null && "objects" in machine && machine.objects instanceof Objects
    ? machine.objects
    : null;
}

export function allIds({ types, store }: Objects, names: Iterable<string> = types.keys()): string[] {
  return [...names].flatMap((type) => store.database.objects.ids(`${type}/`, `${type}/`, 2 ** 30));
}

/** An operation in the program's terms. Only before it is executed does the state show an alarm's name. */
export function describeOperation(objects: Objects, operation: Operation): string {
  switch (operation.kind) {
    case "outcomes":
      return "a batch of outcomes";
    case "call":
      return describeCall(operation.call);
    case "routed":
      return describeCall(operation.routed.call);
    case "batch":
      return operation.calls.map(({ call }) => describeCall(call)).join(", ");
    case "alarm": {
      const { id } = operation.due;
      const alarm = dueAlarm(objects, operation.due);
      return alarm === null
        ? `an alarm of ${describeId(id)}`
        : `${describeCall({ ...alarm, id })} (an alarm)`;
    }
    case "migrate":
      return `the migration of ${describeId(operation.migrated.id)}`;
    case "postpone":
      return `postponing an alarm of ${describeId(operation.due.id)}`;
    case "define":
    case "adopt":
      return "putting the program in force";
    case "effectDone":
      return "an effect has run";
    case "effectFailed":
      return "an effect has failed";
    default:
      return unreachable(operation);
  }
}

function describeCall({ id, command, argument }: Omit<Call, "once">): string {
  return `${literalOf(argument === undefined ? command : { [command]: argument })} of ${describeId(id)}`;
}

function dueAlarm({ openStore }: Objects, { id, time }: DueAlarm): Alarm | null {
  const alarm = openStore?.get(id)?.alarms[0];
  return alarm !== undefined && alarm.at <= time ? alarm : null;
}
