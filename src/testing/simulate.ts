// `simulate`: random commands and faults for a cluster of somebody's state machines, until two replicas differ or an
// invariant is broken.
import { checkKnown } from "../base/known-options.js";
import { Random } from "../base/random.js";
import {
  Closed,
  CommandRefused,
  OutcomeUnknown,
  Overloaded,
  Unavailable,
} from "../library/replica/calls/errors.js";
import type { ObjectTypes } from "../objects/machine/json-object.js";
import type { ObjectOptions } from "../objects/object-machine.js";
import { checkCount, checkMake, checkReplicas, checkSeed } from "./check-options.js";
import { Cluster } from "./cluster.js";
import { commandOf } from "./executions.js";
import { FieldChanges } from "./field-changes.js";
import { checkInvariant } from "./invariant.js";
import { literalOf } from "./literal.js";
import { withMachine } from "./machine-folder.js";
import { ObjectChecks } from "./object-checks.js";
import { type ObjectProgram, objectProgram, objectsIn, type Program } from "./object-program.js";
import { Recorder } from "./recorder.js";
import { Refusals } from "./refusals.js";
import { saveRun } from "./save-run.js";
import { shrinkSteps } from "./shrink-steps.js";
import { checkInitials, type ObjectCommand, type SimulatedObjects } from "./simulated-objects.js";
import type { CommandOf, MakeMachine, QueryOf, SomeMachine, StateOf } from "./some-machine.js";
import {
  type AnyStep,
  areUpgraded,
  commandIn,
  drawSteps,
  type Jump,
  perform,
  type Step,
  withJumps,
  withSlowDeploy,
} from "./steps.js";

export interface SimulateOptions<
  Machine extends SomeMachine,
  Command extends CommandOf<Machine> = CommandOf<Machine>,
  Next extends SomeMachine = SomeMachine,
  Query extends QueryOf<Machine> = QueryOf<Machine>,
  NextQuery extends QueryOf<Next> = QueryOf<Next>,
> {
  /** Makes a new state machine. It is called whenever a replica starts. */
  readonly machine: MakeMachine<Machine>;
  /** Returns a random command. `random` returns numbers from 0 to 1, like `Math.random`, but the same for each seed. */
  readonly commands?: ((random: () => number) => Command) | undefined;
  /**
   * Whether a state is valid: called after every command, with a copy of the state of a `jsonMachine`, or with the
   * answer of another machine to `query`.
   */
  readonly invariant?: ((state: StateOf<Machine, Query>) => boolean) | undefined;
  readonly query?: Query | undefined;
  /**
   * The next release of the program. In each run, the replicas are upgraded to its `machine` one by one, during the
   * commands and faults. Its `commands`, `invariant` and `query` are used once its version is in force.
   */
  readonly upgrade?:
    | Pick<
        SimulateOptions<Next, CommandOf<Next>, SomeMachine, NextQuery>,
        "machine" | "commands" | "invariant" | "query"
      >
    | undefined;
  /** How many runs to make, each with another seed. Default: 100. */
  readonly seeds?: number | undefined;
  /** The seed of the first run. Default: 1. */
  readonly seed?: number | undefined;
  /** How many commands a run has. Default: 100. */
  readonly commandsPerSeed?: number | undefined;
  /** How many replicas there are. Default: 3. */
  readonly replicas?: number | undefined;
  /** Repeats a run that has failed: its error shows this list. */
  readonly steps?: readonly Step<CommandOf<Machine>>[] | undefined;
}

export interface SimulateObjectsOptions<Types extends ObjectTypes, Next extends ObjectTypes = ObjectTypes>
  extends SimulatedObjects<Types>,
    Pick<ObjectOptions<Types>, "driver">,
    Pick<SimulateOptions<SomeMachine>, "seeds" | "seed" | "commandsPerSeed" | "replicas"> {
  /** The next release, to which the nodes are upgraded one by one. Its functions are used once it is in force. */
  readonly upgrade?: SimulatedObjects<Next> | undefined;
  /** Repeats a run that has failed: its error shows this list. */
  readonly steps?: readonly (Step<ObjectCommand<Types>> | Jump)[] | undefined;
}

