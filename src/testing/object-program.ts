// A program with objects, as the simulated cluster runs it: each replica is a node.
import { AsyncLocalStorage } from "node:async_hooks";
import { clearTimeout, setTimeout } from "node:timers";
import { describeId } from "../objects/machine/ids.js";
import type { ObjectTypes } from "../objects/machine/json-object.js";
import {
  type LogCommand,
  type ObjectMachine,
  type ObjectOptions,
  objectMachine,
} from "../objects/machine/object-machine.js";
import type { Types } from "../objects/machine/object-type.js";
import { type AtTime, Objects } from "../objects/machine/objects.js";
import type { Alarm } from "../objects/store/store.js";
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

/** A command of the log in the program's terms. Only before it is executed does the state show an alarm's name. */
export function describeCommand(objects: Objects, command: LogCommand): string {
  const call = (id: string, name: string, argument: unknown) =>
    `${literalOf(argument === undefined ? name : { [name]: argument })} of ${describeId(id)}`;
  if ("call" in command) return call(command.call[0], command.call[1], command.call[3]);
  if ("routed" in command) return describeCommand(objects, { call: command.routed[1] });
  if ("batch" in command)
    return command.batch.map((routed) => describeCommand(objects, { routed })).join(", ");
  if ("alarm" in command) {
    const [id] = command.alarm;
    const alarm = dueAlarm(objects, command.alarm);
    return alarm === null ? `an alarm of ${describeId(id)}` : `${call(id, alarm[0], alarm[3])} (an alarm)`;
  }
  if ("migrate" in command) return `the migration of ${describeId(command.migrate[0])}`;
  if ("postpone" in command) return `postponing an alarm of ${describeId(command.postpone[0])}`;
  if ("define" in command || "adopt" in command) return "putting the program in force";
  return "effectDone" in command ? "an effect has run" : "an effect has failed";
}

function dueAlarm({ openStore }: Objects, [id, time]: AtTime): Alarm | null {
  const alarm = openStore?.get(id)?.alarms[0];
  return alarm !== undefined && alarm[1] <= time ? alarm : null;
}
