// Replays the log of Synod 0.4.0, which has calls in place of their outcomes: every copy runs the program for them.
// Nothing writes these commands any more. Rule: each must change the state exactly as it did in that release (O3).

import { MachineMismatch, StateCorrupt } from "../../library/for-products/errors.js";
import { type CommandContext, stateIn } from "../../library/for-products/machines.js";
import { Draft } from "../machine/draft.js";
import { decodeValue, type EncodedValue } from "../machine/formats/value.js";
import type { Objects } from "../machine/objects.js";
import { postpone, runAlarm } from "../machine/run/alarms.js";
import { ENCODED, type Endings, encodeLimitedResult, runCall } from "../machine/run/calls.js";
import { deleteEffect, retryEffect } from "../machine/run/effects.js";
import type { Run } from "../machine/run/run.js";
import { checkVersions } from "../machine/shapes.js";

type TicketFields = readonly [node: number, incarnation: number, number: number, settled: number];
type CallFields = readonly [id: string, command: string, once: string, argument?: unknown];
type RoutedFields = readonly [ticket: TicketFields, call: CallFields];
type DueFields = readonly [id: string, time: number, only?: string];
type MigratedFields = readonly [id: string, from: number, to: number, state: Uint8Array];
type FailedFields = readonly [id: string, time: number];

const replayLoggedCalls = replaying(runLoggedCalls);

/** By their names in the log. Even what one throws matters, because only a command that returns advances the time. */
export const LEGACY_COMMANDS = {
  call: replaying((run, call: CallFields) => runLoggedCall(run, call, AS_THEY_ARE)),
  routed: replaying(runRouted),
  // This is a list of calls, and no `Batch`. An empty one is a mark, which is still written, and changes nothing.
  batch: (objects: Objects, calls: readonly RoutedFields[], context: CommandContext): unknown =>
    calls.length === 0 ? undefined : replayLoggedCalls(objects, calls, context),
  alarm: replaying(runLoggedAlarm),
  postpone: replaying((run, [id, time, only]: DueFields) => postpone(run, { id, time, only })),
  migrate: replaying(takeMigrated),
  effectDone: replaying((run, id: string) => void deleteEffect(run, id)),
  effectFailed: replaying((run, [id, time]: FailedFields) => retryEffect(run, { id, time }, "")),
};

/** A node with Synod 0.5.0 still sends these while the roster has the version of 0.4.0. */
export function runsProgram(command: object): boolean {
  return "call" in command || "routed" in command || "alarm" in command;
}

/** Makes a command of `step`. Its changes are applied even if it throws a refusal. */
function replaying<Fields>(step: (run: Run, fields: Fields) => unknown) {
  return (objects: Objects, fields: Fields, { now, random }: CommandContext): unknown => {
    objects.changes += 1;
    // From the first batch on, the program need not be deterministic.
    if (objects.lastBatch !== null) throw new Error("calls are no longer logged");
    checkVersions(objects.catalog.entries, objects.ownEntries);
    const { store } = objects;
    const draft = new Draft(store, objects.sessions, objects.effectCount);
    const run: Run = { program: objects, draft, now, random, time: now, isLogged: true, limitOf: () => null };
    try {
      return step(run, fields);
    } finally {
      const changes = draft.seal();
      for (const { table, id, row } of changes) store.write(table, id, row);
      draft.release(changes);
      objects.effectCount = draft.effectCount;
      for (const { table, id } of changes) if (table === "objects") objects.onChange(id);
    }
  };
}

/** With one shard, a call had no ticket, and its outcome was not encoded. */
const AS_THEY_ARE: Endings<unknown> = {
  repeated: (record) => decodeValue(record),
  returned: (result) => result,
  refused(thrown) {
    throw thrown;
  },
};

/** With shards, a command was refused if its result had a class. */
const WITHOUT_CLASSES: Endings<EncodedValue> = { ...ENCODED, returned: encodeLimitedResult };

function runLoggedCall<T>(run: Run, [id, command, once, argument]: CallFields, endings: Endings<T>): T {
  return runCall(run, { id, command, once, argument }, endings);
}

/** Such a call may be in the log several times. Also throws `Forgotten`. */
function runRouted(run: Run, [[node, incarnation, number, settled], call]: RoutedFields): EncodedValue {
  const ticket = { node, incarnation, number, settled };
  return run.draft.sessions.once(ticket, run.now, () => runLoggedCall(run, call, WITHOUT_CLASSES));
}

/** The calls share the time and one sequence of random numbers. */
function runLoggedCalls(run: Run, calls: readonly RoutedFields[]): void {
  for (const call of calls) {
    try {
      runRouted(run, call);
    } catch (error) {
      // After any other error the call has had no effect, and its node has proposed it again by itself.
      if (error instanceof StateCorrupt || error instanceof MachineMismatch) throw error;
    }
  }
}

function runLoggedAlarm(run: Run, [id, time, only]: DueFields): void {
  const failure = runAlarm(run, { id, time, only });
  if (failure !== null) throw failure;
}

/** No command changes an outdated object, so its shape says whether it still has the state that was migrated. */
function takeMigrated({ draft }: Run, [id, from, shape, state]: MigratedFields): void {
  const object = draft.get(id);
  if (object?.shape !== from) return;
  draft.putObject(id, { shape, alarms: object.alarms, state: stateIn(state) as object });
}
