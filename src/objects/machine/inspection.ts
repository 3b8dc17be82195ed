// Reads what an operator wants to see: an object as it is stored, and the work that waits in a Paxos group.
import { unreachable } from "../../base/assert.js";
import { stateIn } from "../../library/for-products/machines.js";
import {
  contentOf,
  DEAD_PREFIX,
  type DeadLetter,
  FAILURE_PREFIX,
  type Failure,
  failureIdOf,
  type Message,
  messagesIn,
  noteOf,
  type QueueTable,
  type WorkKind,
} from "../store/message-records.js";
import type { Alarm, Effect } from "../store/records.js";
import type { ObjectStore } from "../store/store.js";
import { idOf, keyIn, typeIn } from "./ids.js";
import type { Objects } from "./objects.js";
import type { Backlog, FailingWork, ObjectInspection, PendingWork, WorkBacklog } from "./pending-work.js";
import { timeInId } from "./run/pins.js";

/** A page ends after the object, effect or message with which it has this many items, or bytes of records. */
const PAGE = { items: 100, bytes: 1 << 20 };
/** How many failures a backlog shows. */
const EXAMPLES = 5;
/** How many objects a page of alarms looks at. */
const SEARCHED_OBJECTS = 2048;

/** The lists in which work waits. */
export type WorkList = "alarms" | "effects" | QueueTable | "failures" | "dead";

/** Where a page has ended. Only a message has a number. */
export interface Bookmark {
  readonly id: string;
  readonly number: number;
}

export const START: Bookmark = { id: "", number: 0 };

export interface WorkPage {
  readonly items: readonly PendingWork[];
  /** Null after the last page. */
  readonly next: Bookmark | null;
}

interface Found {
  readonly items: readonly PendingWork[];
  readonly bytes: number;
  readonly bookmark: Bookmark;
}

export function inspectObject({ store, catalog }: Objects, id: string): ObjectInspection {
  const object = store.get(id);
  const initial = catalog.entries.get(typeIn(id))?.initial;
  return {
    exists: object !== null,
    state: object?.state ?? (initial && stateIn(initial)),
    alarms: object?.alarms.map((alarm) => alarmWork(store, id, alarm)) ?? [],
    messages: contentOf(store, "inboxes", id)?.count ?? 0,
  };
}

export function workPage({ store }: Objects, { list, after }: { list: WorkList; after: Bookmark }): WorkPage {
  const items: PendingWork[] = [];
  let bytes = 0;
  for (const found of workIn(store, list, after)) {
    items.push(...found.items);
    bytes += found.bytes;
    if (items.length >= PAGE.items || bytes >= PAGE.bytes) return { items, next: found.bookmark };
  }
  return { items, next: null };
}

function workIn(store: ObjectStore, list: WorkList, after: Bookmark): Iterable<Found> {
  switch (list) {
    case "alarms":
      return alarmsIn(store, after);
    case "effects":
      return effectsIn(store, after);
    case "inboxes":
    case "channels":
      return queuedIn(store, list, after);
    case "failures":
      return failuresIn(store, after);
    case "dead":
      return deadLettersIn(store, after);
    default:
      return unreachable(list);
  }
}

/** By id, because in the order of their times, alarms that recur would come again and again. */
function* alarmsIn(store: ObjectStore, after: Bookmark): Generator<Found> {
  if (store.count("objects") === 0) return;
  for (const { id, due } of store.database.objects.rows.timesAfter(after.id, SEARCHED_OBJECTS)) {
    const alarms = due === null ? [] : (store.get(id)?.alarms ?? []);
    const bytes =
      PAGE.bytes / SEARCHED_OBJECTS + (due === null ? 0 : (store.row("objects", id)?.record.length ?? 0));
    yield { items: alarms.map((alarm) => alarmWork(store, id, alarm)), bytes, bookmark: { ...START, id } };
  }
}

function* effectsIn(store: ObjectStore, after: Bookmark): Generator<Found> {
  for (const id of store.database.effects.ids("", after.id, PAGE.items)) {
    const bytes = store.row("effects", id)?.record.length ?? 0;
    yield { items: effectWork(store, id), bytes, bookmark: { ...START, id } };
  }
}

function* queuedIn(store: ObjectStore, table: QueueTable, after: Bookmark): Generator<Found> {
  for (const id of [after.id, ...store.database[table].ids("", after.id, PAGE.items)]) {
    for (const queued of messagesIn(store, table, id, id === after.id ? after.number + 1 : 0)) {
      const items = [messageWork(store, queued.message)];
      yield { items, bytes: queued.record.length, bookmark: { ...START, id, number: queued.number } };
    }
  }
}

