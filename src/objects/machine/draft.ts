// What a command asks for through its context. None of it happens unless the command succeeds.
import { copyOf } from "../../library/machine/copy.js";
import { checkData, treeOf } from "../../library/machine/json-value.js";
import type { CommandContext } from "../../library/machine/named-functions.js";
import { shown } from "../../library/node/option-values.js";
import { type Alarm, type Effect, effectRecord, limitedBytes } from "../store/records.js";
import type { CatalogEntry } from "./catalog.js";
import { keyIn, typeIn } from "./ids.js";
import type { ObjectContext } from "./json-object.js";

/** The latest time of a `Date`. */
const LAST_TIME = 8.64e15;

export interface Draft {
  alarms: readonly Alarm[];
  /** As records. */
  readonly effects: Uint8Array[];
  isRemoved: boolean;
  /** No alarm is set before this time, so that one which keeps setting itself lets the others run. */
  readonly earliest: number;
}

export function contextFor(
  draft: Draft,
  id: string,
  entry: CatalogEntry,
  { now, random }: CommandContext,
): ObjectContext {
  return {
    key: keyIn(id),
    now,
    random,
    version: entry.version,
    schedule(command, at, argument) {
      checkName(id, "command", command, entry.commands);
      if (typeof at !== "number" || !(at <= LAST_TIME))
        throw new TypeError(
          `schedule needs a time in milliseconds since 1970, such as now + 1000, not ${shown(at)}`,
        );
      if (draft.isRemoved) throw new TypeError("schedule cannot follow remove, which deletes all alarms");
      draft.alarms = withAlarm(draft.alarms, {
        command,
        at: Math.ceil(Math.max(at, draft.earliest)),
        failures: 0,
        argument: dataOf(command, argument),
      });
    },
    cancel(command) {
      if (!draft.alarms.some((alarm) => alarm.command === command))
        checkName(id, "command", command, entry.commands);
      draft.alarms = draft.alarms.filter((alarm) => alarm.command !== command);
    },
    remove() {
      draft.isRemoved = true;
    },
    effect(name, argument) {
      checkName(id, "effect", name, entry.effects);
      const effect: Effect = { object: id, name, failures: 0, argument: dataOf(name, argument) };
      draft.effects.push(effectRecord(effect, limitedBytes));
    },
  };
}

/** Of two alarms with the same time, the older one runs first. */
export function withAlarm(alarms: readonly Alarm[], alarm: Alarm): Alarm[] {
  const others = alarms.filter(({ command }) => command !== alarm.command);
  return [...others, alarm].sort((a, b) => a.at - b.at);
}

export function checkName(id: string, kind: string, name: string, names: readonly string[]): void {
  if (names.includes(name)) return;
  throw new TypeError(
    `${typeIn(id)} has no ${kind} ${JSON.stringify(name)} in force: it has ${names.join(", ") || "none"}`,
  );
}

/** A copy, because the argument may be a view of the state. */
function dataOf(name: string, argument: unknown): unknown {
  if (argument === undefined) return undefined;
  const copy = copyOf(argument);
  checkData(copy, `the argument of ${name}`);
  return treeOf(copy);
}
