// What happens in a run of `simulate`, as plain data: commands, crashes, restarts and cuts. It is drawn at random, or
// pasted into a test to repeat a run.
import type { Random } from "../base/random.js";
import type { ObjectTypes } from "../objects/machine/json-object.js";
import type { Objects } from "../objects/machine/objects.js";
import type { ObjectNode } from "../objects/node/object-node.js";
import { checkJump } from "./check-options.js";
import type { Cluster } from "./cluster.js";
import { type ObjectProgram, objectsIn, type Program } from "./object-program.js";
import { parseCommand } from "./simulated-objects.js";
import type { SomeMachine } from "./some-machine.js";

/** Something that happens `after` so many milliseconds of virtual time since the step before. */
export type Step<Command> = { readonly after?: number | undefined } & (
  | { readonly propose: Command; readonly on: number }
  | { readonly cut: readonly (readonly number[])[] }
  | { readonly heal: true }
  | { readonly crash: number }
  | { readonly restart: number }
  /** The replica is killed, and starts with the machine of `upgrade`. */
  | { readonly upgrade: number }
  /** Left out if the new version is not in force yet. */
  | { readonly proposeNew: unknown; readonly on: number }
);

/** A step that sets the time of day so many milliseconds ahead, for the alarms of objects. */
export interface Jump {
  readonly after?: number | undefined;
  readonly jump: number;
}

export type AnyStep = Step<unknown> | Jump;

interface Timed<Command> {
  readonly at: number;
  readonly step: Step<Command>;
}

/** Half of the commands come at the same time as the one before, and one in eight after a pause. */
const TOGETHER = 0.5;
const PAUSES = 0.125;
const PAUSE_MS = 60;
/** The longest crash or cut: long enough for an election. */
const FAULT_MS = 1500;
/** From the last upgrade until the new version is usually in force. */
const RAISING_MS = 3000;
/** The chance of a slow deploy of objects, and how many commands it adds. */
const SLOW_DEPLOYS = 0.5;
const SLOW_DEPLOY_COMMANDS = 20;
/** The chance of a jump after a step. Its length is from a second to about a year, in any order of magnitude. */
const JUMPS = 0.05;
const LONGEST_JUMP_SECONDS = 2 ** 25;
/** A command usually overtakes the alarms that a jump makes due, so most jumps have a pause before and after them. */
const QUIET_JUMPS = 0.7;
const QUIET_MS = 10;

/**
 * Commands at random times, and during them one crash with its restart, and one cut that heals. With `newCommands`, all
 * replicas are upgraded meanwhile, and those follow with faults of their own.
 */
export function drawSteps<Command>(
  random: Random,
  ids: readonly number[],
  commands: readonly Command[],
  newCommands: readonly Command[] | null = null,
): Step<Command>[] {
  const all = drawTimed(random, ids, commands);
  if (newCommands === null) return inOrder(all);
  const end = all.reduce((latest, { at }) => Math.max(latest, at), 0);
  for (const upgrade of ids) all.push({ at: random.next() * end, step: { upgrade } });
  const begin = end + random.next() * RAISING_MS;
  for (const { at, step } of drawTimed(random, ids, newCommands))
    all.push({ at: begin + at, step: "propose" in step ? { proposeNew: step.propose, on: step.on } : step });
  return inOrder(all);
}

/**
 * In some runs, the last node to be upgraded is first down for so long that the others migrate without it. It then
 * comes back with the old release, and gets the latest commands once more.
 */
export function withSlowDeploy(random: Random, steps: readonly AnyStep[]): readonly AnyStep[] {
  const at = steps.findLastIndex((step) => "upgrade" in step);
  const last = steps[at];
  if (last === undefined || !("upgrade" in last) || random.next() >= SLOW_DEPLOYS) return steps;
  const commands = steps
    .slice(0, at)
    .filter((step) => "propose" in step)
    .slice(-SLOW_DEPLOY_COMMANDS);
  const absence = [{ crash: last.upgrade }, { after: RAISING_MS, restart: last.upgrade }];
  return steps.toSpliced(at, 1, ...absence, ...commands, { ...last, after: FAULT_MS });
}

export function withJumps(random: Random, steps: readonly AnyStep[]): AnyStep[] {
  let pause = 0;
  return steps.flatMap((drawn) => {
    const { after = 0, ...what } = drawn;
    const step = after >= pause ? drawn : { after: pause, ...what };
    pause = 0;
    if (random.next() >= JUMPS) return [step];
    const jump = 1000 * Math.round(LONGEST_JUMP_SECONDS ** random.next());
    if (random.next() >= QUIET_JUMPS) return [step, { jump }];
    pause = QUIET_MS;
    return [step, { after: pause, jump }];
  });
}

