// The program under test, in five releases. Its commands do what their argument says, and tell an observer about it.
// No two processes run the same code: each has an edition with its own fee and its own random numbers.
import { type EffectContext, jsonObject, type ObjectContext, type Refusal } from "../../src/objects/index.js";

/** Each has what the earlier ones have. */
export const Release = { first: 0, withCarts: 1, badMigration: 2, corrected: 3, secondMigration: 4 } as const;
/** The last two have another order in UTF-16 than in UTF-8. */
export const KEYS = ["a", "a/b", "b", "\uff5e", "\u{1f6d2}"];
/** The object on which the bad migration fails. */
export const UNLUCKY_KEY = "b";
export const ONCE_MS = { room: 86_400_000, cart: 1500 };
/** A time that never comes, and a duration that never ends. `Infinity` is not JSON. */
export const FOR_EVER = Number.MAX_SAFE_INTEGER;
/** The command that is told of a refused message. */
export const REFUND = "refund";
const TOO_LARGE = "x".repeat(1 << 20);

export type TypeName = keyof typeof ONCE_MS;

export interface Address {
  readonly type: TypeName;
  readonly key: string;
}

export interface State {
  /** The release whose `initial` it has come from. */
  origin: number;
  /** Each migration adds one. */
  shape: number;
  /** The ids of the actions that have changed it. */
  actions: number[];
  /** It may be negative. */
  cents: number;
  padding?: string;
}

export interface Send extends Address {
  readonly kind: "send";
  readonly number: number;
  readonly command: string;
  readonly action: Action;
  readonly wantsRefund: boolean;
}

export type Step =
  | { readonly kind: "schedule"; readonly command: string; readonly at: number; readonly action: Action }
  | { readonly kind: "cancel"; readonly command: string }
  | { readonly kind: "effect"; readonly number: number }
  | Send
  | { readonly kind: "remove" };

/** The argument of every call, alarm and message. */
export interface Action {
  readonly id: number;
  readonly steps: readonly Step[];
  /** Before this time it fails after its steps: it throws, or makes the object too large. */
  readonly failsUntil: number;
  readonly isTooLarge: boolean;
  /** For how long it keeps the thread busy, if it runs before the time `until`. */
  readonly slowness?: { readonly ms: number; readonly until: number };
  /** What a message takes from its sender to its receiver. */
  readonly cents?: number;
  readonly refundFailsUntil?: number;
  /** The name of a message, which its sender adds. No two have the same. */
  readonly message?: string;
}

/** One call of a command's function. */
export interface Invocation extends Address, Pick<ObjectContext, "now" | "version"> {
  readonly command: string;
  readonly action: Action;
  /** What a refund is given. */
  readonly refusal: Refusal<Action> | null;
  readonly before: State;
  /** What it returns or throws. No two executions have the same. */
  readonly text: string;
  readonly release: number;
  readonly fee: number;
  /** A time limit has ended it. */
  isStopped: boolean;
  /** That was only because its machine was paused. */
  isPaused?: boolean;
}

export interface Edition {
  readonly release: number;
  /** No two have the same. */
  readonly name: string;
  /** What each command costs its object. */
  readonly fee: number;
  random(): number;
}

export interface Observer {
  /** Called after the steps. It throws if the command is stopped. */
  onCommand(invocation: Invocation): void;
  /** A query has got a state that its release does not expect. */
  onWrongShape?(text: string): void;
  onEffect(name: string, context: EffectContext): Promise<void>;
}

/** What a command throws. */
export class Declined extends Error {}

export const typesIn = (release: number): TypeName[] =>
  release < Release.withCarts ? ["room"] : ["room", "cart"];
/** Those that take an action. */
export const commandsIn = (release: number): string[] => [
  "one",
  "two",
  ...(release < Release.withCarts ? [] : ["three"]),
];
export const versionIn = (release: number): number =>
  1 + Number(release >= Release.badMigration) + Number(release >= Release.secondMigration);
export const addressesIn = (release: number): Address[] =>
  typesIn(release).flatMap((type) => KEYS.map((key) => ({ type, key })));
export const nameOf = ({ type, key }: { readonly type: string; readonly key: string }): string =>
  `${type} ${key}`;

