// What the objects, alarms and effects must be. It follows the first execution of each command in the log, and checks
// that the command was allowed to run there. It shares no code with `src/objects/`.
import type { EffectContext } from "../../src/objects/index.js";
import { demand } from "../server/checks/answers.js";
import { ObjectHistory } from "./object-history.js";
import { type Action, type Invocation, ONCE_MS, type State, type Step, type TypeName } from "./program.js";
import type { Situation } from "./situations.js";

const FIRST_RETRY_MS = 1000;

export interface Call {
  readonly type: TypeName;
  readonly key: string;
  readonly command: string;
  readonly action: Action;
  readonly once: string | undefined;
  /** How often it was sent, without the times that the client was told that it had no effect. */
  attempts: number;
  isAnswered?: true;
  /** `position` is in the object's history. */
  readonly executions: { readonly text: string; readonly now: number; readonly position: number }[];
}

export interface ModelAlarm {
  /** Of its action. */
  readonly id: number;
  readonly at: number;
  readonly failures: number;
}

interface ModelObject {
  readonly history: ObjectHistory;
  /** The ids of its alarms at each position of the history. */
  readonly pastAlarms: number[][];
  /** The model's `instant` at which it got to each position of the history. */
  readonly instants: number[];
  /** By command. */
  readonly alarms: Map<string, ModelAlarm>;
}

interface ModelEffect {
  readonly key: string;
  /** Of the change that has asked for it. */
  readonly instant: number;
  id?: string;
  isDone?: true;
}

export class Model {
  readonly reached = new Set<Situation>();
  /** By the id of their action. */
  readonly calls = new Map<number, Call>();
  /** Counts the changes of all objects, in the order in which they were first executed. */
  instant = 0;
  readonly #objects = new Map<string, ModelObject>();
  readonly #effects = new Map<string, ModelEffect>();
  readonly #effectIds = new Set<string>();

  object(type: TypeName, key: string): ModelObject {
    const name = `${type} ${key}`;
    if (!this.#objects.has(name))
      this.#objects.set(name, {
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
    object.history.add(state);
    object.history.see(object.history.last, Number.NEGATIVE_INFINITY);
    for (const [command, alarm] of alarms) object.alarms.set(command, alarm);
    this.#noteChange(object);
  }

  /** The cluster starts from a backup that has this effect. */
  inheritEffect(name: string, key: string, id: string): void {
    this.#effects.set(name, { key, id, instant: this.instant });
    this.#effectIds.add(id);
  }

  #noteChange({ alarms, pastAlarms, instants }: ModelObject): void {
    this.instant += 1;
    instants.push(this.instant);
    pastAlarms.push(Array.from(alarms.values(), ({ id }) => id));
  }

  /** The alarms and effects that have yet to succeed. */
  get pending(): string[] {
    return [
      ...[...this.#objects].flatMap(([name, { alarms }]) =>
        [...alarms.values()].map(({ id }) => `alarm ${id} of ${name}`),
      ),
      ...[...this.#effects].flatMap(([name, { isDone }]) => (isDone ? [] : `effect ${name}`)),
    ];
  }

  /** `latestTime` is the latest time that any right clock may have been taken to show. */
  execute(invocation: Invocation, latestTime: number): void {
    const { type, key, action, before, version, now, text } = invocation;
    const object = this.object(type, key);
    const { history } = object;
    const call = this.calls.get(action.id);
    demand(
      now <= latestTime,
      () => `keepsTime: action ${action.id} runs ${now - latestTime} ms in the future`,
    );
    history.find(`linearizable: action ${action.id}`, { state: before, version }, history.last);
    if (call === undefined) this.#takeAlarm(object, invocation, latestTime);
    else this.#checkCall(call, invocation);
    if (version - (history.state?.shape ?? version) > 1)
      this.reached.add("an object has two migrations at once");
    if (now >= action.failsUntil) {
      const isRemoved = action.steps.some(({ kind }) => kind === "remove");
      history.add(isRemoved ? null : { ...before, actions: [...before.actions, action.id] });
      for (const step of action.steps) this.#step(object, step, invocation);
      this.#noteChange(object);
    } else if (action.isTooLarge) this.reached.add("an object would be too large");
    call?.executions.push({ text, now, position: history.last });
  }

  #checkCall({ executions, attempts }: Call, { type, action, now }: Invocation): void {
    demand(
      executions.length < attempts,
      () => `exactlyOnce: action ${action.id} runs more often than it was sent`,
    );
    if (executions.length === 0) return;
    const ms = now - executions.at(-1)!.now;
    demand(ms >= ONCE_MS[type], () => `exactlyOnce: action ${action.id} runs again after ${ms} ms`);
    this.reached.add("a call is repeated after its result has expired");
  }

  #takeAlarm(
    { alarms, history }: ModelObject,
    { command, action, now, version }: Invocation,
    latestTime: number,
  ): void {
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
    if (now < action.failsUntil) {
      alarms.set(command, { id, at: at + FIRST_RETRY_MS * 2 ** failures, failures: failures + 1 });
      return;
    }
    alarms.delete(command);
    this.reached.add(failures === 0 ? "an alarm runs" : "an alarm succeeds after a failure");
  }

  #step({ alarms }: ModelObject, step: Step, { key, text }: Invocation): void {
    if (step.kind === "effect")
      this.#effects.set(`${step.number} of ${text}`, { key, instant: this.instant + 1 });
    else if (step.kind === "remove") {
      if (alarms.size > 0) this.reached.add("an object is removed with its alarms");
      alarms.clear();
    } else {
      if (alarms.delete(step.command)) this.reached.add("an alarm is cancelled or replaced");
      if (step.kind === "schedule")
        alarms.set(step.command, { id: step.action.id, at: step.at, failures: 0 });
    }
  }

  /** Infinite for an effect that only an earlier cluster had. */
  instantOfEffect(name: string): number {
    return this.#effects.get(name)?.instant ?? Number.POSITIVE_INFINITY;
  }

  beginEffect(name: string, { key, id }: EffectContext): void {
    const effect = this.#effects.get(name)!;
    demand(
      effect?.key === key,
      () => `effectFollows: effect ${name} runs, but no command of ${key} has succeeded with it`,
    );
    demand(
      effect.id === undefined ? !this.#effectIds.has(id) : effect.id === id,
      () => `effectId: effect ${name} has changed its id, or has that of another`,
    );
    effect.id = id;
    this.#effectIds.add(id);
  }

  endEffect(name: string): void {
    const effect = this.#effects.get(name)!;
    if (effect.isDone) this.reached.add("an effect runs twice");
    effect.isDone = true;
  }
}
