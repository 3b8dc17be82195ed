// The replicated state of all objects, and what each operation does to it.
// Rule: the log has the results of migrations, so no replica runs one here. A program with a corrected migration
// therefore gets the same state as one in which it fails.

import { assert, unreachable } from "../../base/assert.js";
import { copyOf } from "../../library/machine/copy.js";
import { stateIn } from "../../library/machine/json-state.js";
import { MachineMismatch, StateClosed, StateCorrupt } from "../../library/machine/machine.js";
import type { CommandContext } from "../../library/machine/named-functions.js";
import { Recording } from "../../library/machine/recording/recording.js";
import { APPLY_IS_ASYNC, isPromise } from "../../library/machine/synchronous.js";
import { type Alarm, effectRecord, limitedBytes, objectRecord, resultIdOf } from "../store/records.js";
import type { ObjectStore, StoredObject } from "../store/store.js";
import { CallSessions } from "./call-sessions.js";
import {
  type Catalog,
  type CatalogEntry,
  catalogAfter,
  checkCatalog,
  EMPTY_CATALOG,
  type Entries,
  shapeOf,
  sumOf,
} from "./catalog.js";
import { checkName, contextFor, type Draft, withAlarm } from "./draft.js";
import { typeIn } from "./ids.js";
import { ObjectFailed } from "./object-failed.js";
import type { Types } from "./object-type.js";
import {
  type Call,
  type Definition,
  type DueAlarm,
  type FailedEffect,
  isMark,
  type Migrated,
  type Operation,
  type RoutedCall,
} from "./operations.js";
import { type Packed, pack, refusalRecord, resultRecord, unpack } from "./outcomes.js";

const FIRST_RETRY_MS = 1000;
const LONGEST_RETRY_MS = 3_600_000;
const NO_ALARMS: readonly Alarm[] = [];

export interface BatchOutcome {
  readonly outcomes: readonly Packed[];
  /** The indexes of the calls that had no effect, and have no outcome. */
  readonly skipped: readonly number[];
}

/** The object must be migrated first. The command had no effect. */
export class Outdated extends Error {
  override readonly message = "the object must be migrated first";
}

/** One run of a program's command. */
interface Run {
  readonly id: string;
  readonly object: StoredObject | null;
  readonly alarms: readonly Alarm[];
  readonly command: string;
  readonly argument: unknown;
  /** Under which its result is kept, if it is. */
  readonly resultId: string | null;
  /** Its result is returned packed. */
  readonly isRouted?: boolean;
  /** The leader's time, if it is an alarm. */
  readonly time?: number;
}

export class Objects {
  readonly types: Types;
  /** What this program would put into the catalog. */
  readonly ownEntries: Entries;
  readonly ownSum: number;
  readonly sessions = new CallSessions();
  readonly recording = new Recording();
  catalog: Catalog = EMPTY_CATALOG;
  /** How many effects there have ever been. */
  effectCount = 0;
  /** Grows whenever the state may have changed in any way. It is not replicated. */
  changes = 0;
  /** Null unless the database is open. */
  openStore: ObjectStore | null = null;
  /** Null: any object may have changed. */
  onChange: (id: string | null) => void = () => {};

  constructor(types: Types) {
    this.types = types;
    this.ownEntries = new Map(Array.from(types, ([name, { entry }]) => [name, entry]));
    this.ownSum = sumOf(this.ownEntries);
  }

  get isOwnInForce(): boolean {
    return this.catalog.sum === this.ownSum;
  }

  get store(): ObjectStore {
    if (this.openStore === null) throw new StateClosed("the database of the objects is not open");
    return this.openStore;
  }

  /** Returns what the proposer gets. */
  execute(operation: Operation, context: CommandContext): unknown {
    if (!isMark(operation)) this.changes += 1;
    switch (operation.kind) {
      case "call":
        return this.#call(operation.call, context, false);
      case "routed":
        return this.#routed(operation.routed, context);
      case "batch":
        return this.#batch(operation.calls, context);
      case "alarm":
        return this.#alarm(operation.due, context);
      case "postpone":
        return this.#postpone(operation.due);
      case "migrate":
        return this.#migrate(operation.migrated);
      case "effectDone":
        return this.store.deleteEffect(operation.id);
      case "effectFailed":
        return this.#retryEffect(operation.failed);
      case "define":
        return this.#define(operation.definition);
      case "adopt":
        return this.#adopt(operation.catalog);
      default:
        return unreachable(operation);
    }
  }

