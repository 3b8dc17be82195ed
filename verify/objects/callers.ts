// Sends random commands, repeats those with `once` through any node, and checks what the callers are told.

import { CommandRefused, isBusy, NoSpace, OutcomeUnknown } from "../../src/library/replica/calls/errors.js";
import { type EffectContext, ObjectFailed } from "../../src/objects/index.js";
import type { Dice } from "../dice.js";
import { demand } from "../server/checks/answers.js";
import { Actions } from "./actions.js";
import type { Cluster } from "./cluster.js";
import { fits } from "./mail.js";
import type { Call, Execution } from "./model.js";
import type { Running } from "./node-machine.js";
import {
  type Action,
  type Address,
  addressesIn,
  commandsIn,
  Declined,
  hasCommand,
  KEYS,
  ONCE_MS,
  Release,
  type Send,
  type TypeName,
  typesIn,
  UNLUCKY_KEY,
  versionIn,
} from "./program.js";

const CHAIN_LENGTH = 6;

/**
 * Throws the error, unless a client of this node and object must expect it. `isRouted`: another node may have served.
 */
export function tolerate(
  cluster: Cluster,
  { release }: Running,
  key: string,
  error: unknown,
  isRouted = cluster.isRouted,
): void {
  const { model, mayLackSpace } = cluster;
  // An older node passes its requests on to one with the migration.
  const mayMeetIt = release <= Release.badMigration || isRouted;
  const isBlocked = mayMeetIt && cluster.newestRelease >= Release.badMigration && key === UNLUCKY_KEY;
  if (isBlocked && error instanceof ObjectFailed && error.code === "MIGRATION_FAILED")
    model.reached.add("a migration fails");
  else if (mayLackSpace && error instanceof NoSpace) model.reached.add("full disks refuse a call");
  else if (!isBusy(error)) throw error;
  else if ("missingCommand" in (error as Error)) model.reached.add("the leader lacks a command");
  else if (/not in force/.test(String(error))) model.reached.add("a command is not in force yet");
}

interface Manner {
  /** It is not aborted. */
  readonly isPatient?: boolean;
  /** Those of the effect that makes the call. */
  readonly objects?: EffectContext["objects"];
}

type Told = { readonly result: unknown } | { readonly error: Error };

