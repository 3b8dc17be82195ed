// `jsonObject`: the definition of a type of object. It holds no state, so any number of nodes can share it.
import type { PlatformSignal } from "../../base/cancel.js";
import type {
  AnyFunctions,
  CallOf,
  CheckedCommands,
  CheckedNames,
  CommandContext,
  QueryContext,
} from "../../library/for-products/machines.js";
import type { ErrorFields } from "./formats/value.js";
import { ObjectType } from "./object-type.js";

/** What a command may use besides the state and its argument. If it throws, none of these calls has an effect. */
export interface ObjectContext extends CommandContext {
  readonly key: string;
  /**
   * Sets an alarm: the cluster runs this command of the object once, at a time in milliseconds since 1970. Replaces the
   * earlier alarm for the same command.
   */
  readonly schedule: (command: string, at: number, argument?: unknown) => void;
  /** Deletes the alarm for this command, if there is one. */
  readonly cancel: (command: string) => void;
  /** Deletes the object and its alarms when the command ends. It is then its `initial` again. */
  readonly remove: () => void;
  /** Has the leader call this function of `effects` after the command, at least once. */
  readonly effect: (name: string, argument?: unknown) => void;
  /**
   * `send(type, key, command, argument, { onRefused })` has the cluster run a command of another object, or of this
   * one: exactly once, and in the order in which this object has sent its messages to that one. `declaredObject`
   * gives it types.
   */
  readonly send?: Undeclared;
}

/**
 * The compiler knows the other objects only from a declaration. A member of this type is always there. It is optional
 * so that a test can make a context without it, and only `any` can then be used without a check.
 */
type Undeclared = any;

export interface SendOptions<Command extends string = string> {
  /**
   * A command of the sender, which gets a `Refusal` if the receiver throws. Without it, the message is then kept as a
   * dead letter.
   */
  readonly onRefused?: Command | undefined;
}

/** The argument of an `onRefused` command. */
export interface Refusal<Argument = unknown> {
  /** As it was given to `send`. */
  readonly message: {
    readonly type: string;
    readonly key: string;
    readonly command: string;
    readonly argument: Argument;
  };
  /** What the receiver threw. If an operator has canceled the message, its `code` is `CANCELED`. */
  readonly error: ErrorFields;
}

export interface ObjectQueryContext extends QueryContext {
  readonly key: string;
}

export interface EffectContext {
  readonly key: string;
  /** The same in every attempt, and different for every effect: use it as an idempotency key. */
  readonly id: string;
  /** Aborted after a minute, and when this node no longer leads. */
  readonly signal: PlatformSignal;
  /**
   * Like `node.objects`, but only with commands and queries. Pass `id` as `once`, because an effect may run again.
   * `declaredObject` gives it types.
   */
  readonly objects?: Undeclared;
}

export type ObjectCommands<State> = Readonly<
  Record<string, (state: State, argument: never, context: ObjectContext) => unknown>
>;
export type ObjectQueries<State> = Readonly<
  Record<string, (state: State, argument: never, context: ObjectQueryContext) => unknown>
>;

/** A type of object, such as a cart. */
export interface JsonObject<State, Commands extends AnyFunctions, Queries extends AnyFunctions> {
  /** The state of an object that has had no command. It is copied. */
  readonly initial: State;
  /**
   * `(state, argument, context) => result`, synchronous and without I/O. It may run more than once, of which one run
   * counts.
   */
  readonly commands: Commands;
  /** `(state, argument, { key, now, version }) => answer` */
  readonly queries: Queries;
  /**
   * `async (argument, { key, id, signal, objects }) => ...`, for I/O. One that throws is called again, with backoff.
   */
  readonly effects?:
    | Readonly<Record<string, (argument: never, context: EffectContext) => unknown>>
    | undefined;
  /**
   * Raising it keeps older programs from starting, once all nodes have it. Default: that of the last migration, or 1.
   */
  readonly version?: number | undefined;
  /**
   * Change an older state in place to the shape of a version, when the object is next used:
   * `{ 2: (state) => { ... } }`.
   */
  readonly migrations?:
    | Readonly<Record<number, (state: State, context: { readonly key: string }) => void>>
    | undefined;
  /** For how many milliseconds the result of a call with `once` is kept. Default: a day. */
  readonly onceMs?: number | undefined;
  /** Whether a command may make the state larger: those are rejected while the disk is full. Default: all may. */
  readonly grows?: ((command: CallOf<Commands>) => boolean) | undefined;
}

/** Types of objects by name. */
export type ObjectTypes = Readonly<
  Record<
    string,
    { readonly initial: object; readonly commands: AnyFunctions; readonly queries: AnyFunctions }
  >
>;

/**
 * Defines a type of object, for the option `objects` of `createNode`. Throws a `TypeError` if an option is invalid.
 *
 * @example
 * ```ts
 * import { jsonObject } from "synod/objects";
 *
 * export const cart = jsonObject({
 *   initial: { items: [] as string[] },
 *   commands: { add: (state, item: string) => state.items.push(item) },
 *   queries: { items: (state) => state.items },
 * });
 * ```
 */
export function jsonObject<
  State extends object,
  Commands extends ObjectCommands<State>,
  Queries extends ObjectQueries<State>,
>(
  options: JsonObject<State, Commands, Queries> & {
    readonly commands: CheckedCommands<Commands>;
    readonly queries: CheckedNames<Queries>;
  },
): JsonObject<State, Commands, Queries> {
  new ObjectType("jsonObject", options);
  return options;
}
