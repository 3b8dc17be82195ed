// What a command asks for through its context. None of it happens unless the command succeeds.
import { checkKnown } from "../../../base/known-options.js";
import { shown } from "../../../library/for-products/files.js";
import { checkData, copyOf, treeOf } from "../../../library/for-products/machines.js";
import type { Message } from "../../store/message-records.js";
import { type Alarm, type Effect, encodeEffect, encodeLimited } from "../../store/records.js";
import type { CatalogEntry } from "../catalog.js";
import { checkKey, idOf, keyIn, typeIn } from "../ids.js";
import type { ObjectContext, SendOptions } from "../json-object.js";
import { entryOf, type Run } from "./run.js";

/** The latest time of a `Date`. */
const LAST_TIME = 8.64e15;
/** The effects and messages of a command are part of one entry of the log. */
const MOST_BYTES = 32 << 20;
/** About what one of them takes there, beside its argument and the ids of objects. */
const ROW_BYTES = 128;

export interface Wishes {
  alarms: readonly Alarm[];
  /** As records. */
  readonly effects: Uint8Array[];
  readonly messages: Omit<Message, "id">[];
  /** Of the effects and the messages. */
  bytes: number;
  isRemoved: boolean;
  /** The command has returned or thrown, so its context does nothing any more. */
  hasEnded: boolean;
  /** No alarm is set before this time, so that one which keeps setting itself lets the others run. */
  readonly earliest: number;
}

export function wishesFrom(alarms: readonly Alarm[], earliest: number): Wishes {
  return { alarms, effects: [], messages: [], bytes: 0, isRemoved: false, hasEnded: false, earliest };
}

export function contextFor(
  wishes: Wishes,
  id: string,
  { program, now, random, isLogged }: Pick<Run, "program" | "now" | "random" | "isLogged">,
): ObjectContext {
  const entry = entryOf(program, id);
  // During a deploy, a command may already name what only its own release has.
  const names = isLogged ? entry : (program.types.get(typeIn(id))?.entry ?? entry);
  const check = (kind: "command" | "effect", name: string): void => {
    if (!entry[`${kind}s`].includes(name)) checkName(typeIn(id), kind, name, names);
  };
  // Throwing would end the process, because nobody awaits code that runs after its command.
  const isLate = (method: string): boolean => {
    if (wishes.hasEnded) program.onLateUse(id, `a call of ${method}`);
    return wishes.hasEnded;
  };
  return {
    key: keyIn(id),
    now,
    random,
    version: entry.version,
    schedule(command, at, argument) {
      if (isLate("schedule")) return;
      check("command", command);
      if (typeof at !== "number" || !(at <= LAST_TIME))
        throw new TypeError(
          `schedule needs a time in milliseconds since 1970, such as now + 1000, not ${shown(at)}`,
        );
      if (wishes.isRemoved) throw new TypeError("schedule cannot follow remove, which deletes all alarms");
      wishes.alarms = withAlarm(wishes.alarms, {
        command,
        at: Math.ceil(Math.max(at, wishes.earliest)),
        failures: 0,
        argument: dataOf(command, argument),
      });
    },
    cancel(command) {
      if (isLate("cancel")) return;
      if (!wishes.alarms.some((alarm) => alarm.command === command)) check("command", command);
      wishes.alarms = wishes.alarms.filter((alarm) => alarm.command !== command);
    },
    remove() {
      if (isLate("remove")) return;
      wishes.isRemoved = true;
    },
    effect(name, argument) {
      if (isLate("effect")) return;
      check("effect", name);
      const effect: Effect = { object: id, name, failures: 0, argument: dataOf(name, argument) };
      const record = encodeEffect(effect, encodeLimited);
      wishes.effects.push(record);
      wishes.bytes += record.length + ROW_BYTES;
    },
    send(type: string, key: string, command: string, given?: unknown, options: SendOptions = {}) {
      if (isLate("send")) return;
      if (isLogged) throw new TypeError("send needs Synod 0.5.0 or later on all nodes: finish the upgrade");
      const receiver = program.types.get(type);
      if (receiver === undefined)
        throw new TypeError(
          `send needs a type of object (${[...program.types.keys()].join(", ")}), not ${shown(type)}`,
        );
      checkKey(key, "the key for send");
      checkName(type, "command", command, receiver.entry);
      checkKnown("send", options, ["onRefused"]);
      const { onRefused } = options;
      if (onRefused !== undefined) check("command", onRefused);
      const argument = dataOf(command, given);
      const to = idOf(type, key);
      // Both ids are in the record and in the name of a row.
      wishes.bytes +=
        encodeLimited(argument, `the argument of ${command}`).length +
        3 * (id.length + to.length) +
        ROW_BYTES;
      wishes.messages.push({ from: id, to, command, argument, onRefused, isReturn: false, sentAt: now });
    },
  };
}

export function checkSize({ bytes }: Wishes): void {
  if (bytes > MOST_BYTES)
    throw new RangeError(
      "the effects and messages of one command would be larger than the limit of 32 MiB: spread them over several",
    );
}

/** Of two alarms with the same time, the older one runs first. */
export function withAlarm(alarms: readonly Alarm[], alarm: Alarm): Alarm[] {
  const others = alarms.filter(({ command }) => command !== alarm.command);
  return [...others, alarm].sort((a, b) => a.at - b.at);
}

export function checkName(type: string, kind: "command" | "effect", name: string, entry: CatalogEntry): void {
  const names = entry[`${kind}s`];
  if (names.includes(name)) return;
  throw new TypeError(
    `${type} has no ${kind} ${JSON.stringify(name)} in force: it has ${names.join(", ") || "none"}`,
  );
}

/** A copy, because the argument may be a view of the state. */
function dataOf(name: string, argument: unknown): unknown {
  if (argument === undefined) return undefined;
  const copy = copyOf(argument);
  checkData(copy, `the argument of ${name}`);
  return treeOf(copy);
}
