// The types of a machine whose commands and queries have names: each name has its own types for argument and result.

import type { JsonMachine } from "./saving.js";

/** What a command may use besides the state and its argument: the same on every replica, and in a replay. */
export interface CommandContext {
  /** Milliseconds since 1970, on the clock of the replica where the command was proposed. It never goes back. */
  readonly now: number;
  /** Like `Math.random`: at least 0 and less than 1. */
  readonly random: () => number;
  /** The `version` that every replica has. Use it to change what a command does in a rolling upgrade. */
  readonly version: number;
}

export interface QueryContext {
  /** Milliseconds since 1970. Not before the `now` of any command that has changed the state. */
  readonly now: number;
  readonly version: number;
}

/** Executes a command: changes `state` in place, and returns the result for the caller. */
type CommandFunction<State> = (state: State, argument: never, context: CommandContext) => unknown;
/** Answers a query from `state`, without changing it. */
type QueryFunction<State> = (state: State, argument: never, context: QueryContext) => unknown;

export type CommandFunctions<State> = Readonly<Record<string, CommandFunction<State>>>;
export type QueryFunctions<State> = Readonly<Record<string, QueryFunction<State>>>;
export type AnyFunctions = Readonly<
  Record<string, (state: never, argument: never, context: never) => unknown>
>;

/** The type of the argument; `undefined` if there is none. */
export type ArgumentOf<Method extends AnyFunctions[string]> =
  Parameters<Method> extends readonly [unknown, ...infer Rest]
    ? Rest extends readonly []
      ? undefined
      : [Rest[0]] extends [never]
        ? undefined
        : Rest[0]
    : undefined;

type ReservedName = "then" | "toJSON" | "__proto__" | keyof typeof Object.prototype;

/** What an argument can have besides JSON. */
type Data =
  bigint | { getTime(): number } | ReadonlyMap<unknown, unknown> | ReadonlySet<unknown> | Uint8Array;
/** The members of a union that no argument can have. The condition is true only for `any`. */
type NotData<Value> = 0 extends 1 & Value
  ? never
  : Extract<Exclude<Value, Data>, symbol | ((...given: never) => unknown) | RegExp | ArrayBufferView>;

/**
 * Whether a type, its elements or one of their fields is not data. It looks no deeper, because types can contain
 * themselves.
 */
type HasNotData<Value, IsElement = false> = [NotData<Value>] extends [never]
  ? Value extends Data
    ? false
    : Value extends readonly unknown[]
      ? IsElement extends true
        ? false
        : HasNotData<Value[number], true>
      : Value extends object
        ? [NotData<Value[keyof Value & (string | number)]>] extends [never]
          ? false
          : true
        : false
  : true;

/** The compiler shows these texts for names and arguments that cannot be used. */
export type CheckedNames<Functions> = {
  readonly [Name in keyof Functions]: Name extends ReservedName
    ? "this name cannot be used: choose another"
    : unknown;
};
export type CheckedCommands<Functions extends AnyFunctions> = {
  readonly [Name in keyof Functions]: Name extends ReservedName
    ? "this name cannot be used: choose another"
    : true extends HasNotData<ArgumentOf<Functions[Name]>>
      ? "the argument of a command can have only JSON, bigints, Date, Map, Set and Uint8Array"
      : [ReturnType<Functions[Name]>] extends [never]
        ? unknown
        : ReturnType<Functions[Name]> extends PromiseLike<unknown>
          ? "a command must not be async"
          : unknown;
};

/** A command or query as an object, `{ add: "x" }`, or just its name, `"tick"`, if it has no argument. */
export type CallOf<Functions extends AnyFunctions> = {
  [Name in keyof Functions]:
    | { readonly [Key in Name]: ArgumentOf<Functions[Name]> }
    | (undefined extends ArgumentOf<Functions[Name]> ? Name : never);
}[keyof Functions];

export type NameOf<Call> = Call extends string ? Call : keyof Call;

export type ResultOf<Functions extends AnyFunctions, Name = keyof Functions> = ReturnType<
  Functions[Name & keyof Functions]
>;

/** The state machine that `jsonMachine` makes from named commands and queries. */
export interface NamedMachine<State, Commands extends AnyFunctions, Queries extends AnyFunctions>
  extends JsonMachine<State, CallOf<Commands>, ResultOf<Commands>, CallOf<Queries>, ResultOf<Queries>> {
  readonly commands: Commands;
  readonly queries: Queries;
}