/**
 * Runs the state machine on simulated replicas, with random commands, a crash, a restart and a cut for each seed.
 * Rejects if two replicas differ or the invariant does not hold. The error shows the shortest run that fails, as a call
 * to paste into a test. Also rejects if a command was refused every time, because then it was not tested.
 *
 * With `objects`, messages are delivered, the time of day jumps so that alarms fire, and the caches have different
 * sizes. `effects` are never called. Commands need not be deterministic: `Date`, `Math.random` and the global
 * `crypto.randomUUID` follow from the seed. It also rejects if `overall` does not hold, if a migration fails or is
 * missing, if a command goes on after it has returned, or if an alarm or a message keeps failing at the end of a run.
 *
 * @example
 * ```ts
 * import { jsonMachine } from "synod";
 * import { simulate } from "synod/testing";
 *
 * const machine = () => jsonMachine({
 *   initial: { total: 0 },
 *   commands: { add: (state, amount: number) => (state.total += amount) },
 *   queries: { total: (state) => state.total },
 * });
 * await simulate({
 *   machine,
 *   commands: (random) => ({ add: Math.floor(random() * 10) }),
 *   invariant: (state) => state.total >= 0,
 * });
 * ```
 */
export async function simulate<
  Machine extends SomeMachine,
  // `const`, so that a function that returns a text returns the name of a command.
  const Command extends CommandOf<Machine> = CommandOf<Machine>,
  Next extends SomeMachine = SomeMachine,
  Query extends QueryOf<Machine> = QueryOf<Machine>,
  NextQuery extends QueryOf<Next> = QueryOf<Next>,
  Types extends ObjectTypes = never,
  NextTypes extends ObjectTypes = never,
>(
  // Overloads would lose the names of commands. The condition keeps objects out of the type errors of a machine.
  options:
    | (SimulateOptions<Machine, Command, Next, Query, NextQuery> & { readonly objects?: undefined })
    | (SimulateObjectsOptions<Types, NextTypes> & {
        readonly machine?: undefined;
      } & (SomeMachine extends Machine ? unknown : never)),
): Promise<void> {
  const plan = checked(options as unknown as Given);
  const { given, seeds, seed: first, steps } = plan;
  const simulation = hasObjects(given)
    ? plan
    : await withMachine(given.machine, async (machine) => {
        // A mistake in the options shows here, before anything is simulated.
        await checkInvariant(given, machine, () => "for the initial state");
        return { ...plan, oldVersion: given.upgrade && machine.control?.version };
      });
  const refusals = new Refusals(hasObjects(given));
  for (let seed = first; seed < first + seeds; seed += 1) {
    const drawn = steps ?? draw(simulation, seed);
    const failure = await run(simulation, seed, drawn, refusals);
    if (failure === null) continue;
    if (steps !== undefined) throw await withFilm(simulation, seed, steps, failure, failure.message);
    const shrunk = await shrinkSteps(drawn, failure, (fewer) => run(simulation, seed, fewer));
    const call = callOf(given, seed, shrunk.steps);
    const text = `${shrunk.failure.message}\n\nTo repeat this run, which seed ${seed} has found:\n\n${call}`;
    throw await withFilm(simulation, seed, shrunk.steps, shrunk.failure, text);
  }
  if (steps === undefined) refusals.check();
}

type WithMachine = SimulateOptions<SomeMachine>;
type WithObjects = SimulateObjectsOptions<ObjectTypes>;
type Given = WithMachine | WithObjects;

function hasObjects(given: Given): given is WithObjects {
  return (given as WithObjects | undefined)?.objects !== undefined;
}

interface Simulation {
  readonly given: Given;
  readonly program: Program;
  readonly next: Program | undefined;
  readonly replicas: number;
  readonly seed: number;
  readonly seeds: number;
  readonly commandsPerSeed: number;
  readonly steps: readonly AnyStep[] | undefined;
  /** Of the machine before an upgrade. */
  readonly oldVersion?: number | undefined;
}

const OPTIONS = ["upgrade", "seeds", "seed", "commandsPerSeed", "replicas", "steps"];

/** `release` is the options themselves, or their `upgrade`. */
function checkedProgram(options: Given, release: Given): Program {
  if (hasObjects(options)) {
    const program = objectProgram("simulate", {
      objects: (release as WithObjects).objects,
      driver: options.driver,
    });
    checkInitials(release as WithObjects, program);
    return program;
  }
  const { machine, invariant } = release as WithMachine;
  checkMake(machine);
  if (invariant !== undefined && typeof invariant !== "function") {
    throw new TypeError("invariant must be a function that returns whether a state is valid");
  }
  return machine;
}

