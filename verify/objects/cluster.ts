// The machines of one run. Each command's result and digest are compared between them, and the model follows the first.
import { type LogCommand, operationIn } from "../../src/objects/machine/log-format.js";
import type { ObjectMachine } from "../../src/objects/machine/object-machine.js";
import type { Operation, RoutedCall } from "../../src/objects/machine/operations.js";
import { Executions } from "../../src/testing/executions.js";
import { PassingTime } from "../../src/testing/passing-time.js";
import { demand } from "../server/checks/answers.js";
import { Dice } from "../server/world/dice.js";
import { RunLog } from "../server/world/run-log.js";
import { drawSettings, nameOf, type Settings } from "../server/world/settings.js";
import { Site } from "../server/world/site.js";
import { Model } from "./model.js";
import { NodeMachine, type Running, type Surroundings } from "./node-machine.js";
import type { Invocation } from "./program.js";

const LOOK_MS = 50;
/** A node that goes by the others' clocks reads them only every ten seconds, and its own drifts in between. */
const ESTIMATE_MS = 500;
/** Long enough for the backoff of an alarm that has failed during all faults. */
const PATIENCE_MS = 120_000;

export class Cluster implements Surroundings {
  readonly time = new PassingTime();
  readonly model = new Model();
  readonly site: Site;
  /** Whether a call may be served by another node, with another release. */
  readonly isRouted: boolean = false;
  readonly #executions: Executions[] = [];
  inEffect: Surroundings["inEffect"] = null;
  hasCatalog = false;
  /** A disk has been full, so a call may be refused with `NoSpace`. */
  mayLackSpace = false;
  /** With those that have been removed. */
  readonly #all: NodeMachine[] = [];
  /** Those of the command that is being executed. */
  readonly #invocations: Invocation[] = [];
  readonly onCommand = (invocation: Invocation): void => void this.#invocations.push(invocation);

  constructor(seed: number, trace?: (line: string) => void, drawOwn?: (dice: Dice) => Partial<Settings>) {
    const dice = new Dice(seed);
    const log = new RunLog(trace, this.time.queue);
    const settings = { ...drawSettings(dice), replaceAfterMs: undefined, ...drawOwn?.(dice) };
    const noStore = (): never => {
      throw new Error("a node has no key-value store");
    };
    this.site = new Site(log, dice, settings, { follow: noStore, backupDirectory: noStore });
  }

  executionsOf(shard: number): Executions {
    const { log } = this.site;
    const tickets = new Set<string>();
    let executed: Invocation[] = [];
    this.#executions[shard] ??= new Executions({
      onOutcome: () => {
        executed = this.#invocations.splice(0);
      },
      onExecuted: ({ slot, outcome, machine, payload }) => {
        const command = machine.proposed!(payload) as LogCommand | null;
        const calls = command === null ? [] : routedCallsIn(operationIn(command));
        for (const { ticket } of calls) {
          const name = `${ticket.node} ${ticket.incarnation} ${ticket.number}`;
          if (tickets.has(name)) this.model.reached.add("a routed call arrives twice");
          tickets.add(name);
        }
        if (executed.length > 0 && executed.length < calls.length)
          this.model.reached.add("only some calls of a batch run");
        this.hasCatalog ||= (machine as ObjectMachine).objects.catalog.generation > 0;
        for (const one of executed) {
          log.tell(
            `shard ${shard} slot ${slot}`,
            `${one.type} ${one.key} ${one.command} ${JSON.stringify(one.action)}: ${outcome}`,
          );
          this.model.execute(one, this.#latestTime);
        }
      },
      onDifference: ({ name, message }) =>
        log.violate(name === "InvariantBroken" ? message : `sameResults: ${message}`),
    });
    return this.#executions[shard];
  }

  get #latestTime(): number {
    const shown = Math.max(...this.#all.map((machine) => machine.readClock()));
    return this.#all.some(({ wasFarOff }) => wasFarOff) ? shown + ESTIMATE_MS : shown;
  }

  protected newMachine(name: string, release: number): NodeMachine {
    return new NodeMachine(this, name, release);
  }

  add(release: number): NodeMachine {
    this.#all.push(this.site.connect(this.newMachine(nameOf(this.#all.length), release)));
    return this.#all.at(-1)!;
  }

  get machines(): NodeMachine[] {
    return this.#all.filter((machine) => !machine.isGone && this.site.machines.includes(machine));
  }

  get withState(): NodeMachine[] {
    return this.machines.filter(({ name }) => name !== this.site.settings.witness);
  }

  /** The nodes that a client can call now. */
  get serving(): Running[] {
    return this.withState.flatMap(({ running }) => (running?.process.life.isPaused === false ? running : []));
  }

  /** Whether all machines run, and know each other as the only voters. */
  get isWhole(): boolean {
    const ids = this.machines.map(({ process }) => process?.identity?.replica);
    return this.machines.every(({ running }) => {
      if (running === null || running.process.isStopping || running.node.status().leader === 0) return false;
      const members = running.node.members();
      return members.length === ids.length && members.every(({ id, isVoter }) => isVoter && ids.includes(id));
    });
  }

  /** Starts the machines that are down, for ever. */
  async supervise(): Promise<void> {
    for (const { log } = this.site; ; await log.sleep(LOOK_MS))
      for (const machine of this.machines)
        if (machine.running === null && machine.downUntil <= log.now) machine.start();
  }

  async until(isSo: () => boolean | Promise<boolean>, violation: () => string): Promise<void> {
    const { log } = this.site;
    for (const end = log.now + PATIENCE_MS; !(await isSo()); await log.sleep(LOOK_MS))
      demand(log.now < end, violation);
  }

  whole(): Promise<void> {
    return this.until(
      () => this.isWhole,
      () => "progress: the cluster is not whole",
    );
  }
}

function routedCallsIn(operation: Operation): readonly RoutedCall[] {
  if (operation.kind === "batch") return operation.calls;
  return operation.kind === "routed" ? [operation.routed] : [];
}
