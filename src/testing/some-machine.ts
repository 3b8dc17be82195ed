// The types that belong to a state machine.
import type { StateMachine } from "../library/machine/machine.js";

/** Any state machine. */
export type SomeMachine = StateMachine<unknown, unknown, unknown, unknown>;

export type CommandOf<Machine> =
  Machine extends StateMachine<infer Command, infer _Result, infer _Query, infer _Answer> ? Command : never;

export type QueryOf<Machine> =
  Machine extends StateMachine<infer _Command, infer _Result, infer Query, infer _Answer> ? Query : never;

/** The state of a `jsonMachine`; of another machine, what it answers. */
export type StateOf<Machine> = Machine extends { readonly state: infer State }
  ? State
  : Machine extends StateMachine<infer _Command, infer _Result, infer _Query, infer Answer>
    ? Answer
    : never;