export class Callers {
  readonly #cluster: Cluster;
  readonly #dice: Dice;
  readonly #actions: Actions;
  readonly #repeatable: Call[] = [];
  readonly #repeated = new Set<Call>();
  /** With one shard: the calls of each node that must run in order, in the order in which they were made. */
  readonly #ordered = new Map<Running, Call[]>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#dice = cluster.site.dice.fork("callers");
    this.#actions = new Actions(cluster.site);
  }

  /** Resolves with whether the command was answered. */
  call(running: Running, givenType?: TypeName, givenKey?: string): Promise<boolean> {
    const dice = this.#dice;
    const type = givenType ?? dice.pick(typesIn(running.release));
    const key = givenKey ?? dice.pick(KEYS);
    const command = dice.pick(commandsIn(givenKey === undefined ? running.release : Release.first));
    // Other objects and commands have the same ids.
    const earlier = this.#repeatable.filter(
      (call) => call.type === type && call.key === key && call.command === command,
    );
    const once = dice.chance(0.5) ? `call ${earlier.length}` : undefined;
    const call = this.draw({ type, key }, command, once);
    if (once !== undefined) this.#repeatable.push(call);
    else if (!this.#cluster.isRouted && hasCommand(Release.first, call))
      this.#ordered.set(running, [...(this.#ordered.get(running) ?? []), call]);
    return this.send(running, call, { isPatient: givenKey !== undefined });
  }

  /** A call with a random action, which has not been sent yet. `effect` is as in `Call`. */
  draw(address: Address, command: string, once: string | undefined, effect?: string): Call {
    const at = this.#cluster.site.log.time.wallNow();
    const action = this.#actions.draw({ ...address, kind: "call", command, at });
    return this.#register({ ...address, command, once, action, ...(effect !== undefined && { effect }) });
  }

  /** A call of a room that is slow itself, or causes an alarm or a message that is. */
  drawSlow(
    key: string,
    slowness: NonNullable<Action["slowness"]>,
    kind: "call" | "alarm" | "message",
    command = "two",
    once?: string,
  ): Call {
    const { log } = this.#cluster.site;
    const dice = this.#dice;
    const actions = this.#actions;
    const slow = { ...actions.plain(), slowness };
    const step =
      kind === "alarm"
        ? ({ kind: "schedule", command: "two", at: log.time.wallNow(), action: slow } as const)
        : actions.send({ type: "room", key: dice.pick(KEYS) }, "two", slow, 0);
    const action = kind === "call" ? slow : actions.plain([step]);
    return this.#register({ type: "room", key, command, once, action });
  }

  /** A room sends a message to every object, so that one which is blocked gets its own before others do. */
  sendToAll(running: Running): Promise<void> {
    const actions = this.#actions;
    const receivers = addressesIn(Release.withCarts).toReversed();
    const steps = receivers.map((to, number) => actions.send(to, "one", actions.plain(), number));
    return this.#sendMessages(running, steps);
  }

  /** For a while after it resolves, messages are at all stages of their way. */
  startChains(running: Running): Promise<void> {
    const steps = [0, 1, 2].flatMap((number) => this.#actions.chain(CHAIN_LENGTH, number));
    return this.#sendMessages(running, steps);
  }

  async #sendMessages(running: Running, steps: readonly Send[]): Promise<void> {
    const sender = { type: "room", key: KEYS[0]! } as const;
    const action = this.#actions.plain(steps);
    const call = this.#register({ ...sender, command: "one", once: undefined, action });
    await this.send(running, call, { isPatient: true });
  }

  #register(given: Omit<Call, "attempts" | "executions">): Call {
    const call = { ...given, attempts: 0, executions: [] };
    this.#cluster.model.calls.set(call.action.id, call);
    return call;
  }

  /** Goes on with the calls of an earlier cluster. `inherited` says what has become of each in this one. */
  continueFrom(earlier: Callers, inherited: (call: Call) => Call): void {
    this.#actions.count = earlier.#actions.count;
    this.#repeatable.push(...earlier.#repeatable.map(inherited));
  }

  async repeat(running: Running): Promise<void> {
    const dice = this.#dice;
    const known = this.#repeatable.filter((call) => hasCommand(running.release, call));
    if (known.length === 0) return;
    const call = dice.pick(known.slice(-dice.choose("repeatsAmongLast", [1, 5, 100])));
    this.#repeated.add(call);
    await this.send(running, call);
  }

  /** Resolves with whether the command was answered. */
  async send(running: Running, call: Call, manner: Manner = {}): Promise<boolean> {
    const { model, site, isRouted } = this.#cluster;
    const { type, key, action, executions } = call;
    const before = executions.length;
    const { restores } = running.machine;
    const hasExpired = this.#hasExpired(call);
    const told = await this.#attempt(running, call, manner);
    if (told === null) return false;
    const execution = executions.slice(Math.max(0, before - 1)).find((one) => isOutcomeOf(one, told))!;
    const text = "error" in told ? `throws "${told.error.message}"` : `returns "${told.result}"`;
    demand(
      execution !== undefined,
      () => `toldTheTruth: action ${action.id} ${text} after ${JSON.stringify(executions)}`,
    );
    call.isAnswered = true;
    model.object(type, key).history.see(execution.position, site.log.now);
    if (executions.length === before) {
      demand(!hasExpired, () => `resultsExpire: action ${action.id} gets a result that has expired`);
      model.reached.add(`a repeated call gets the first ${"error" in told ? "refusal" : "result"}`);
      if (call.effect !== undefined && site.log.time.wallNow() > execution.now + ONCE_MS[type])
        model.reached.add("an effect gets the first result after onceMs");
    }
    if (isRouted) return true;
    // A kept result is plain data, whether it comes from an earlier call or with a snapshot.
    const isFirst = call.effect === undefined && !this.#repeated.has(call);
    if (isFirst && running.machine.restores === restores) this.#checkClass(running, call, execution, told);
    this.#checkOrder(running, call, execution);
    if (this.#dice.chance(0.2)) await this.#checkLocalRead(running, call, execution);
    return true;
  }

  /** Whether the log of the call's object is known to have passed the time until which its result is kept. */
  #hasExpired({ type, key, effect, executions }: Call): boolean {
    const { model, isRouted } = this.#cluster;
    const last = executions.at(-1);
    if (last === undefined || effect !== undefined) return false;
    const expiry = Math.ceil(last.now + ONCE_MS[type]);
    return [...model.calls.values()]
      .filter((other) => !isRouted || (other.type === type && other.key === key))
      .some((other) => other.executions.some(({ now }) => now >= expiry));
  }

  /** Resolves with null if the command was not answered. */
  async #attempt(running: Running, call: Call, { isPatient, objects }: Manner): Promise<Told | null> {
    const dice = this.#dice;
    const { type, key, command, action, once, executions } = call;
    const impatience = new AbortController();
    const { signal } = impatience;
    if (!isPatient && dice.chance(0.2))
      running.process.life.after(dice.below(dice.pick([3, 500])), () => impatience.abort());
    call.attempts += 1;
    try {
      const answer =
        objects === undefined
          ? running.node.objects[type]!.get(key).commands[command]!(action, { once, signal })
          : objects[type]!.get(key).commands[command]!(action, { once: once! });
      return { result: await answer };
    } catch (error) {
      if (error instanceof CommandRefused) return { error: error.cause as Error };
      if (error !== signal.reason) tolerate(this.#cluster, running, key, error, true);
      if (!(error instanceof OutcomeUnknown)) call.attempts -= 1;
      demand(
        executions.length <= call.attempts,
        () => `toldTheTruth: action ${action.id} has run despite ${error}`,
      );
      return null;
    }
  }

  #checkClass({ release }: Running, { action }: Call, { failure, version }: Execution, told: Told): void {
    if (!("error" in told) || typeof failure !== "object") return;
    // A node cannot run the command again on a state that its program does not expect.
    if (version !== versionIn(release)) return;
    demand(
      told.error instanceof Declined,
      () => `keepsClasses: the error of action ${action.id} is a plain ${told.error.name}`,
    );
    this.#cluster.model.reached.add("an error keeps its class");
  }

  /** A call that was given up may still run at any time. */
  #checkOrder(running: Running, call: Call, { order }: Execution): void {
    const calls = this.#ordered.get(running) ?? [];
    const place = calls.indexOf(call);
    if (place < 0) return;
    for (const [i, { isAnswered, executions, action }] of calls.entries())
      demand(
        !isAnswered || Math.sign(executions[0]!.order - order) === Math.sign(i - place),
        () => `callsInOrder: the actions ${action.id} and ${call.action.id} of one node have changed places`,
      );
  }

  async #checkLocalRead(running: Running, { type, key }: Call, { position }: Execution): Promise<void> {
    const { history } = this.#cluster.model.object(type, key);
    try {
      const answer = await running.node.objects[type]!.get(key).queries.state(undefined, { local: true });
      history.find("readsOwnCalls: a local query", answer, position);
    } catch (error) {
      tolerate(this.#cluster, running, key, error);
    }
  }
}

function isOutcomeOf({ failure, text }: Execution, told: Told): boolean {
  return "error" in told
    ? failure !== null && fits(failure, told.error)
    : failure === null && told.result === text;
}