function* failuresIn(store: ObjectStore, after: Bookmark): Generator<Found> {
  for (const id of store.database.notes.ids(FAILURE_PREFIX, after.id, PAGE.items)) {
    const failure = noteOf<Failure>(store, id);
    const items = failure === null ? [] : failingWork(store, failure);
    // Each may have an argument of a mebibyte.
    yield { items, bytes: PAGE.bytes / 16, bookmark: { ...START, id } };
  }
}

function* deadLettersIn(store: ObjectStore, after: Bookmark): Generator<Found> {
  for (const { id, bytes } of store.database.notes.sizes(DEAD_PREFIX, after.id, PAGE.items)) {
    const letter = noteOf<DeadLetter>(store, id);
    const items =
      letter === null ? [] : [{ ...messageWork(store, letter.message), failures: 1, error: letter.error }];
    yield { items, bytes, bookmark: { ...START, id } };
  }
}

function failingWork(store: ObjectStore, { kind, object, id }: Failure): PendingWork[] {
  if (kind === "effect") return effectWork(store, id);
  if (kind === "alarm") {
    const alarms = store.get(object)?.alarms.filter(({ command }) => command === id) ?? [];
    return alarms.map((alarm) => alarmWork(store, object, alarm));
  }
  const [first] = messagesIn(store, "inboxes", object);
  return first === undefined ? [] : [messageWork(store, first.message)];
}

function named(store: ObjectStore, kind: WorkKind, object: string, id: string) {
  const { error = null, isSetAside } = noteOf<Failure>(store, failureIdOf({ kind, object, id })) ?? {};
  return { kind, type: typeIn(object), key: keyIn(object), id, error, ...(isSetAside && { isSetAside }) };
}

function alarmWork(
  store: ObjectStore,
  object: string,
  { command, at, failures, argument }: Alarm,
): PendingWork {
  return { ...named(store, "alarm", object, command), name: command, argument, at, failures, from: null };
}

function effectWork(store: ObjectStore, id: string): PendingWork[] {
  const effect: Effect | null = store.effect(id);
  if (effect === null) return [];
  const { object, name, argument, failures } = effect;
  return [{ ...named(store, "effect", object, id), name, argument, at: timeInId(id), failures, from: null }];
}

function messageWork(store: ObjectStore, { id, from, to, command, argument, sentAt }: Message): PendingWork {
  const work = named(store, "message", to, id);
  const failures = work.error === null ? 0 : (contentOf(store, "inboxes", to)?.failures ?? 0);
  const sender = { type: typeIn(from), key: keyIn(from) };
  return { ...work, name: command, argument, at: sentAt, failures, from: sender };
}

/** Apart from counting the failures and the dead letters, it reads few rows, however much is waiting. */
export function backlogOf({ store }: Objects): Backlog {
  const { objects, effects, messages, notes } = store.database;
  const of = (kind: WorkKind, pending: number, oldestAt: () => number | undefined): WorkBacklog =>
    pending === 0
      ? { pending, failing: 0, oldestAt: null }
      : { pending, failing: notes.countIds(`${FAILURE_PREFIX}["${kind}"`), oldestAt: oldestAt() ?? null };
  const examples = notes.ids(FAILURE_PREFIX, "", EXAMPLES).flatMap((id): FailingWork[] => {
    const failure = noteOf<Failure>(store, id);
    const work = failure === null ? [] : failingWork(store, failure);
    return work.map(({ argument: _, ...rest }) => rest);
  });
  const deadLetters = notes.countIds(DEAD_PREFIX);
  return {
    alarms: of("alarm", store.count("objects"), () => objects.nextDue(1)[0]?.due),
    effects: of("effect", store.count("effects"), () => effects.ids("", "", 1).map(timeInId)[0]),
    messages: of("message", store.count("messages"), () => messages.nextDue(1)[0]?.due),
    failing: examples,
    ...(deadLetters > 0 && { deadLetters }),
  };
}

/** The types of which objects are stored, and that this program does not have. */
export function lostTypes({ store, catalog, types }: Objects): string[] {
  return [...catalog.entries.keys()].filter((type) => {
    const prefix = idOf(type, "");
    return !types.has(type) && store.database.objects.ids(prefix, prefix, 1).length > 0;
  });
}

/** Those of `starts` with which the id of a pending effect begins. */
export function pendingEffects({ store }: Objects, starts: readonly string[]): string[] {
  return starts.filter((start) => store.database.effects.ids(start, "", 1).length > 0);
}
