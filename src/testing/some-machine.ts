// The types that belong to a state machine.
import type { StateMachine } from "../library/machine/machine.js";
import type { AnyFunctions, NameOf, ResultOf } from "../library/machine/named-functions.js";

/** Any state machine. */
export type SomeMachine = StateMachine<unknown, unknown, unknown, unknown>;

/** Makes a new machine for each start of a replica. Its parameters are those of the function in `createReplica`. */
export type MakeMachine<Machine = SomeMachine> = (
  dataDir: string,
  tell: (fault: string) => void,
) => Machine | Promise<Machine>;

export type CommandOf<Machine> =
  Machine extends StateMachine<infer Command, infer _Result, infer _Query, infer _Answer> ? Command : never;

export type QueryOf<Machine> =
  Machine extends StateMachine<infer _Command, infer _Result, infer Query, infer _Answer> ? Query : never;

/** The state of a `jsonMachine`; of another machine, its answer to `Query`. */
export type StateOf<Machine, Query = QueryOf<Machine>> = Machine extends { readonly state: infer State }
  ? State
  : Machine extends { readonly queries: infer Queries extends AnyFunctions }
    ? ResultOf<Queries, NameOf<Query>>
    : Machine extends StateMachine<infer _Command, infer _Result, infer _Query, infer Answer>
      ? Answer
      : never;
