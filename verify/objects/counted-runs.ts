// Tells the model which runs of commands count. A leader's run counts when its batch is first applied, and that of a
// logged call when it is first executed. Each command's result and digest are also compared between the copies.
import { Overloaded } from "../../src/library/replica/calls/errors.js";
import { ObjectFailed } from "../../src/objects/index.js";
import type { Batch } from "../../src/objects/machine/batch.js";
import type { Ticket } from "../../src/objects/machine/call-sessions.js";
import { decodeOperation } from "../../src/objects/machine/formats/log.js";
import { keyIn, typeIn } from "../../src/objects/machine/ids.js";
import type { Objects } from "../../src/objects/machine/objects.js";
import { perform, type TaskRun } from "../../src/objects/machine/run/tasks.js";
import type { Parcel, Task, WorkName } from "../../src/objects/machine/tasks.js";
import type { ObjectMachine } from "../../src/objects/object-machine.js";
import { type Execution, Executions } from "../../src/testing/executions.js";
import type { SomeMachine } from "../../src/testing/some-machine.js";
import { demand } from "../server/checks/answers.js";
import type { Site } from "../world/site.js";
import { LostReservations } from "./lost-reservations.js";
import type { Model } from "./model.js";
import { type Invocation, type TypeName, versionIn } from "./program.js";

interface Performed {
  readonly task: Task;
  readonly result: unknown;
  readonly invocations: readonly Invocation[];
}

/** What a leader has done for one batch. */
interface Made {
  readonly draft: object;
  readonly tasks: Performed[];
}

export class CountedRuns {
  /** Some shard has a program in force. */
  hasCatalog = false;
  readonly lostReservations: LostReservations;
  readonly #site: Site;
  readonly #model: Model;
  readonly #latestTime: () => number;
  /** By shard. */
  readonly #executions: Executions[] = [];
  /** The batches that are not applied, by shard and id. */
  readonly #made = new Map<string, Made>();
  readonly #tickets = new Set<string>();
  /** The number of the last message that has arrived, by channel. */
  readonly #arrived = new Map<string, number>();
  /** Those since the last task or command of the log began. Any other is the repetition by a caller's node. */
  #invocations: Invocation[] = [];

  /** `latestTime` is as in `Model.execute`. */
  constructor(site: Site, model: Model, latestTime: () => number) {
    this.#site = site;
    this.#model = model;
    this.#latestTime = latestTime;
    this.lostReservations = new LostReservations(model);
  }

  onCommand(invocation: Invocation): void {
    this.#invocations.push(invocation);
  }

