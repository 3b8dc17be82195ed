// A program with objects, as the simulated cluster runs it: each replica is a node.
import { AsyncLocalStorage } from "node:async_hooks";
import type { Elsewhere } from "../library/machine/another-time.js";
import type { EffectContext, ObjectTypes } from "../objects/machine/json-object.js";
import type { Types } from "../objects/machine/object-type.js";
import { Objects } from "../objects/machine/objects.js";
import { type ObjectMachine, type ObjectOptions, objectMachine } from "../objects/object-machine.js";
import { clearTimeout, setTimeout } from "../runtime/timers.js";
import type { PassingTime } from "./passing-time.js";
import type { MakeMachine, SomeMachine } from "./some-machine.js";

const CACHE_SIZES = [undefined, 0, 1];
/** For how much real time the virtual time waits for an effect, which may in turn wait for the test. */
const EFFECT_MS = 2000;

/** What a program gets from the simulated node that it runs on. */
export interface Surroundings {
  readonly time: PassingTime;
  /** Gives a function the node's time of day, and random numbers that follow from the seed. */
  readonly onNode: Elsewhere;
  /** Returns the same part of the node, but virtual time passes while a call of it is awaited. */
  handleOf<Part extends object>(part: Part): Part;
}

export interface ObjectProgram {
  readonly types: Types;
  /** `turn` chooses the size of the cache. A machine without `surroundings` is only good for decoding commands. */
  make(turn: number, surroundings?: Surroundings): ObjectMachine;
}

type AnyFunction = (...given: never[]) => unknown;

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
    make(turn, surroundings) {
      const machine = objectMachine({
        objects: surroundings ? mapValues(objects, (type) => simulated(type, caller, surroundings)) : objects,
        driver,
        cacheSize: CACHE_SIZES[turn % CACHE_SIZES.length],
      });
      // No virtual time passes in a command, however slow the computer is.
      machine.objects.stopwatch = (_ms, work) => {
        work();
        return true;
      };
      return machine;
    },
  };
}

/** The functions are wrapped, and not the places that call them, because every node may call some. */
function simulated(
  type: ObjectTypes[string] &
    Partial<Record<"effects" | "migrations", Readonly<Record<string, AnyFunction>>>>,
  caller: "testCluster" | "simulate",
  { time, onNode, handleOf }: Surroundings,
): ObjectTypes[string] {
  // A proxy keeps the function's `length`, which says whether a command takes an argument.
  const onThisNode = (method: AnyFunction): AnyFunction =>
    new Proxy(method, { apply: (_, self, given) => onNode(() => Reflect.apply(method, self, given)) });
  const real =
    (effect: AnyFunction): AnyFunction =>
    (argument: never, context: EffectContext) =>
      inRealTime(time, async () =>
        effect(argument, { ...context, objects: handleOf(context.objects) } as never),
      );
  const { commands, queries, migrations, effects = {} } = type;
  const wrapped = {
    commands: mapValues(commands, onThisNode),
    queries: mapValues(queries, onThisNode),
    migrations: migrations && mapValues(migrations, onThisNode),
    effects: mapValues(effects, caller === "testCluster" ? real : () => () => {}),
  };
  return { ...type, ...wrapped };
}

function mapValues<From, To>(
  record: Readonly<Record<string, From>>,
  change: (value: From) => To,
): Record<string, To> {
  return Object.fromEntries(Object.entries(record).map(([name, value]) => [name, change(value)]));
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
