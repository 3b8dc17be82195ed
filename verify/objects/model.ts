// What the objects, alarms, effects and messages must be. It follows the runs of commands that count, in the order of
// the log, and checks that each was allowed to run there. It shares no code with `src/objects/`.
import type { EffectContext, PendingWork } from "../../src/objects/index.js";
import { demand } from "../server/checks/answers.js";
import { Mail, type ModelMessage, type Reason } from "./mail.js";
import { ObjectHistory } from "./object-history.js";
import {
  type Action,
  type Address,
  FOR_EVER,
  hasCommand,
  type Invocation,
  nameOf,
  nameOfStep,
  ONCE_MS,
  type Send,
  type State,
  type Step,
  type TypeName,
} from "./program.js";
import type { Situation } from "./situations.js";

const FIRST_RETRY_MS = 1000;

export interface Execution extends Pick<Invocation, "text" | "now" | "version"> {
  /** Null if it has succeeded. */
  readonly failure: Reason | null;
  /** In the object's history. */
  readonly position: number;
  /** Among all executions. */
  readonly order: number;
}

export interface Call extends Address {
  readonly command: string;
  readonly action: Action;
  readonly once: string | undefined;
  /** The name of the effect that makes it, with its id as `once`. */
  readonly effect?: string;
  /** How often it was sent, without the times that the client was told that it had no effect. */
  attempts: number;
  isAnswered?: true;
  readonly executions: Execution[];
}

export interface ModelAlarm {
  /** Of its action. */
  readonly id: number;
  readonly at: number;
  readonly failures: number;
}

interface ModelObject extends Address {
  readonly history: ObjectHistory;
  /** The ids of its alarms at each position of the history. */
  readonly pastAlarms: number[][];
  /** The model's `instant` at which it got to each position of the history. */
  readonly instants: number[];
  /** By command. */
  readonly alarms: Map<string, ModelAlarm>;
}

interface ModelEffect extends Address {
  /** Of the change that has asked for it. */
  readonly instant: number;
  id?: string;
  /** It has succeeded, or was canceled. */
  isDone?: true;
  isCanceled?: true;
  /** The log says so. */
  isDeleted?: true;
}

/** An alarm, an effect or a message that has yet to succeed. */
export interface Work extends Address, Pick<PendingWork, "kind"> {
  /** Of an effect or a message. For an alarm, the id of its action. */
  readonly name: string;
  /** Empty for an effect. */
  readonly command: string;
}

export const describeWork = (work: Work): string => `${work.kind} ${work.name} at ${nameOf(work)}`;

function sendsOf({ action, release }: Invocation): Send[] {
  return action.steps.filter((step): step is Send => step.kind === "send" && hasCommand(release, step));
}

function centsAfter(invocation: Invocation): number {
  const { before, action, fee } = invocation;
  const sent = sendsOf(invocation).reduce((sum, step) => sum + (step.action.cents ?? 0), 0);
  return before.cents + (action.cents ?? 0) - fee - sent;
}

/** If the command succeeds. Null if it removes its object. */
export function stateAfter(invocation: Invocation): State | null {
  const { before, action } = invocation;
  if (action.steps.some(({ kind }) => kind === "remove")) return null;
  return { ...before, actions: [...before.actions, action.id], cents: centsAfter(invocation) };
}

function failureOf({ isStopped, now, action, text }: Invocation): Reason | null {
  if (isStopped) return "too slow";
  if (now >= action.failsUntil) return null;
  return action.isTooLarge ? "too large" : { text };
}

export class Model {
  readonly reached = new Set<Situation>();
  /** By the id of their action. */
  readonly calls = new Map<number, Call>();
  /** By name. */
  readonly effects = new Map<string, ModelEffect>();
  /** The ids of the effects of accounts, which the model does not follow. */
  readonly otherEffects = new Set<string>();
  readonly mail = new Mail(this.reached);
  /** The names of effects and messages by their ids, as far as an effect or an operator has seen these. */
  readonly names = new Map<string, string>();
  /** The work that was canceled, by its kind, object and id. */
  readonly canceled: string[] = [];
  /** By instant: the cents that are gone, as fees, with removed objects, or with dropped messages. */
  readonly #spent = [0];
  readonly #objects = new Map<string, ModelObject>();
  #executions = 0;

  /** Counts the changes of all objects and messages, in the order in which they were first applied. */
  get instant(): number {
    return this.#spent.length - 1;
  }

  get existing(): Address[] {
    return [...this.#objects.values()].filter(({ history }) => history.state !== null);
  }

  /** What all objects and messages must have together. */
  centsAt(instant: number): number {
    return 0 - this.#spent[instant]!;
  }

  #nextInstant(spentCents: number): void {
    this.#spent.push(this.#spent.at(-1)! + spentCents);
  }