export function hasCommand(release: number, { type, command }: { type: TypeName; command: string }): boolean {
  return typesIn(release).includes(type) && [...commandsIn(release), REFUND].includes(command);
}

/** The correction changes only a function, and so leaves the catalog as it is. */
export function initialIn(release: number): State {
  return {
    origin: release === Release.corrected ? Release.badMigration : release,
    shape: versionIn(release),
    actions: [],
    cents: 0,
  };
}

/** The name of an effect or a message. `text` is that of the invocation. */
export const nameOfStep = ({ number }: { readonly number: number }, text: string): string =>
  `${number} of ${text}`;

/** What the refund of a message does. */
export function refundOf({ id, cents = 0, refundFailsUntil = 0, message }: Action): Action {
  const name = `the refusal of ${message}`;
  return { id: -id, steps: [], failsUntil: refundFailsUntil, isTooLarge: false, cents, message: name };
}

export function actionIn(command: string, argument: unknown): Action {
  return command === REFUND ? refundOf((argument as Refusal<Action>).message.argument) : (argument as Action);
}

const copyOf = (state: State): State => ({ ...state, actions: [...state.actions] });

function take(step: Step, state: State, context: ObjectContext, { text, release }: Invocation): void {
  if (step.kind === "schedule") context.schedule(step.command, step.at, step.action);
  else if (step.kind === "cancel") context.cancel(step.command);
  else if (step.kind === "effect") context.effect("send", nameOfStep(step, text));
  else if (step.kind === "remove") context.remove();
  else if (hasCommand(release, step)) {
    const { type, key, command, action, wantsRefund } = step;
    state.cents -= action.cents ?? 0;
    const argument: Action = { ...action, message: nameOfStep(step, text) };
    context.send(type, key, command, argument, { onRefused: wantsRefund ? REFUND : undefined });
  }
}

function typeOf(type: TypeName, edition: Edition, observer: Observer) {
  const { release } = edition;
  const commandOf = (command: string) => (state: State, argument: unknown, context: ObjectContext) => {
    const { key, now, version } = context;
    const action = actionIn(command, argument);
    const refusal = command === REFUND ? (argument as Refusal<Action>) : null;
    const { fee } = edition;
    const text = `${action.id} with ${context.random()} and ${edition.random()}`;
    const given = { type, key, now, version, command, action, refusal, before: copyOf(state) };
    const invocation: Invocation = { ...given, text, release, fee, isStopped: false };
    state.actions.push(action.id);
    state.cents += (action.cents ?? 0) - fee;
    for (const step of action.steps) take(step, state, context, invocation);
    observer.onCommand(invocation);
    if (now >= action.failsUntil) return text;
    if (!action.isTooLarge) throw new Declined(text);
    state.padding = TOO_LARGE;
    return text;
  };
  const migrate = (state: State, { key }: { key: string }): void => {
    state.shape += 1;
    if (release === Release.badMigration && key === UNLUCKY_KEY) throw new Error("a bad migration");
  };
  return jsonObject({
    initial: initialIn(release),
    commands: Object.fromEntries([...commandsIn(release), REFUND].map((name) => [name, commandOf(name)])),
    queries: {
      state(state, _: undefined, { version }): Answer & { readonly edition: string } {
        if (state.shape !== versionIn(release))
          observer.onWrongShape?.(`a query of release ${release} gets the shape ${state.shape}`);
        return { state: copyOf(state), version, edition: edition.name };
      },
    },
    effects: { send: observer.onEffect },
    migrations: Object.fromEntries(
      [2, 3].filter((to) => to <= versionIn(release)).map((to) => [to, migrate]),
    ),
    onceMs: ONCE_MS[type],
  });
}

export interface Answer {
  readonly state: State;
  readonly version: number;
}

export type Program = Record<string, ReturnType<typeof typeOf>>;

export function programOf(edition: Edition, observer: Observer): Program {
  return Object.fromEntries(typesIn(edition.release).map((type) => [type, typeOf(type, edition, observer)]));
}

/** The last release, for a tool that only executes logs. */
export function offlineProgram(): Program {
  const edition = { release: Release.secondMigration, name: "offline", fee: 0, random: () => 0 };
  return programOf(edition, { onCommand() {}, async onEffect() {} });
}