  #define({ generation, entries }: Definition): void {
    if (generation === this.catalog.generation) this.#adopt(catalogAfter(this.catalog, entries));
  }

  /** With shards, the placement group decides on the catalog. */
  #adopt(catalog: Catalog): void {
    if (catalog.generation <= this.catalog.generation) return;
    checkCatalog(catalog, this.ownEntries);
    this.catalog = catalog;
    this.onChange(null);
  }

  /** A call that may arrive several times, through any member. A refusal is an outcome like any other. */
  #routed({ ticket, call }: RoutedCall, context: CommandContext): Packed {
    return this.sessions.once(ticket, context.now, () => {
      try {
        return this.#call(call, context, true) as Packed;
      } catch (error) {
        if (error instanceof Outdated || isFatal(error)) throw error;
        return refusalRecord(error);
      }
    });
  }

  /** The calls share the time and one sequence of random numbers. */
  #batch(calls: readonly RoutedCall[], context: CommandContext): BatchOutcome {
    const skipped: number[] = [];
    const outcomes = calls.map((call, i) => {
      try {
        return this.#routed(call, context);
      } catch (error) {
        if (isFatal(error)) throw error;
        skipped.push(i);
        return undefined;
      }
    });
    return { outcomes, skipped };
  }

  #call({ id, command, once, argument }: Call, context: CommandContext, isRouted: boolean): unknown {
    const { store } = this;
    const resultId = once === "" ? null : resultIdOf(id, command, once);
    const first = resultId === null ? null : store.result(resultId, context.now);
    if (first !== null) return isRouted ? first.slice() : unpack(first);
    const object = store.get(id);
    if (this.#isOutdated(id, object)) throw new Outdated();
    try {
      return this.#run(
        { id, object, alarms: object?.alarms ?? NO_ALARMS, command, argument, resultId, isRouted },
        context,
      );
    } catch (error) {
      if (resultId !== null && !isFatal(error)) this.#keep(id, resultId, refusalRecord(error), context);
      throw error;
    }
  }

  /** Runs the object's first alarm if it is due, and deletes it in the same step. */
  #alarm({ id, time: dueBy, only }: DueAlarm, context: CommandContext): void {
    // The leader's clock may have been set back during a migration.
    const time = Math.min(dueBy, context.now);
    const object = this.store.get(id);
    const [alarm, ...alarms] = object?.alarms ?? NO_ALARMS;
    if (alarm === undefined || alarm.at > time) return;
    if (only !== undefined && only !== alarm.command) return;
    if (this.#isOutdated(id, object)) throw new Outdated();
    const { command, argument } = alarm;
    try {
      this.#run({ id, object, alarms, command, argument: copyOf(argument), resultId: null, time }, context);
    } catch (error) {
      if (isFatal(error)) throw error;
      this.#postpone({ id, time });
      throw new ObjectFailed("ALARM_FAILED", id, `the alarm ${command}`, error);
    }
  }

  /** Counts a failure of the object's first alarm, if it is due. */
  #postpone({ id, time, only }: DueAlarm): void {
    const object = this.store.get(id);
    const alarm = object?.alarms[0];
    if (object === null || alarm === undefined || alarm.at > time) return;
    if (only !== undefined && only !== alarm.command) return;
    const { failures } = alarm;
    const alarms = withAlarm(object.alarms, {
      ...alarm,
      at: retryAt(time, failures),
      failures: failures + 1,
    });
    this.store.put(id, object, { ...object, alarms });
  }

  /** No command changes an outdated object, so its shape says whether it still has the state that was migrated. */
  #migrate({ id, from, to: shape, state }: Migrated): void {
    const object = this.store.get(id);
    if (object?.shape !== from) return;
    this.store.put(id, object, { shape, alarms: object.alarms, state: stateIn(state) as object });
    this.onChange(id);
  }

  #retryEffect({ id, time }: FailedEffect): void {
    const effect = this.store.effect(id);
    if (effect === null) return;
    const { failures } = effect;
    const record = effectRecord({ ...effect, failures: failures + 1 });
    this.store.putEffect(id, retryAt(time, failures), record);
  }

  #isOutdated(id: string, object: StoredObject | null): boolean {
    return object !== null && object.shape < shapeOf(this.#entryOf(id));
  }

  #entryOf(id: string): CatalogEntry {
    const entry = this.catalog.entries.get(typeIn(id));
    assert(entry !== undefined, "no call is proposed before its type is in the catalog");
    return entry;
  }

  /** If it throws, nothing has changed. */
  #run(
    { id, object, alarms, command, argument, resultId, isRouted, time = 0 }: Run,
    context: CommandContext,
  ): unknown {
    const { store } = this;
    const type = typeIn(id);
    const entry = this.#entryOf(id);
    checkName(id, "command", command, entry.commands);
    const method = this.types.get(type)?.commands.get(command);
    if (method === undefined) {
      throw new MachineMismatch(
        `the cluster runs the command ${command} of ${type}, which this program does not have: start a program that has it`,
      );
    }
    const draft: Draft = { alarms, effects: [], isRemoved: false, earliest: time };
    const state = object?.state ?? (stateIn(entry.initial) as object);
    const result = this.recording.run(state, (view) => {
      const given = method(view as never, argument as never, contextFor(draft, id, entry, context) as never);
      if (isPromise(given)) throw new TypeError(APPLY_IS_ASYNC);
      return given;
    });
    const value = { shape: shapeOf(entry), alarms: draft.alarms, state };
    let record: Uint8Array | null;
    let returned: unknown;
    try {
      record = draft.isRemoved ? null : objectRecord(value, limitedBytes);
      returned = isRouted ? pack(result, "the result of a command", limitedBytes) : result;
      if (resultId !== null)
        this.#keep(id, resultId, resultRecord(result, "the result of a call with once"), context);
    } catch (error) {
      store.reload(id);
      throw error;
    }
    if (record === null) store.delete(id, object);
    else store.put(id, object, value, record);
    for (const effect of draft.effects) store.putEffect(this.#effectId(context), 0, effect);
    this.onChange(id);
    return returned;
  }

  #keep(id: string, resultId: string, record: Uint8Array, { now }: CommandContext): void {
    this.store.putResult(resultId, Math.ceil(now + this.#entryOf(id).onceMs), record);
  }

  /** The count alone would repeat in another cluster, and after a restore. */
  #effectId({ now, random }: CommandContext): string {
    this.effectCount += 1;
    return [now, this.effectCount, random() * 2 ** 32].map((part) => Math.floor(part).toString(36)).join("-");
  }
}

function retryAt(time: number, failures: number): number {
  return Math.ceil(time + Math.min(FIRST_RETRY_MS * 2 ** failures, LONGEST_RETRY_MS));
}

/** Whether the error stops this replica. */
function isFatal(error: unknown): boolean {
  return error instanceof StateCorrupt || error instanceof MachineMismatch;
}