  object(type: TypeName, key: string): ModelObject {
    const name = nameOf({ type, key });
    if (!this.#objects.has(name))
      this.#objects.set(name, {
        type,
        key,
        history: new ObjectHistory(name),
        pastAlarms: [[]],
        instants: [0],
        alarms: new Map(),
      });
    return this.#objects.get(name)!;
  }

  /** The cluster starts from a backup that has this object. */
  inheritObject(type: TypeName, key: string, state: State, alarms: ReadonlyMap<string, ModelAlarm>): void {
    const object = this.object(type, key);
    for (const [command, alarm] of alarms) object.alarms.set(command, alarm);
    this.#change(object, state, -state.cents);
    object.history.see(object.history.last, Number.NEGATIVE_INFINITY);
  }

  /** The cluster starts from a backup that has this effect. */
  inheritEffect(name: string, { type, key }: Address, id: string): void {
    this.effects.set(name, { type, key, id, instant: this.instant });
    this.names.set(id, name);
  }

  /** The cluster starts from a backup that has this message. */
  inheritMessage(message: ModelMessage): void {
    this.#nextInstant(-(message.action.cents ?? 0));
    this.mail.post({ ...message, sentAt: this.instant });
  }

  #change({ history, alarms, pastAlarms, instants }: ModelObject, state: State | null, spent: number): void {
    this.#nextInstant(spent);
    history.add(state);
    instants.push(this.instant);
    pastAlarms.push(Array.from(alarms.values(), ({ id }) => id));
  }

  get pending(): Work[] {
    const work: Work[] = [];
    for (const { type, key, alarms } of this.#objects.values())
      for (const [command, { id }] of alarms) work.push({ kind: "alarm", type, key, command, name: `${id}` });
    for (const [name, { type, key, isDone }] of this.effects)
      if (!isDone) work.push({ kind: "effect", type, key, command: "", name });
    for (const { to, command, name } of this.mail.pending)
      work.push({ kind: "message", ...to, command, name });
    return work;
  }

  /** `latestTime` is the latest time that any right clock may have been taken to show. */
  execute(invocation: Invocation, latestTime: number): void {
    const { type, key, action, before, version, now, text } = invocation;
    const object = this.object(type, key);
    const { history } = object;
    const call = this.calls.get(action.id);
    const failure = failureOf(invocation);
    demand(
      now <= latestTime,
      () => `keepsTime: action ${action.id} runs ${now - latestTime} ms in the future`,
    );
    history.find(`linearizable: action ${action.id}`, { state: before, version }, history.last);
    this.#checkSlowness(invocation);
    if (call !== undefined) this.#checkCall(call, invocation);
    else if (action.message !== undefined) this.#takeMessage(invocation, failure);
    else this.#takeAlarm(object, invocation, latestTime);
    if (version - (history.state?.shape ?? version) > 1)
      this.reached.add("an object has two migrations at once");
    if (failure === null) {
      const state = stateAfter(invocation);
      for (const step of action.steps) this.#step(object, step, invocation);
      this.#change(object, state, invocation.fee + (state === null ? centsAfter(invocation) : 0));
    } else if (failure === "too large") this.reached.add("an object would be too large");
    this.#executions += 1;
    call?.executions.push({
      text,
      now,
      version,
      failure,
      position: history.last,
      order: this.#executions,
    });
  }

  #checkSlowness({ action: { id, slowness }, now, isStopped, isPaused }: Invocation): void {
    if (slowness === undefined || now >= slowness.until || isPaused) return;
    demand(
      isStopped === (slowness.ms === FOR_EVER),
      () => `slowTakesEffect: action ${id}, which takes ${slowness.ms} ms, ${isStopped ? "fails" : "ends"}`,
    );
    this.reached.add(isStopped ? "an endless command is refused" : "a slow command takes effect");
  }

  #checkCall({ executions, attempts, effect }: Call, { type, action, now }: Invocation): void {
    demand(
      executions.length < attempts,
      () => `exactlyOnce: action ${action.id} runs more often than it was sent`,
    );
    const last = executions.at(-1);
    if (last === undefined) return;
    const ms = now - last.now;
    demand(ms >= ONCE_MS[type], () => `exactlyOnce: action ${action.id} runs again after ${ms} ms`);
    demand(
      effect === undefined || this.effects.get(effect)?.isDeleted === true,
      () => `exactlyOnce: action ${action.id} runs again for the effect ${effect}, which is still pending`,
    );
    this.reached.add("a call is repeated after its result has expired");
  }

  #takeMessage(invocation: Invocation, failure: Reason | null): void {
    const message = this.mail.check(invocation);
    if (failure === null) {
      this.mail.end(message, this.instant + 1);
      this.reached.add(message.refused === null ? "a message runs" : "a refusal comes back");
    } else if (message.refused === null) this.#refuse(message, failure);
    else this.reached.add("the command that is told of a refusal fails");
  }

  #refuse(message: ModelMessage, reason: Reason): void {
    this.#nextInstant(this.mail.refuse(message, reason, this.instant + 1));
  }

  #takeAlarm({ alarms, history }: ModelObject, invocation: Invocation, latestTime: number): void {
    const { command, action, now, version } = invocation;
    demand(
      alarms.get(command)?.id === action.id,
      () => `alarmOnce: alarm ${action.id} of ${history.name} runs, but is not set`,
    );
    const { id, at, failures } = alarms.get(command)!;
    const earlyMs = at - Math.min(now, latestTime);
    demand(
      earlyMs <= 0,
      () => `alarmNotEarly: alarm ${id} runs ${earlyMs} ms early, after ${failures} failures`,
    );
    if (history.state!.shape < version) this.reached.add("an alarm migrates its object");
    if (failureOf(invocation) !== null) {
      alarms.set(command, { id, at: at + FIRST_RETRY_MS * 2 ** failures, failures: failures + 1 });
      return;
    }
    alarms.delete(command);
    this.reached.add(failures === 0 ? "an alarm runs" : "an alarm succeeds after a failure");
  }

  #step({ alarms }: ModelObject, step: Step, { type, key, text, release }: Invocation): void {
    const instant = this.instant + 1;
    if (step.kind === "effect") this.effects.set(nameOfStep(step, text), { type, key, instant });
    else if (step.kind === "send") {
      if (!hasCommand(release, step)) return;
      const { command, wantsRefund } = step;
      const action = { ...step.action, message: nameOfStep(step, text) };
      const route = { from: { type, key }, to: { type: step.type, key: step.key } };
      this.mail.post({ ...route, command, action, wantsRefund, refused: null, sentAt: instant });
    } else if (step.kind === "remove") {
      if (alarms.size > 0) this.reached.add("an object is removed with its alarms");
      alarms.clear();
    } else {
      if (alarms.delete(step.command)) this.reached.add("an alarm is cancelled or replaced");
      if (step.kind === "schedule")
        alarms.set(step.command, { id: step.action.id, at: step.at, failures: 0 });
    }
  }

  /** An operator's request has found this work. */
  cancel(kind: Work["kind"], { type, key }: Address, id: string): void {
    const object = this.object(type, key);
    const name = this.names.get(id)!;
    this.canceled.push(`${kind} ${object.history.name} ${id}`);
    this.reached.add(`an operator cancels ${kind === "message" ? "a message" : (`an ${kind}` as const)}`);
    if (kind === "message") {
      if (!this.mail.dead.delete(name)) this.#refuse(this.mail.find(name, "is canceled"), "canceled");
    } else if (kind === "effect")
      Object.assign(this.effects.get(name)!, { isDone: true, isCanceled: true, isDeleted: true });
    else {
      demand(object.alarms.delete(id), () => `alarmOnce: ${id} of ${object.history.name} is not set`);
      this.#change(object, object.history.state, 0);
    }
  }

  /** The log has deleted the outcome that was kept under this `once`. */
  forgetRefusal(once: string): void {
    // The effects of rooms and carts never fail with a refusal.
    demand(this.otherEffects.has(once), () => `exactlyOnce: the outcome for ${once} is forgotten`);
    this.reached.add("a refusal is forgotten when its effect fails");
  }

  /** An operator has made a failing alarm due. */
  retryAlarm({ type, key }: Address, command: string): void {
    const { alarms } = this.object(type, key);
    alarms.set(command, { ...alarms.get(command)!, at: 0 });
  }

  beginEffect(name: string, { key, id }: Pick<EffectContext, "key" | "id">): void {
    const effect = this.effects.get(name)!;
    demand(
      effect?.key === key,
      () => `effectFollows: effect ${name} runs, but no command of ${key} has succeeded with it`,
    );
    demand(
      (effect.id ?? id) === id && (this.names.get(id) ?? name) === name,
      () => `effectId: effect ${name} has changed its id, or has that of another`,
    );
    effect.id = id;
    this.names.set(id, name);
  }

  endEffect(name: string): void {
    const effect = this.effects.get(name)!;
    if (effect.isDone && !effect.isCanceled) this.reached.add("an effect runs twice");
    effect.isDone = true;
  }

  /** The log says that it has succeeded. */
  deleteEffect(id: string): void {
    if (this.otherEffects.has(id)) return;
    const effect = this.effects.get(this.names.get(id)!)!;
    demand(effect?.isDone === true, () => `runsAtLast: the effect ${id} is deleted, but has not succeeded`);
    effect.isDeleted = true;
  }
}