function checked(options: Given): Simulation {
  const isObjects = hasObjects(options);
  const ofRelease = isObjects
    ? ["objects", "commands", "invariant", "overall"]
    : ["machine", "commands", "invariant", "query"];
  checkKnown("simulate", options, [...ofRelease, ...OPTIONS, ...(isObjects ? ["driver"] : ["objects"])]);
  const { commands, upgrade, steps, seeds = 100, commandsPerSeed = 100 } = options;
  const program = checkedProgram(options, options);
  if (upgrade !== undefined) {
    if (typeof upgrade !== "object")
      throw new TypeError(`upgrade must be an object, such as { ${ofRelease[0]}: nextVersion }`);
    checkKnown("upgrade", upgrade, ofRelease);
  }
  const next = upgrade && checkedProgram(options, upgrade);
  if (steps === undefined && typeof commands !== "function") {
    const call = "{ add: Math.floor(random() * 10) }";
    const example = isObjects ? `{ type: "cart", key: "ada", call: ${call} }` : call;
    throw new TypeError(
      `simulate needs the option commands, a function that returns a random command, such as (random) => (${example})`,
    );
  }
  return {
    given: options,
    program,
    next,
    replicas: checkReplicas(options.replicas),
    seed: checkSeed(options.seed),
    seeds: steps === undefined ? checkCount("seeds", seeds, 1, 2 ** 32) : 1,
    commandsPerSeed: checkCount("commandsPerSeed", commandsPerSeed, 1, 100_000),
    steps,
  };
}

function draw({ given, replicas, commandsPerSeed }: Simulation, seed: number): AnyStep[] {
  const random = new Random(seed + 2 ** 40);
  const next = () => random.next();
  const drawn = (make: Given["commands"]) => Array.from({ length: commandsPerSeed }, () => make!(next));
  const { commands, upgrade } = given;
  const ids = Array.from({ length: replicas }, (_, i) => i + 1);
  const steps = drawSteps(
    random,
    ids,
    drawn(commands),
    upgrade === undefined ? null : drawn(upgrade.commands ?? commands),
  );
  return hasObjects(given) ? withJumps(random, withSlowDeploy(random, steps)) : steps;
}

/** What may happen to a call in a faulty cluster. */
const EXPECTED = [Closed, CommandRefused, OutcomeUnknown, Overloaded, Unavailable];

/** Returns what went wrong, or null. */
async function run(
  { given, program, next, replicas, oldVersion }: Simulation,
  seed: number,
  steps: readonly AnyStep[],
  refusals?: Refusals,
  recorder?: Recorder,
): Promise<Error | null> {
  const fail = (error: Error) => cluster.fail(error);
  const checks = hasObjects(given)
    ? new ObjectChecks(
        given,
        // A leader may put the new shapes in force before all nodes have them.
        (objects) => objects.catalogRevision > 1 || areUpgraded(cluster, objects, next),
        new FieldChanges((program as ObjectProgram).types, ((next ?? program) as ObjectProgram).types),
      )
    : null;
  const isNew = ({ control }: SomeMachine) =>
    (control?.inForce() ?? 0) > (oldVersion ?? Number.POSITIVE_INFINITY);
  const cluster: Cluster = new Cluster({
    machine: program,
    replicas,
    seed,
    recorder,
    failsOnComplaints: true,
    onExecuted: (execution, runs) => {
      refusals?.delivered(runs);
      const objects = objectsIn(execution.machine);
      if (objects !== null) checks?.executed(objects, runs);
      if (hasObjects(given)) return;
      const rules = isNew(execution.machine) ? given.upgrade! : given;
      checkInvariant(rules, execution.machine, () => `after ${commandOf(execution)}`).catch(fail);
    },
  });
  await cluster.form();
  const answers: Promise<void>[] = [];
  const begin = (step: AnyStep) => {
    const answer = perform(cluster, step, program, next).then(
      (isExecuted) => {
        if (isExecuted) refusals?.executed(commandIn(step));
      },
      (error: Error) => {
        if (!EXPECTED.some((kind) => error instanceof kind)) fail(error);
        if (error instanceof CommandRefused) refusals?.refused(commandIn(step), error.cause ?? error);
      },
    );
    answers.push(answer);
  };
  try {
    let ms = 0;
    for (const step of steps) {
      ms += step.after ?? 0;
      cluster.time.queue.after(ms, () => begin(step));
    }
    await cluster.time.pass(ms);
    begin({ heal: true });
    for (const id of cluster.ids) begin({ restart: id });
    await Promise.all(answers);
    await cluster.settle();
    await checks?.finish(cluster);
    return null;
  } catch (error) {
    // The cluster adds its history to what went wrong, but here the steps say it shorter.
    const { cause } = error as Error;
    if (cause instanceof Error) return cause;
    throw error;
  } finally {
    await cluster.halt();
  }
}

