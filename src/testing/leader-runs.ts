// What the leaders of a cluster of objects have run, in the program's terms. The log has only the changes, in batches.
// Rule: a run counts only if its batch is applied.
import { copyOf } from "../library/machine/copy.js";
import { decodeOperation } from "../objects/machine/formats/log.js";
import { decodeValue, type EncodedValue } from "../objects/machine/formats/value.js";
import { describeId } from "../objects/machine/ids.js";
import type { Refusal } from "../objects/machine/json-object.js";
import type { ObjectFailed } from "../objects/machine/object-failed.js";
import type { Objects } from "../objects/machine/objects.js";
import { stateOf } from "../objects/machine/reading.js";
import { argumentOf, type TaskRun } from "../objects/machine/run/tasks.js";
import type { CallTask, Task } from "../objects/machine/tasks.js";
import { contentOf, type Message, messagesIn } from "../objects/store/message-records.js";
import { decodeEffect } from "../objects/store/records.js";
import type { Rows } from "../objects/store/rows.js";
import { commandOf, type Execution, textOf } from "./executions.js";
import { literalOf } from "./literal.js";
import { objectsIn } from "./object-program.js";

/** One task of a leader. */
export interface LeaderRun {
  readonly text: string;
  /** The result or the error as text; null if the run has no caller. */
  readonly outcome: string | null;
  /** Null unless it is a call, an alarm or a message. */
  readonly command: CommandRun | null;
}

export interface CommandRun {
  readonly kind: "call" | "alarm" | "message";
  /** Of the object. */
  readonly id: string;
  readonly name: string;
  /** `dropped`: a message was refused, and its sender is not told. `retried`: it has failed, and will run again. */
  readonly ending: "done" | "refused" | "dropped" | "retried";
  readonly error?: unknown;
  /** A copy of the state after it, if it is done and states are kept. */
  readonly state?: object | undefined;
}

/** Describes a task by its result. Null if it has done nothing that a program could notice. */
type Describe = (result: unknown) => LeaderRun | null;

export class LeaderRuns {
  readonly #keepsStates: boolean;
  readonly #byBatch = new Map<string, LeaderRun[]>();

  constructor(keepsStates: boolean) {
    this.#keepsStates = keepsStates;
  }

  /** From now on, notes what this node runs while it leads. */
  watch(objects: Objects): void {
    const { perform } = objects;
    objects.perform = (run, task) => {
      const describe = lookBefore(run, task);
      const result = perform(run, task);
      const described = describe(result);
      if (described !== null) this.#note(objects, run, described);
      return result;
    };
  }

  #note(objects: Objects, { batch, draft }: TaskRun, run: LeaderRun): void {
    const { command } = run;
    const runs = this.#byBatch.get(batch) ?? [];
    this.#byBatch.set(batch, runs);
    if (this.#keepsStates && command?.ending === "done")
      runs.push({ ...run, command: { ...command, state: copyOf(stateOf(objects, command.id, draft)) } });
    else runs.push(run);
  }

  /** The runs that count because of this command of the log; null unless it is a batch. Call this once for each. */
  take(execution: Execution): readonly LeaderRun[] | null {
    const batch = batchOf(execution);
    if (batch === null) return null;
    if (execution.result !== true) return [];
    const runs = this.#runsOf(batch);
    this.#byBatch.set(
      batch,
      runs.map((run) => ({ ...run, command: null })),
    );
    return runs;
  }

  #runsOf(batch: string): readonly LeaderRun[] {
    return this.#byBatch.get(batch) ?? [];
  }

  /** Any command of the log as text. */
  commandText(command: Pick<Execution, "machine" | "payload">): string {
    const batch = batchOf(command);
    const texts = batch === null ? [] : this.#runsOf(batch).map(({ text }) => text);
    return texts.length === 0 ? commandOf(command) : texts.join(", ");
  }

  /** The outcome of any command of the log as text. */
  outcomeText(execution: Execution): string {
    const batch = batchOf(execution);
    if (batch === null) return execution.outcome;
    if (execution.result !== true) return "skipped";
    const outcomes = this.#runsOf(batch).map(({ outcome }) => outcome ?? "done");
    return outcomes.join(", ") || "done";
  }
}

export function lineOf({ text, outcome }: Pick<LeaderRun, "text" | "outcome">): string {
  return outcome === null ? text : `${text} -> ${outcome}`;
}

