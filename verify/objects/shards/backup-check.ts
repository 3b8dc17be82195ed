// What a restored backup must have: each object in a state that it has had, no older than any that a client knew when
// the backup began, with the alarms, results and unfinished effects of that state. Unless it has caveats, all objects
// have had these states at once.
import { stateIn } from "../../../src/library/machine/json-state.js";
import { idOf, keyIn, shardOf } from "../../../src/objects/machine/ids.js";
import type { ObjectStore } from "../../../src/objects/store/store.js";
import { demand } from "../../server/checks/answers.js";
import type { Call, Model, ModelAlarm } from "../model.js";
import { type Action, initialIn, KEYS, Release, type State, type TypeName, typesIn } from "../program.js";

const ALL = 10_000;

interface SavedObject {
  readonly type: TypeName;
  readonly key: string;
  readonly state: State;
  /** By command. */
  readonly alarms: ReadonlyMap<string, ModelAlarm>;
}

/** What a backup has, in the terms of the model. */
export interface Contents {
  readonly objects: SavedObject[];
  readonly effects: { readonly name: string; readonly key: string; readonly id: string }[];
  /** The calls of rooms whose results it has. */
  readonly answered: Set<Call>;
}

export class BackupCheck {
  /** It is complete when every shard has been checked. */
  readonly contents: Contents = { objects: [], effects: [], answered: new Set() };
  readonly #model: Model;
  readonly #begun: number;
  readonly #firstInstant: number;
  readonly #answered: readonly Call[];
  /** By the id of an object that may be older than clients knew it: the earliest position that it may have. */
  readonly #least = new Map<string, number>();

  /** Call this when the backup begins. */
  constructor(model: Model, now: number) {
    this.#model = model;
    this.#begun = now;
    this.#firstInstant = model.instant;
    this.#answered = [...model.calls.values()].filter(({ isAnswered }) => isAnswered);
  }

  /** The object's shard may lack its last commands. Call this before `shard`. */
  expectAtLeast(type: TypeName, key: string, position: number): void {
    this.#least.set(idOf(type, key), position);
  }

  shard(store: ObjectStore, shard: number, shards: number): void {
    const strays = new Set(store.database.objects.ids("", "", ALL));
    for (const type of typesIn(Release.withCarts)) {
      for (const key of KEYS.filter((one) => shardOf(idOf(type, one), shards) === shard)) {
        strays.delete(idOf(type, key));
        const { actions } = this.#object(store, type, key);
        // The results of carts expire, and their calls may then run again.
        if (type === "room") this.#results(store, key, actions);
        if (type === "room") this.#effects(store, actions);
      }
    }
    demand(strays.size === 0, () => `backsUp: shard ${shard} of ${shards} has ${[...strays]}`);
    for (const { id } of store.database.effects.nextDue(ALL)) {
      const { object, argument } = store.effect(id)!;
      this.contents.effects.push({ id, name: argument as string, key: keyIn(object) });
    }
  }

  /** Call this after the last shard. `relays` has the calls that effects make, by the names of the effects. */
  oneInstant(relays: ReadonlyMap<string, Call | null>): void {
    const model = this.#model;
    const { objects, effects, answered } = this.contents;
    const isAsAt = (instant: number, type: TypeName, key: string): boolean => {
      const { history, instants } = model.object(type, key);
      const saved = objects.find((one) => one.type === type && one.key === key);
      const position = instants.findLastIndex((at) => at <= instant);
      return history.has(position, saved?.state ?? initialIn(Release.first));
    };
    const fits = (instant: number): boolean =>
      typesIn(Release.withCarts).every((type) => KEYS.every((key) => isAsAt(instant, type, key)));
    let instant = this.#firstInstant;
    while (instant <= model.instant && !fits(instant)) instant += 1;
    demand(
      instant <= model.instant,
      () => `oneInstant: the objects never had these states at once: ${JSON.stringify(objects)}`,
    );
    for (const [name, call] of relays) {
      if (call === null) continue;
      const isPending = effects.some((effect) => effect.name === name);
      demand(
        isPending || answered.has(call) || model.instantOfEffect(name) > instant,
        () => `oneInstant: the effect ${name} is done, but its call, action ${call.action.id}, is lost`,
      );
      if (isPending && answered.has(call))
        model.reached.add("a backup has an effect that has called another object");
    }
  }

  #object(store: ObjectStore, type: TypeName, key: string): State {
    const { history, pastAlarms } = this.#model.object(type, key);
    const stored = store.get(idOf(type, key));
    const { state = initialIn(Release.first), shape = 1, alarms = [] } = stored ?? {};
    const answer = { state: state as State, version: shape };
    const least = this.#least.get(idOf(type, key)) ?? history.seenBy(this.#begun);
    const expected = pastAlarms[history.find("backsUp: the restore", answer, least)]!;
    const found = alarms.map(({ argument }) => (argument as Action).id);
    const isDue = store.database.objects.nextDue(ALL).some(({ id }) => id === idOf(type, key));
    demand(
      found.length === expected.length && expected.every((id) => isDue && found.includes(id)),
      () => `backsUp: ${history.name} has the alarms [${found}], but [${expected}] should be due`,
    );
    if (isDue) this.#model.reached.add("a restored object has an alarm");
    if (stored !== null) {
      const byCommand = new Map<string, ModelAlarm>();
      for (const { command, argument, at, failures } of alarms)
        byCommand.set(command, { id: (argument as Action).id, at, failures });
      this.contents.objects.push({ type, key, state: answer.state, alarms: byCommand });
    }
    return answer.state;
  }

  #results(store: ObjectStore, key: string, actions: readonly number[]): void {
    for (const call of this.#model.calls.values()) {
      const {
        type,
        command,
        once,
        action,
        executions: [first],
      } = call;
      if (type !== "room" || call.key !== key || once === undefined) continue;
      const record = store.row("results", JSON.stringify([idOf(type, key), command, once]))?.record ?? null;
      const kept = record && JSON.stringify(stateIn(record));
      const mustBeKept = this.#answered.includes(call) && !this.#least.has(idOf(type, key));
      demand(
        kept === null
          ? !mustBeKept && !actions.includes(action.id)
          : first !== undefined && (action.isTooLarge || kept.includes(first.text)),
        () => `backsUp: action ${action.id} has the result ${kept}, not ${first?.text}`,
      );
      if (kept === null) continue;
      this.contents.answered.add(call);
      this.#model.reached.add("a restored object has the result of a call");
    }
  }

  #effects(store: ObjectStore, actions: readonly number[]): void {
    const kept = store.database.effects.nextDue(ALL).map(({ id }) => `effect ${store.effect(id)!.argument}`);
    for (const name of this.#model.pending) {
      if (!actions.some((id) => name.includes(` of ${id} with `))) continue;
      demand(kept.includes(name), () => `backsUp: ${name} is lost`);
      this.#model.reached.add("a restored object has a pending effect");
    }
  }
}
