// The one way to run a command of the program, for a call, an alarm or a message: `prepare`, and then `runCommand`.

import { MachineMismatch, Unavailable } from "../../../library/for-products/errors.js";
import { isPromise, stateIn } from "../../../library/for-products/machines.js";
import { type Alarm, encodeLimited, encodeObject, type ObjectValue } from "../../store/records.js";
import { shapeOf } from "../catalog.js";
import { typeIn } from "../ids.js";
import { missingCommand } from "../missing-command.js";
import { ObjectFailed } from "../object-failed.js";
import { USE_AN_EFFECT } from "../object-type.js";
import { checkName, checkSize, contextFor, type Wishes, wishesFrom } from "./command-context.js";
import { forgetAlarmFailures } from "./failures.js";
import { limited } from "./limits.js";
import { migratedCopy } from "./migrations.js";
import { checkRoom, post } from "./queues.js";
import { entryOf, NotRun, newId, Outdated, type Run } from "./run.js";

export const NO_ALARMS: readonly Alarm[] = [];

export interface Invocation {
  /** Of the object. */
  readonly id: string;
  readonly command: string;
  /** The command may change it. */
  readonly argument: unknown;
  /** For an alarm: the others, and the leader's time. */
  readonly alarm?: { readonly others: readonly Alarm[]; readonly time: number };
  readonly isMessage?: boolean;
}

/** All that a command has done. */
export interface Done {
  /** Null if it has removed its object. */
  readonly record: Uint8Array | null;
  readonly wishes: Wishes;
}

/** Migrates the object if necessary. Throws `NotRun` if this node cannot run the command on it now. */
export function prepare(run: Run, id: string, command: string): void {
  const { program, draft, isLogged } = run;
  const type = typeIn(id);
  if (!isLogged) {
    if (program.types.get(type)?.commands.get(command) === undefined)
      throw new NotRun(missingCommand(type, command));
    if (!program.catalog.entries.has(type))
      throw new NotRun(new Unavailable(`${type} is not in force yet: for that, all nodes must have it`));
  }
  const object = draft.get(id);
  if (object === null) return;
  const entry = entryOf(program, id);
  if (object.shape >= shapeOf(entry)) return;
  // A migration may differ between programs, so the log has its result.
  if (isLogged) throw new Outdated();
  try {
    const state = migratedCopy(program, entry, id, object, (work) => limited(run, id, command, work));
    draft.putObject(id, { shape: shapeOf(entry), alarms: object.alarms, state });
  } catch (error) {
    throw error instanceof ObjectFailed ? new NotRun(error) : error;
  }
}

/** Returns what `finish` makes of the result. If the command or `finish` throws, nothing has changed. */
export function runCommand<T>(
  run: Run,
  invocation: Invocation,
  finish: (result: unknown, done: Done) => T,
): T {
  const { program, draft } = run;
  const { id, command, alarm, isMessage = false } = invocation;
  const entry = entryOf(program, id);
  if (run.isLogged) checkName(typeIn(id), "command", command, entry);
  const object = draft.get(id);
  const wishes = wishesFrom(alarm?.others ?? object?.alarms ?? NO_ALARMS, alarm?.time ?? 0);
  const state = object?.state ?? (stateIn(entry.initial) as object);
  const result = invoke(run, invocation, state, wishes, (work) => limited(run, id, command, work));
  const shape = shapeOf(entry);
  // Cached values live long, so replacing one would create garbage in the old generation.
  const isAlike = object?.shape === shape && object.alarms === wishes.alarms;
  const value: ObjectValue = isAlike ? object : { shape, alarms: wishes.alarms, state };
  let record: Uint8Array | null;
  let finished: T;
  try {
    record = wishes.isRemoved ? null : encodeObject(value, encodeLimited);
    if (!run.isLogged) checkSize(wishes);
    for (const message of wishes.messages) checkRoom(run, message, isMessage);
    finished = finish(result, { record, wishes });
  } catch (error) {
    draft.reload(id);
    throw error;
  }
  if (record === null) draft.delete("objects", id);
  else draft.putObject(id, value, record);
  forgetAlarmFailures(run, id, object?.alarms ?? NO_ALARMS, record === null ? NO_ALARMS : wishes.alarms);
  // In the order of their times, retries of effects are not starved by new ones.
  for (const effect of wishes.effects) draft.put("effects", newId(run), run.isLogged ? 0 : run.time, effect);
  for (const message of wishes.messages) post(run, { ...message, id: newId(run) });
  return finished;
}

/** Calls the command's function through `guard`. If that throws, `state` is as it was. */
export function invoke(
  run: Pick<Run, "program" | "now" | "random" | "isLogged">,
  { id, command, argument }: Invocation,
  state: object,
  wishes: Wishes,
  guard: (work: () => unknown) => unknown,
): unknown {
  const { types, recording } = run.program;
  const method = types.get(typeIn(id))?.commands.get(command);
  if (method === undefined) {
    throw new MachineMismatch(
      `the log has a call of the command ${command} of ${typeIn(id)} from Synod 0.4.0, and this program does not have it: start a program that has it`,
    );
  }
  const context = contextFor(wishes, id, run);
  try {
    return recording.runOn(id, state, (view) => {
      const given = guard(() => method(view as never, argument as never, context as never));
      if (isPromise(given))
        throw new TypeError(`the command ${command} has returned a promise: ${USE_AN_EFFECT}`);
      return given;
    });
  } finally {
    wishes.hasEnded = true;
  }
}