/** The id of the batch; null for any other command. */
function batchOf({ machine, payload }: Pick<Execution, "machine" | "payload">): string | null {
  const command = objectsIn(machine) && (machine.proposed?.(payload) as object | null);
  const operation = command && decodeOperation(command);
  return operation?.kind === "batch" ? operation.batch.id : null;
}

/** Only before a task is performed does the state show which alarm, message or effect it is about. */
function lookBefore(run: TaskRun, task: Task): Describe {
  switch (task.kind) {
    case "call":
      return lookAtCall(run, task);
    case "alarm":
      return lookAtAlarm(run, task.due.id, Math.min(task.due.time, run.now));
    case "receive":
      return lookAtMessage(run.draft, task.id, task.failures);
    case "effectDone": {
      const effect = describeEffect(run.draft, task.id);
      return () => (effect === null ? null : noteOf(`an effect has run: ${effect}`));
    }
    case "effectFailed": {
      const effect = describeEffect(run.draft, task.failed.id);
      return () => (effect === null ? null : noteOf(`an effect has failed: ${effect}`, task.error));
    }
    case "cancel": {
      const { kind, object, id } = task.work;
      return (result) => noteOf(`cancel the ${kind} ${id} of ${describeId(object)}`, textOf(result));
    }
    case "purge":
      return (hasFound) => (hasFound === true ? noteOf(`delete objects of ${task.type}`) : null);
    default:
      return () => null;
  }
}

function lookAtCall({ endings }: TaskRun, task: CallTask): Describe {
  const before = endings.length;
  const { id, command: name } = task;
  const text = describeCall(id, name, argumentOf(task));
  return (encoded) => {
    // An earlier attempt of the same call has run.
    if (endings.length === before) return null;
    try {
      const outcome = textOf(decodeValue(encoded as EncodedValue));
      return { text, outcome, command: { kind: "call", id, name, ending: "done" } };
    } catch (error) {
      return runOf(text, { kind: "call", id, name, ending: "refused", error });
    }
  };
}

function lookAtAlarm({ draft }: TaskRun, id: string, time: number): Describe {
  const alarm = draft.get(id)?.alarms[0];
  if (alarm === undefined || alarm.at > time) return () => null;
  const text = `${describeCall(id, alarm.command, alarm.argument)} (an alarm)`;
  const command = { kind: "alarm", id, name: alarm.command } as const;
  return (failure) =>
    failure === null
      ? runOf(text, { ...command, ending: "done" })
      : runOf(text, { ...command, ending: "retried", error: (failure as ObjectFailed).cause });
}

function lookAtMessage(rows: Rows, id: string, mostFailures: number): Describe {
  const [first] = messagesIn(rows, "inboxes", id);
  if (first === undefined || (contentOf(rows, "inboxes", id)?.failures ?? 0) > mostFailures)
    return () => null;
  const { message } = first;
  const text = describeMessage(message);
  const command = { kind: "message", id, name: message.command } as const;
  const known = lastMessage(rows, message.from)?.id;
  return (failure) => {
    if (failure !== null) {
      const { code, cause: error } = failure as ObjectFailed;
      return runOf(text, { ...command, ending: code === "MESSAGE_REFUSED" ? "dropped" : "retried", error });
    }
    // The only trace of a refusal is the message that tells the sender.
    const last = lastMessage(rows, message.from);
    if (last?.isReturn !== true || last.id === known) return runOf(text, { ...command, ending: "done" });
    const error = Object.assign(new Error(), (last.argument as Refusal).error);
    return runOf(text, { ...command, ending: "refused", error });
  };
}

function lastMessage(rows: Rows, id: string): Message | undefined {
  const [last] = messagesIn(rows, "inboxes", id, (contentOf(rows, "inboxes", id)?.next ?? 0) - 1);
  return last?.message;
}

function noteOf(text: string, outcome: string | null = null): LeaderRun {
  return { text, outcome, command: null };
}

function runOf(text: string, command: CommandRun): LeaderRun {
  return { text, outcome: command.ending === "done" ? null : `the error ${String(command.error)}`, command };
}

function describeMessage({ from, to, command, argument }: Message): string {
  return `${describeCall(to, command, argument)} (a message from ${describeId(from)})`;
}

function describeEffect(rows: Rows, id: string): string | null {
  const row = rows.row("effects", id);
  const effect = row && decodeEffect(row.record);
  return effect && describeCall(effect.object, effect.name, effect.argument);
}

function describeCall(id: string, name: string, argument: unknown): string {
  return `${literalOf(argument === undefined ? name : { [name]: argument })} of ${describeId(id)}`;
}