  /** The runs of leaders that have not counted, so far. */
  get uncounted(): Invocation[] {
    return [...this.#made.values()].flatMap(({ tasks }) => tasks.flatMap(({ invocations }) => invocations));
  }

  /** Call this whenever a copy has opened its machine. `hasCrashed` is about its process. */
  follow(machine: ObjectMachine, shard: number, replica: number, hasCrashed: () => boolean): void {
    const { log } = this.#site;
    machine.objects.perform = (run, task) => {
      this.lostReservations.onPerformed(shard, run.batch, hasCrashed);
      return this.#perform(shard, run, task);
    };
    this.#executions[shard] ??= new Executions({
      onExecuted: (execution) => this.#onExecuted(shard, execution),
      onDifference: ({ name, message }) =>
        log.violate(name === "InvariantBroken" ? message : `sameResults: ${message}`),
    });
    this.#executions[shard].watch(
      machine as SomeMachine,
      replica,
      (apply) => this.#apply(apply),
      () => {},
    );
  }

  #apply<Result>(apply: () => Result): Result {
    this.#invocations = [];
    return apply();
  }

  /** A task that throws has had no effect. */
  #perform(shard: number, run: TaskRun, task: Task): unknown {
    this.#invocations = [];
    const result = perform(run, task);
    const name = `${shard} ${run.batch}`;
    const made = this.#made.get(name) ?? { draft: run.draft, tasks: [] };
    if (made.draft !== run.draft) this.#site.log.violate(`batchIds: two batches have the id ${run.batch}`);
    const invocations = this.#invocations.splice(0);
    const isStopped = invocations.some((invocation) => invocation.isStopped);
    const isPutOff =
      result instanceof ObjectFailed &&
      (result.cause instanceof Overloaded || (isStopped && result.code === "MESSAGE_FAILED"));
    made.tasks.push({ task, result, invocations: isPutOff ? [] : invocations });
    for (const { action, before, release } of run.program.knowsSafeDeploys === false ? [] : invocations) {
      if (before.shape !== versionIn(release))
        this.#site.log.violate(
          `expectedShape: action ${action.id} of release ${release} gets the shape ${before.shape}`,
        );
    }
    this.#made.set(name, made);
    return result;
  }

  #onExecuted(shard: number, { slot, outcome, machine, payload }: Execution): void {
    const { objects } = machine as ObjectMachine;
    const command = machine.proposed!(payload) as object | null;
    const operation = command && decodeOperation(command);
    const place = `shard ${shard} slot ${slot}`;
    this.hasCatalog ||= objects.catalog.generation > 0;
    demand(this.#invocations.length === 0, () => `outcomesOnly: every copy runs the program, in ${place}`);
    if ([...objects.catalog.entries.values()].some(({ early }) => early !== undefined))
      this.#model.reached.add("a leader puts its migrations in force early");
    if (operation?.kind === "batch") this.#onBatch(place, shard, objects, operation.batch, outcome);
  }

  #onBatch(place: string, shard: number, objects: Objects, batch: Batch, outcome: string): void {
    const { reached } = this.#model;
    const name = `${shard} ${batch.id}`;
    const isApplied = outcome === "true";
    const what = batch.isReservation ? "reservation" : "batch";
    this.#site.log.tell(place, `${what} ${batch.id} after ${batch.after} is applied: ${outcome}`);
    if (!isApplied) {
      const isOutdated = batch.generation !== objects.catalogRevision;
      reached.add(`a batch is skipped because of ${isOutdated ? "a new catalog" : "another batch"}`);
      return;
    }
    this.lostReservations.onApplied(shard, batch);
    if (batch.isReservation) reached.add("a leader reserves time for a slow command");
    for (const { task, result, invocations } of this.#made.get(name)?.tasks ?? []) {
      for (const invocation of invocations) this.#count(place, objects, invocation);
      this.#onTask(shard, task, result);
    }
    this.#made.delete(name);
  }

  #count(place: string, { catalog }: Objects, invocation: Invocation): void {
    const { type, key, command, action, version, text } = invocation;
    this.#site.log.tell(place, `${type} ${key} ${command} ${JSON.stringify(action)}: ${text}`);
    const inForce = catalog.entries.get(type)?.version;
    demand(
      version === inForce,
      () => `followsCatalog: action ${action.id} has run in version ${version}, but ${inForce} is in force`,
    );
    this.#model.execute(invocation, this.#latestTime());
  }

  #onTask(shard: number, task: Task, result: unknown): void {
    if (task.kind === "call") this.#noteTicket(shard, task.ticket);
    else if (task.kind === "accept") this.#noteParcel(task.parcel);
    else if (task.kind === "effectDone") this.#model.deleteEffect(task.id);
    else if (task.kind === "reviewPin" && task.isEffectPending)
      this.#model.reached.add("a result is kept longer for a pending effect");
    else if (task.kind === "forgetRefusal" && result === true) this.#model.forgetRefusal(task.call.once);
    else if (task.kind === "keepRefusal" && result === true)
      this.#model.reached.add("a refusal is kept, because its effect acts on it");
    else if ((task.kind === "cancel" || task.kind === "retry") && result === true)
      this.#onOperator(task.kind, task.work);
  }

  #onOperator(request: "cancel" | "retry", { kind, object, id }: WorkName): void {
    if (typeIn(object) === "account") return;
    const address = { type: typeIn(object) as TypeName, key: keyIn(object) };
    if (request === "cancel") this.#model.cancel(kind, address, id);
    else if (kind === "alarm") this.#model.retryAlarm(address, id);
  }

  #noteTicket(shard: number, { node, incarnation, number }: Ticket): void {
    const name = `${shard} ${node} ${incarnation} ${number}`;
    if (this.#tickets.has(name)) this.#model.reached.add("a call arrives twice");
    this.#tickets.add(name);
  }

  #noteParcel({ channel, first, records }: Parcel): void {
    const last = this.#arrived.get(channel) ?? 0;
    this.#model.reached.add(`a message arrives ${first <= last ? "twice " : ""}at another shard`);
    this.#arrived.set(channel, Math.max(last, first + records.length - 1));
  }
}
