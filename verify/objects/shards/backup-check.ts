// What a restored backup must have: each object in a state that it has had, no older than any that a client knew when
// the backup began, with the alarms, results and unfinished effects of that state.
import { stateIn } from "../../../src/library/machine/json-state.js";
import { idOf, shardOf } from "../../../src/objects/machine/ids.js";
import type { ObjectStore } from "../../../src/objects/store/store.js";
import { demand } from "../../server/checks/answers.js";
import type { Call, Model } from "../model.js";
import { type Action, initialIn, KEYS, Release, type State, type TypeName, typesIn } from "../program.js";

const ALL = 10_000;

export class BackupCheck {
  readonly #model: Model;
  readonly #begun: number;
  readonly #answered: readonly Call[];

  /** Call this when the backup begins. */
  constructor(model: Model, now: number) {
    this.#model = model;
    this.#begun = now;
    this.#answered = [...model.calls.values()].filter(({ isAnswered }) => isAnswered);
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
  }

  #object(store: ObjectStore, type: TypeName, key: string): State {
    const { history, pastAlarms } = this.#model.object(type, key);
    const { state = initialIn(Release.first), shape = 1, alarms = [] } = store.get(idOf(type, key)) ?? {};
    const answer = { state: state as State, version: shape };
    const expected = pastAlarms[history.find("backsUp: the restore", answer, history.seenBy(this.#begun))]!;
    const found = alarms.map(({ argument }) => (argument as Action).id);
    const isDue = store.database.objects.nextDue(ALL).some(({ id }) => id === idOf(type, key));
    demand(
      found.length === expected.length && expected.every((id) => isDue && found.includes(id)),
      () => `backsUp: ${history.name} has the alarms [${found}], but [${expected}] should be due`,
    );
    if (isDue) this.#model.reached.add("a restored object has an alarm");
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
      const record = store.result(JSON.stringify([idOf(type, key), command, once]), first?.now ?? 0);
      const kept = record && JSON.stringify(stateIn(record));
      demand(
        kept === null
          ? !this.#answered.includes(call) && !actions.includes(action.id)
          : first !== undefined && (action.isTooLarge || kept.includes(first.text)),
        () => `backsUp: action ${action.id} has the result ${kept}, not ${first?.text}`,
      );
      if (kept !== null) this.#model.reached.add("a restored object has the result of a call");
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