/** A longer run takes too much memory to be recorded, and nobody would watch it. */
const MOST_RECORDED_STEPS = 2000;

/** Repeats a run that has failed, and records it. The error that is returned also says how to watch it. */
async function withFilm(
  simulation: Simulation,
  seed: number,
  steps: readonly AnyStep[],
  cause: Error,
  text: string,
): Promise<Error> {
  if (steps.length > MOST_RECORDED_STEPS) return new Error(text, { cause });
  const { given, program } = simulation;
  const hint = await withMachine("make" in program ? () => program.make(0) : program, async (machine) => {
    const recorder = new Recorder(machine, hasObjects(given) ? undefined : given.query);
    const failure = await run(simulation, seed, steps, undefined, recorder);
    // A machine that depends on variables of its program can do better the next time. Then there is nothing to watch.
    return failure === null ? "" : `\n\n${saveRun(recorder.finish(failure))}`;
  });
  return new Error(`${text}${hint}`, { cause });
}

/** The call that repeats a run. */
function callOf(given: Given, seed: number, steps: readonly AnyStep[]): string {
  const { upgrade, replicas } = given;
  const next = upgrade === undefined ? [] : programOf(upgrade);
  // Both releases may give their function the same name, and the call would then upgrade the first to itself.
  if (hasObjects(given)) next[0] = "objects: theNextRelease";
  else if (next[0] === programOf(given)[0]) next[0] = "machine: theNextRelease";
  const options = [
    ...programOf(given),
    ...(upgrade === undefined ? [] : [`upgrade: { ${next.join(", ")} }`]),
    ...(hasObjects(given) && given.driver !== undefined ? ["driver"] : []),
    ...(replicas === undefined ? [] : [`replicas: ${replicas}`]),
    `seed: ${seed}`,
    `steps: [${steps.map((step) => `\n    ${literalOf(step)},`).join("")}\n  ]`,
  ];
  return `await simulate({\n${options.map((option) => `  ${option},\n`).join("")}});`;
}

function objectsOf({ objects, invariant = {}, overall }: WithObjects): string[] {
  const keyOf = (name: string) => (name.includes("-") ? `"${name}"` : name);
  const names = Object.keys(objects).join(", ");
  const sources = Object.entries(invariant).map(
    ([name, holds]) => keyOf(name) + (sourceOf(name, holds!) || `: invariant["${name}"]`),
  );
  return [
    names.includes("-") ? "objects" : `objects: { ${names} }`,
    ...(sources.length === 0 ? [] : [`invariant: { ${sources.join(", ")} }`]),
    ...(overall === undefined ? [] : [`overall${sourceOf("overall", overall)}`]),
  ];
}

function programOf(release: Given): string[] {
  if (hasObjects(release)) return objectsOf(release);
  const { machine, invariant, query } = release;
  return [
    `machine${sourceOf("machine", machine)}`,
    ...(invariant === undefined ? [] : [`invariant${sourceOf("invariant", invariant)}`]),
    ...(query === undefined ? [] : [`query: ${literalOf(query)}`]),
  ];
}

/** A longer function is not repeated. */
const MOST_SOURCE = 300;

/** The name of a function, or its source; nothing if a variable probably has the name of the option. */
function sourceOf(option: string, given: (...args: never[]) => unknown): string {
  const { name } = given;
  if (name !== "" && name !== option) return `: ${name}`;
  // Node.js replaces the types of parameters by spaces.
  const source = String(given).replace(/^[^"'`]*?=>/, (head) => head.replace(/ {2,}(?=[,)])/g, ""));
  return source.length > MOST_SOURCE ? "" : `: ${source}`;
}
