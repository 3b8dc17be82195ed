// `declaredObject`: a `jsonObject` that the compiler checks against an interface of all types of objects. That cannot
// be inferred, because the type of a command would depend on those of the commands that it names, and so on itself.
import type { CheckedCommands, CheckedNames } from "../library/for-products/machines.js";
import type {
  EffectContext,
  JsonObject,
  ObjectContext,
  ObjectQueryContext,
  Refusal,
  SendOptions,
} from "./machine/json-object.js";
import { ObjectType } from "./machine/object-type.js";
import type { EffectHandle } from "./node/handles.js";

type Part = "commands" | "queries" | "effects";

/** The signatures in one part of a type's declaration, which may lack that part. */
type Signatures<Type, Name extends Part> = Name extends keyof Type ? Type[Name] : Record<never, never>;

/** For each type its `state`, and its `commands`, `queries` and `effects` as methods with at most one argument. */
type Declarations<Types> = {
  readonly [Name in keyof Types]: { readonly state: object; readonly commands: object } & {
    readonly [Key in keyof Types[Name]]: Key extends Part
      ? { readonly [Method in keyof Types[Name][Key]]: (argument: never) => unknown }
      : Key extends "state"
        ? object
        : "a type has only state, commands, queries and effects";
  };
};

type StateOf<Type> = Type extends { readonly state: infer State } ? State : never;
type ArgumentIn<Signature> = Signature extends (...given: infer Given) => unknown ? Given[0] : never;
type ResultIn<Signature> = Signature extends (argument: never) => infer Result ? Result : never;

/** The last parameters of a call. The argument can be left out if it can be `undefined`. */
type Given<Signature, More extends unknown[] = []> =
  undefined extends ArgumentIn<Signature>
    ? [argument?: ArgumentIn<Signature>, ...Partial<More>]
    : [argument: ArgumentIn<Signature>, ...Partial<More>];

/** The names of the commands that take a refusal of this argument. */
type Takers<Commands, Argument> = {
  [Name in keyof Commands & string]: Refusal<Argument> extends ArgumentIn<Commands[Name]> ? Name : never;
}[keyof Commands & string];

/** The compiler shows this text if there is none. */
type OnRefused<Commands, Argument> = [Takers<Commands, Argument>] extends [never]
  ? "a command of the sender that takes a Refusal of this argument"
  : Takers<Commands, Argument>;

/** The `ObjectContext` of a command of the type `Name`, with the names and arguments that `Types` declares. */
export interface DeclaredContext<Types, Name extends keyof Types>
  extends Omit<ObjectContext, "schedule" | "cancel" | "effect" | "send"> {
  /** Sets an alarm for this command, at a time in milliseconds since 1970. Replaces its earlier one. */
  readonly schedule: <Command extends keyof Signatures<Types[Name], "commands"> & string>(
    command: Command,
    at: number,
    ...given: Given<Signatures<Types[Name], "commands">[Command]>
  ) => void;
  /** Deletes the alarm for this command, if there is one. */
  readonly cancel: (command: keyof Signatures<Types[Name], "commands"> & string) => void;
  /** Has the leader call this function of `effects` after the command, at least once. */
  readonly effect: <Effect extends keyof Signatures<Types[Name], "effects"> & string>(
    name: Effect,
    ...given: Given<Signatures<Types[Name], "effects">[Effect]>
  ) => void;
  /** Has the cluster run a command of an object: exactly once, and in the order of this object's messages to it. */
  readonly send: <
    To extends keyof Types & string,
    Command extends keyof Signatures<Types[To], "commands"> & string,
  >(
    type: To,
    key: string,
    command: Command,
    ...given: Given<
      Signatures<Types[To], "commands">[Command],
      [
        options: SendOptions<
          OnRefused<
            Signatures<Types[Name], "commands">,
            ArgumentIn<Signatures<Types[To], "commands">[Command]>
          >
        >,
      ]
    >
  ) => void;
}

/** The `EffectContext` of an effect, with the objects that `Types` declares. */
export interface DeclaredEffectContext<Types> extends EffectContext {
  /** Like `node.objects`, but only with commands and queries. Pass `id` as `once`, because an effect may run again. */
  readonly objects: {
    readonly [Name in keyof Types]: {
      get(key: string): EffectHandle<CommandsOf<Types, Name>, QueriesOf<Types, Name>>;
    };
  };
}

type Functions<Declared, State, Context> = {
  readonly [Name in keyof Declared]: (
    state: State,
    argument: ArgumentIn<Declared[Name]>,
    context: Context,
  ) => ResultIn<Declared[Name]>;
};
type CommandsOf<Types, Name extends keyof Types> = Functions<
  Signatures<Types[Name], "commands">,
  StateOf<Types[Name]>,
  DeclaredContext<Types, Name>
>;
type QueriesOf<Types, Name extends keyof Types> = Functions<
  Signatures<Types[Name], "queries">,
  StateOf<Types[Name]>,
  ObjectQueryContext
>;

/** For `void` a function could return anything, even a promise. */
type Returned<Result> = (() => void) extends () => Result
  ? Result | null | string | number | boolean | bigint | NoPromise
  : Result;
type NoPromise = object & { readonly then?: "a command must not be async" };

type CommandsOption<Declared, State, Context> = {
  readonly [Name in keyof Declared]: (
    state: State,
    argument: ArgumentIn<Declared[Name]>,
    context: Context,
  ) => Returned<ResultIn<Declared[Name]>>;
};

type EffectsOption<Types, Declared> = [keyof Declared] extends [never]
  ? { readonly effects?: "declare the effects first" }
  : {
      readonly effects: {
        readonly [Name in keyof Declared]: (
          argument: ArgumentIn<Declared[Name]>,
          context: DeclaredEffectContext<Types>,
        ) => unknown;
      };
    };

/** The type of object that `Types` declares as `Name`. */
export interface DeclaredObject<Types, Name extends keyof Types>
  extends JsonObject<StateOf<Types[Name]>, CommandsOf<Types, Name>, QueriesOf<Types, Name>> {}

/**
 * Like `jsonObject`, for the type that the interface `Types` declares as `Name`. The compiler checks the functions
 * against it, and the names and arguments in `schedule`, `cancel`, `effect`, `send` and an effect's `objects`.
 */
export function declaredObject<Types extends Declarations<Types>, Name extends keyof Types>(
  options: Omit<DeclaredObject<Types, Name>, "commands" | "effects"> &
    EffectsOption<Types, Signatures<Types[Name], "effects">> & {
      readonly commands: CommandsOption<
        Signatures<Types[Name], "commands">,
        StateOf<Types[Name]>,
        DeclaredContext<Types, Name>
      > &
        CheckedCommands<CommandsOf<Types, Name>>;
      readonly queries: CheckedNames<QueriesOf<Types, Name>>;
    },
): DeclaredObject<Types, Name>;
export function declaredObject(options: object): object {
  new ObjectType("declaredObject", options);
  return options;
}
