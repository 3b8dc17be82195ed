// The types of a replica whose machine has named commands and queries: `replica.commands.add("x")` is the same as
// `replica.propose({ add: "x" })`.
import type { StateMachine } from "../machine/machine.js";
import type { NamedPart } from "../machine/named-commands.js";
import type { AnyFunctions, ArgumentOf, CallOf, NameOf, ResultOf } from "../machine/named-functions.js";
import type { ProposeOptions, ReadOptions } from "../replica/calls/call-options.js";
import type { EmbeddedReplica } from "./embed.js";
import type { WatchOptions } from "./watch.js";

/** A method for each function; the argument can be left out if it can be `undefined`. */
export type Methods<Functions extends AnyFunctions, Options> = {
  readonly [Name in keyof Functions]: (
    ...given: undefined extends ArgumentOf<Functions[Name]>
      ? [argument?: ArgumentOf<Functions[Name]>, options?: Options]
      : [argument: ArgumentOf<Functions[Name]>, options?: Options]
  ) => Promise<ResultOf<Functions, Name>>;
};

/** A replica of a machine whose commands and queries have names. */
export interface NamedReplica<Commands extends AnyFunctions, Queries extends AnyFunctions>
  extends EmbeddedReplica<CallOf<Commands>, ResultOf<Commands>, CallOf<Queries>, ResultOf<Queries>> {
  /** Each rejects like `propose`. */
  readonly commands: Methods<Commands, ProposeOptions>;
  /** Each rejects like `read`. */
  readonly queries: Methods<Queries, ReadOptions>;
  propose<Command extends CallOf<Commands>>(
    command: Command,
    options?: ProposeOptions,
  ): Promise<ResultOf<Commands, NameOf<Command>>>;
  read<Query extends CallOf<Queries>>(
    query: Query,
    options?: ReadOptions,
  ): Promise<ResultOf<Queries, NameOf<Query>>>;
  watch<Query extends CallOf<Queries>>(
    query: Query,
    options?: WatchOptions,
  ): AsyncIterableIterator<ResultOf<Queries, NameOf<Query>>>;
}

/** The type of a replica with this machine. */
export type ReplicaOf<Machine> = [Machine] extends [never]
  ? EmbeddedReplica<unknown, unknown, unknown, unknown>
  : Machine extends NamedPart<infer Commands, infer Queries>
    ? NamedReplica<Commands, Queries>
    : Machine extends StateMachine<infer Command, infer Result, infer Query, infer Answer>
      ? EmbeddedReplica<Command, Result, Query, Answer>
      : never;
