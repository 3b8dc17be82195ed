// The simplest state machine: the state is a JavaScript object in memory, and commands are JSON. After a restart the
// last snapshot is restored and the log is replayed.
import { decodeUtf8, encodeUtf8 } from "../../base/utf8.js";
import { isStamped } from "./command-format.js";
import { checkJsonOptions, hasNames, noQuery } from "./json-options.js";
import { digestState, readState, writeState } from "./json-state.js";
import { checkJson } from "./json-value.js";
import { MachineMismatch, type StateMachine } from "./machine.js";
import type {
  CheckedCommands,
  CheckedNames,
  CommandFunctions,
  NamedMachine,
  QueryFunctions,
} from "./named-functions.js";
import { type NamedMachineOptions, namedMachine } from "./named-machine.js";
import { describeKind } from "./plain.js";
import { addSaving, type JsonMachine } from "./saving.js";
import { checkSynchronous } from "./synchronous.js";

export interface JsonMachineOptions<State, Command, Result, Query, Answer> {
  /** The state of a new cluster: a JSON value. It is copied. */
  readonly initial: State;
  /**
   * Executes a command: modifies `state` in place and returns the result for the caller. Must be deterministic and
   * synchronous, and may throw only before it changes anything. Besides JSON, the state can hold `undefined`, `NaN`,
   * bigints, `Date`, `Map`, `Set`, `Uint8Array`, `Buffer` and shared references.
   */
  readonly apply: (state: State, command: Command) => Result;
  /** Answers a query from `state`, without changing it. */
  readonly query: (state: State, query: Query) => Answer;
  /**
   * Whether a command may make the state larger: such commands are rejected while the disk is full. Default: all may.
   */
  readonly grows?: ((command: Command) => boolean) | undefined;
}

/**
 * Makes a state machine from an initial state, one function that executes commands and one that answers queries. Prefer
 * the other form: its commands can use the time and random numbers, and can throw at any point.
 */
export function jsonMachine<State extends object, Command, Result, Query, Answer>(
  options: JsonMachineOptions<State, Command, Result, Query, Answer>,
): JsonMachine<State, Command, Result, Query, Answer>;
/**
 * Makes a state machine from an initial state and functions by name, which execute commands and answer queries.
 * `replica.commands.NAME(argument)` and `replica.queries.NAME(argument)` call them.
 *
 * @example
 * ```ts
 * import { jsonMachine } from "synod";
 *
 * export const counter = jsonMachine({
 *   initial: { total: 0 },
 *   commands: { add: (state, amount: number) => (state.total += amount) },
 *   queries: { total: (state) => state.total },
 * });
 * ```
 */
export function jsonMachine<
  State extends object,
  Commands extends CommandFunctions<State>,
  Queries extends QueryFunctions<State>,
>(
  options: NamedMachineOptions<State, Commands, Queries> & {
    readonly commands: CheckedCommands<Commands>;
    readonly queries: CheckedNames<Queries>;
  },
): NamedMachine<State, Commands, Queries>;
export function jsonMachine(options: object): unknown {
  if (hasNames(options)) {
    return namedMachine(
      options as NamedMachineOptions<object, CommandFunctions<object>, QueryFunctions<object>>,
    );
  }
  return plainMachine(options as JsonMachineOptions<object, unknown, unknown, unknown, unknown>);
}

function plainMachine<State extends object, Command, Result, Query, Answer>(
  options: JsonMachineOptions<State, Command, Result, Query, Answer>,
): JsonMachine<State, Command, Result, Query, Answer> {
  checkJsonOptions(options);
  checkSynchronous("apply", options.apply);
  // Synod 0.1.0 let JSON change other values, and the log of an existing cluster may have started from the result.
  checkJson(options.initial, "initial", "with apply the initial state must be JSON: use the option commands");
  let state = JSON.parse(JSON.stringify(options.initial)) as State;
  const machine: Omit<StateMachine<Command, Result, Query, Answer>, "snapshot"> = {
    encode(command) {
      return encodeUtf8(textOf(command));
    },
    decode(bytes) {
      if (isStamped(bytes)) {
        throw new MachineMismatch(
          "the log has commands of a jsonMachine with the option commands, and this program has apply: start the newer program",
        );
      }
      const text = decodeUtf8(bytes);
      if (text === null) throw new TypeError("not valid UTF-8");
      return JSON.parse(text) as Command;
    },
    apply: (command) => options.apply(state, command),
    query: (query) => (options.query === undefined ? noQuery() : options.query(state, query)),
    grows: (command) => options.grows?.(command) ?? true,
    async restore(chunks) {
      state = (await readState(chunks)) as State;
    },
  };
  return addSaving(machine, {
    state: () => state,
    write: (protocolVersion) => writeState(state, protocolVersion),
    digest: (protocolVersion) => digestState(state, protocolVersion),
  });
}

function textOf(command: unknown): string {
  let text: string | undefined;
  try {
    text = JSON.stringify(command);
  } catch (error) {
    throw new TypeError(`a command must be a JSON value: ${(error as Error).message}`, { cause: error });
  }
  if (text !== undefined) return text;
  throw new TypeError(
    `a command must be a JSON value, not ${command === undefined ? command : describeKind(command)}`,
  );
}