function drawTimed<Command>(
  random: Random,
  ids: readonly number[],
  commands: readonly Command[],
): Timed<Command>[] {
  const id = () => ids[random.below(ids.length)]!;
  const all: Timed<Command>[] = [];
  let end = 0;
  for (const propose of commands) {
    const chance = random.next();
    if (chance > TOGETHER) end += random.next() * (chance > 1 - PAUSES ? PAUSE_MS : 1);
    all.push({ at: end, step: { propose, on: id() } });
  }
  const fault = (begin: Step<Command>, over: Step<Command>) => {
    const at = random.next() * end;
    const ms = random.next() * random.next() * FAULT_MS;
    all.push({ at, step: begin }, { at: at + ms, step: over });
  };
  const crashed = id();
  fault({ crash: crashed }, { restart: crashed });
  const alone = id();
  const others = ids.filter((other) => other !== alone);
  if (others.length > 0) fault({ cut: [[alone], others] }, { heal: true });
  return all;
}

function inOrder<Command>(all: Timed<Command>[]): Step<Command>[] {
  let now = 0;
  return all
    .sort((a, b) => a.at - b.at)
    .map(({ at, step }) => {
      const after = Math.round((at - now) * 10) / 10;
      now += after;
      return after > 0 ? { after, ...step } : step;
    });
}

/**
 * Makes the step happen, and waits for the answer. Steps that no longer make sense, because others were left out, do
 * nothing. Returns whether a command was executed.
 */
export async function perform(
  cluster: Cluster,
  step: AnyStep,
  first: Program,
  next: Program | undefined,
): Promise<boolean> {
  if ("cut" in step) cluster.cut(step.cut);
  else if ("jump" in step) cluster.jump(checkJump(step.jump));
  else if ("heal" in step) cluster.heal();
  else if ("crash" in step) {
    if (cluster.host(step.crash).running !== null) cluster.crash(step.crash);
  } else if ("restart" in step) {
    if (cluster.host(step.restart).running === null) await cluster.start(step.restart);
  } else if ("upgrade" in step) {
    if (next === undefined)
      throw new TypeError("a step upgrades a replica, but simulate has no option upgrade");
    if (cluster.host(step.upgrade).running !== null) cluster.crash(step.upgrade);
    cluster.install(step.upgrade, next);
    await cluster.start(step.upgrade);
  } else {
    const host = cluster.running.find(({ id }) => id >= step.on) ?? cluster.running[0];
    if (host === undefined) return false;
    const running = host.running!;
    if ("proposeNew" in step && !isUpgraded(cluster, running.machine, next)) return false;
    const program = "propose" in step ? first : next!;
    const answer =
      "make" in program
        ? callObject(running.replica as never, program, commandIn(step))
        : running.replica.propose(commandIn(step));
    if (answer === undefined) return false;
    await cluster.until(running, answer, { replica: host.id, name: "propose" });
    return true;
  }
  return false;
}

/** Undefined if the node was upgraded to a program without this command. */
function callObject(
  node: ObjectNode<ObjectTypes>,
  program: ObjectProgram,
  command: unknown,
): Promise<unknown> | undefined {
  const { type, key, name, argument, once } = parseCommand(program, command);
  return node.objects[type]?.get(key).commands[name]?.(argument as never, { once });
}

/** Undefined if the step proposes none. */
export function commandIn(step: AnyStep): unknown {
  return "propose" in step ? step.propose : "proposeNew" in step ? step.proposeNew : undefined;
}

function allHave(cluster: Cluster, program: Program | undefined): boolean {
  return cluster.ids.every((id) => cluster.host(id).program === program);
}

/** Whether all nodes have the program `next`, and it is in force for these objects. */
export function areUpgraded(cluster: Cluster, objects: Objects, next: Program | undefined): boolean {
  return allHave(cluster, next) && objects.isOwnInForce;
}

/** Whether all replicas have the program `next`, and `machine` has its version in force. */
function isUpgraded(cluster: Cluster, machine: SomeMachine | null, next: Program | undefined): boolean {
  const objects = objectsIn(machine);
  if (objects !== null) return areUpgraded(cluster, objects, next);
  if (machine === null || !allHave(cluster, next)) return false;
  return machine.control === undefined || machine.control.inForce() === machine.control.version;
}
