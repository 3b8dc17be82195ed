// What a restored backup must have: each object in a state that it has had, no older than any that a client knew when
// the backup began, with the alarms, results and unfinished effects of that state, and its messages in order. Unless it
// has caveats, all objects have had these states at once, and exactly these messages were on their way then.
import { isDeepStrictEqual } from "node:util";
import { stateIn } from "../../../src/library/machine/json-state.js";
import { idOf, keyIn, shardOf, typeIn } from "../../../src/objects/machine/ids.js";
import { messagesIn } from "../../../src/objects/store/message-records.js";
import type { ObjectStore } from "../../../src/objects/store/store.js";
import { demand } from "../../server/checks/answers.js";
import { isBetweenSame, type ModelMessage } from "../mail.js";
import type { Call, Execution, Model, ModelAlarm } from "../model.js";
import {
  type Action,
  type Address,
  actionIn,
  addressesIn,
  initialIn,
  nameOf,
  Release,
  type State,
  type TypeName,
} from "../program.js";

const ALL = 10_000;
const ADDRESSES = addressesIn(Release.withCarts);

interface SavedObject extends Address {
  readonly state: State;
  /** By command. */
  readonly alarms: ReadonlyMap<string, ModelAlarm>;
}

/** What a backup has, in the terms of the model. */
export interface Contents {
  readonly objects: SavedObject[];
  readonly effects: (Address & { readonly name: string; readonly id: string })[];
  /** Those for one object are in the order of its inbox. */
  readonly messages: ModelMessage[];
  /** The calls whose results it has, unless these soon expire. */
  readonly answered: Map<Call, Execution>;
}

export class BackupCheck {
  /** It is complete when every shard has been checked. */
  readonly contents: Contents = { objects: [], effects: [], messages: [], answered: new Map() };
  readonly #model: Model;
  readonly #begun: number;
  readonly #firstInstant: number;
  readonly #answered: readonly Call[];
  /** By the id of an object that may be older than clients knew it: the earliest position that it may have. */
  readonly #least = new Map<string, number>();
  /** By the name of an object: the positions of its history that it may have been saved at. */
  readonly #positions = new Map<string, readonly number[]>();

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
    const { objects, inboxes, channels, effects } = store.database;
    const strays = new Set([objects, inboxes, channels].flatMap((table) => table.ids("", "", ALL)));
    for (const { id } of effects.nextDue(ALL)) {
      const { object, argument } = store.effect(id)!;
      const address = { type: typeIn(object) as TypeName, key: keyIn(object) };
      this.contents.effects.push({ ...address, id, name: argument as string });
    }
    for (const address of ADDRESSES) {
      const id = idOf(address.type, address.key);
      if (shardOf(id, shards) !== shard) continue;
      strays.delete(id);
      const { actions } = this.#object(store, address);
      this.#results(store, address, actions);
      this.#effects(address);
      this.#messages(store, address);
    }
    demand(strays.size === 0, () => `backsUp: shard ${shard} of ${shards} has ${[...strays]}`);
  }

  /** Call this after the last shard. `relays` has the calls that effects make, by the names of the effects. */
  oneInstant(relays: ReadonlyMap<string, Call | null>): void {
    const model = this.#model;
    const { objects, effects, messages, answered } = this.contents;
    const instant = this.#instant();
    const cents = [...objects.map(({ state }) => state), ...messages.map(({ action }) => action)].reduce(
      (sum, holder) => sum + (holder.cents ?? 0),
      0,
    );
    demand(
      cents === model.centsAt(instant),
      () => `conservesMoney: the backup has ${cents} cents, not ${model.centsAt(instant)}`,
    );
    for (const [name, call] of relays) {
      const effect = model.effects.get(name);
      if (call === null || effect === undefined || effect.instant > instant || effect.isCanceled) continue;
      const isPending = effects.some((one) => one.name === name);
      const { id } = call.action;
      if (isPending && answered.has(call))
        model.reached.add("a backup has an effect that has called another object");
      else if (isPending) {
        const hasRun = objects.some(({ state }) => state.actions.includes(id));
        demand(
          !hasRun,
          () => `oneInstant: the effect ${name} is pending, but the result of its action ${id} is not kept`,
        );
      } else
        demand(
          answered.has(call) || call.type === "cart",
          () => `oneInstant: the effect ${name} is done, but its call, action ${id}, is lost`,
        );
    }
  }

  /** The first at which the model was as the backup is. */
  #instant(): number {
    const model = this.#model;
    const { objects, messages } = this.contents;
    const hasStatesOf = (instant: number): boolean =>
      ADDRESSES.every(({ type, key }) => {
        const position = model.object(type, key).instants.findLastIndex((at) => at <= instant);
        return this.#positions.get(nameOf({ type, key }))!.includes(position);
      });
    const namesOf = (some: readonly ModelMessage[]): string[] => some.map(({ name }) => name).sort();
    const messagesAt = (instant: number): string[] =>
      namesOf([...model.mail.all.values()].filter((one) => one.sentAt <= instant && instant < one.endedAt));
    const length = model.instant - this.#firstInstant + 1;
    const instants = Array.from({ length }, (_, i) => this.#firstInstant + i).filter(hasStatesOf);
    demand(
      instants.length > 0,
      () => `oneInstant: the objects never had these states at once: ${JSON.stringify(objects)}`,
    );
    const instant = instants.find((one) => isDeepStrictEqual(messagesAt(one), namesOf(messages)));
    demand(
      instant !== undefined,
      () =>
        `oneInstant: the backup has the messages [${namesOf(messages)}], not [${messagesAt(instants[0]!)}]`,
    );
    return instant!;
  }

  #object(store: ObjectStore, { type, key }: Address): State {
    const { history, pastAlarms } = this.#model.object(type, key);
    const stored = store.get(idOf(type, key));
    const { state = initialIn(Release.first), shape = 1, alarms = [] } = stored ?? {};
    const answer = { state: state as State, version: shape };
    const least = this.#least.get(idOf(type, key)) ?? history.seenBy(this.#begun);
    const first = history.find("backsUp: the restore", answer, least);
    const found = new Set(alarms.map(({ argument }) => (argument as Action).id));
    const isDue = store.database.objects.nextDue(ALL).some(({ id }) => id === idOf(type, key));
    // An operator can cancel an alarm, which leaves the state as it is.
    const positions = [...pastAlarms.keys()].filter(
      (at) =>
        at >= first && history.has(at, answer.state) && isDeepStrictEqual(new Set(pastAlarms[at]), found),
    );
    demand(
      positions.length > 0 && isDue === found.size > 0,
      () =>
        `backsUp: ${history.name} has the alarms [${[...found]}], but [${pastAlarms[first]}] should be due`,
    );
    this.#positions.set(history.name, positions);
    if (isDue) this.#model.reached.add("a restored object has an alarm");
    if (stored !== null) {
      const byCommand = new Map<string, ModelAlarm>();
      for (const { command, argument, at, failures } of alarms)
        byCommand.set(command, { id: (argument as Action).id, at, failures });
      this.contents.objects.push({ type, key, state: answer.state, alarms: byCommand });
    }
    return answer.state;
  }

  #results(store: ObjectStore, { type, key }: Address, actions: readonly number[]): void {
    for (const call of this.#model.calls.values()) {
      const { command, once, action, executions } = call;
      if (call.type !== type || call.key !== key || once === undefined) continue;
      const row = store.row("results", JSON.stringify([idOf(type, key), command, once]));
      // The results of carts expire, and their calls may then run again, unless they are kept for an effect.
      if (type === "cart" && row?.due !== null) continue;
      const kept = row && JSON.stringify(stateIn(row.record));
      const execution = executions.findLast(({ text }) => action.isTooLarge || kept?.includes(text));
      const mustBeKept = this.#answered.includes(call) && !this.#least.has(idOf(type, key));
      demand(
        kept === null ? !mustBeKept && !actions.includes(action.id) : execution !== undefined,
        () => `backsUp: action ${action.id} has the result ${kept}, not ${executions[0]?.text}`,
      );
      if (kept === null) continue;
      this.contents.answered.set(call, execution!);
      this.#model.reached.add("a restored object has the result of a call");
    }
  }

  #effects(address: Address): void {
    const { history, instants } = this.#model.object(address.type, address.key);
    const savedAt = instants[this.#positions.get(history.name)![0]!]!;
    for (const [name, effect] of this.#model.effects) {
      if (effect.isDone || nameOf(effect) !== history.name || effect.instant > savedAt) continue;
      demand(
        this.contents.effects.some((saved) => saved.name === name),
        () => `backsUp: the effect ${name} is lost`,
      );
      this.#model.reached.add("a restored object has a pending effect");
    }
  }

  #messages(store: ObjectStore, address: Address): void {
    const { all } = this.#model.mail;
    const { messages } = this.contents;
    const order = [...all.values()];
    for (const { message: saved } of messagesIn(store, "inboxes", idOf(address.type, address.key))) {
      const name = actionIn(saved.command, saved.argument).message!;
      const message = all.get(name)!;
      demand(
        message !== undefined && nameOf(message.to) === nameOf(address),
        () => `backsUp: ${nameOf(address)} has the message ${name}, which was not sent to it`,
      );
      const previous = messages.findLast((other) => isBetweenSame(other, message));
      demand(
        previous === undefined || order.indexOf(previous) < order.indexOf(message),
        () => `backsUp: the message ${name} follows ${previous!.name}`,
      );
      messages.push(message);
      this.#model.reached.add("a restored object has a message");
    }
  }
}
