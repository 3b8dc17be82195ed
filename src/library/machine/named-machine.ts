// The state machine that `jsonMachine` makes from functions with names. Commands get the time and random numbers from
// their stamp, and a command that throws leaves no trace.
import { Random } from "../../base/random.js";
import { decodeStamped, encodeControl, encodeStamped, isJsonText } from "./command-format.js";
import { copyOf } from "./copy.js";
import { checkNamedOptions } from "./json-options.js";
import { digestState, initialCopyOf, readState, writeState } from "./json-state.js";
import { checkJson } from "./json-value.js";
import { MachineMismatch, NotLeading, type Stamp } from "./machine.js";
import { NamedMethods } from "./named-calls.js";
import type {
  CallOf,
  CommandContext,
  CommandFunctions,
  NamedMachine,
  QueryContext,
  QueryFunctions,
  ResultOf,
} from "./named-functions.js";
import { encodeProgress, NO_PROGRESS, type Progress, takeProgress } from "./progress.js";
import { Recording } from "./recording/recording.js";
import { addSaving } from "./saving.js";
import { makeSlot } from "./slot.js";
import { APPLY_IS_ASYNC, isPromise } from "./synchronous.js";

export interface NamedMachineOptions<
  State,
  Commands extends CommandFunctions<State>,
  Queries extends QueryFunctions<State>,
> {
  /** The state of a new cluster: a JSON object. It is copied. */
  readonly initial: State;
  /**
   * Functions that execute commands, by name: `(state, argument, { now, random, version }) => result`. They modify
   * `state` in place. They must be deterministic and synchronous, and if one throws, its changes are undone. Besides
   * JSON, the state can hold `undefined`, `NaN`, bigints, `Date`, `Map`, `Set`, `Uint8Array` and shared references.
   * The argument must be JSON.
   */
  readonly commands: Commands;
  /** Functions that answer queries, by name: `(state, argument, { now, version }) => answer`. They change nothing. */
  readonly queries: Queries;
  /**
   * The version of these functions. Raise it when the same command shall do something else than before, and let the
   * command check `version` in its third parameter. Default: 1.
   */
  readonly version?: number | undefined;
  /**
   * Whether a command may make the state larger: such commands are rejected while the disk is full. Default: all may.
   */
  readonly grows?: ((command: CallOf<Commands>) => boolean) | undefined;
}

/** What `decode` returns for a command of `control`. */
class ControlCommand {
  readonly kind: "begin" | "raise";
  readonly number: number;

  constructor(kind: "begin" | "raise", number: number) {
    this.kind = kind;
    this.number = number;
  }
}

/** For commands that come from no replica, as in tests of the machine alone. */
const NO_STAMP: Stamp = { now: 0, seed: 0 };

/**
 * So many calls of each query see the state in a way that refuses changes, which finds a `sort` in a query at once. It
 * is slower, so later calls see the state itself.
 */
const CHECKED_CALLS = 100;

/** The stamps of decoded commands. */
const stamps = makeSlot<Stamp>();

export function namedMachine<
  State extends object,
  Commands extends CommandFunctions<State>,
  Queries extends QueryFunctions<State>,
>(options: NamedMachineOptions<State, Commands, Queries>): NamedMachine<State, Commands, Queries> {
  type Command = CallOf<Commands>;
  type Result = ResultOf<Commands>;
  checkNamedOptions(options);
  const commands = new NamedMethods("command", options.commands);
  const queries = new NamedMethods("query", options.queries);
  const { version = 1 } = options;
  const recording = new Recording();
  let state: object = initialCopyOf(options.initial);
  let progress: Progress = NO_PROGRESS;

  const queryCalls = new Map<string, number>();

  let seed = 0;
  let generator: Random | null = null;
  const random = () => {
    generator ??= new Random(seed);
    return generator.next();
  };

  const control = ({ kind, number }: ControlCommand): void => {
    if (kind === "begin") progress = { ...progress, ballot: Math.max(progress.ballot, number) };
    else {
      checkVersion(number, version);
      progress = { ...progress, version: Math.max(progress.version, number) };
    }
  };
  const execute = (command: object): unknown => {
    const stamp = stamps.get(command) ?? NO_STAMP;
    if (stamp.ballot !== undefined && stamp.ballot < progress.ballot) {
      throw new NotLeading(
        `a later leader has begun, with ballot ${progress.ballot}: the command had no effect`,
      );
    }
    const name = nameOf(command);
    const method = commands.get(name);
    if (method === undefined) {
      throw new MachineMismatch(
        `the cluster has the command ${JSON.stringify(name)}, which this program does not know (${commands.names}): start a program that has it`,
      );
    }
    const now = Math.max(progress.now, stamp.now);
    const context: CommandContext = { now, random, version: progress.version };
    seed = stamp.seed;
    generator = null;
    const argument = (command as Record<string, unknown>)[name];
    const result = recording.run(state, (shown) => {
      const given = method(shown as never, argument as never, context as never);
      if (isPromise(given)) throw new TypeError(APPLY_IS_ASYNC);
      return given;
    });
    progress = { now, ballot: progress.ballot, version: progress.version };
    return result;
  };

  const machine: Omit<NamedMachine<State, Commands, Queries>, "snapshot" | "state"> = {
    commands: options.commands,
    queries: options.queries,
    encode(command, stamp) {
      if (command instanceof ControlCommand) return encodeControl(command.kind, command.number);
      const [name, argument] = commands.parse(command);
      const json = JSON.stringify(name);
      const own = stamp ?? (typeof command === "object" ? stamps.get(command) : undefined) ?? NO_STAMP;
      if (argument === undefined) return encodeStamped(json, own);
      checkJson(argument, `the argument of ${name}`, "commands");
      return encodeStamped(`{${json}:${JSON.stringify(argument)}}`, own);
    },
    decode(bytes) {
      if (isJsonText(bytes)) {
        throw new MachineMismatch(
          "the log has commands of a jsonMachine with the option apply, and this program has named commands: take a snapshot with the old program, and start a new cluster from it",
        );
      }
      const decoded = decodeStamped(bytes);
      if (decoded.kind !== "command") return new ControlCommand(decoded.kind, decoded.number) as never;
      const call = JSON.parse(decoded.json) as unknown;
      const command = typeof call === "string" ? { [call]: undefined } : call;
      if (typeof command !== "object" || command === null) throw new TypeError("not a command");
      stamps.set(command, decoded.stamp);
      return command as Command;
    },
    proposed(bytes) {
      const command: unknown = machine.decode(bytes);
      return command instanceof ControlCommand ? null : (command as Command);
    },
    apply(command) {
      const call = typeof command === "string" ? { [command]: undefined } : (command as object);
      return (call instanceof ControlCommand ? control(call) : execute(call)) as Result;
    },
    query(query, _signal, now = 0) {
      const [name, argument] = queries.parse(query);
      const context: QueryContext = { now: Math.max(progress.now, now), version: progress.version };
      const answer = (from: object) =>
        queries.get(name)!(from as never, argument as never, context as never) as ResultOf<Queries>;
      const calls = queryCalls.get(name) ?? 0;
      if (calls === CHECKED_CALLS) return answer(state);
      queryCalls.set(name, calls + 1);
      return copyOf(answer(recording.shown(state) as object));
    },
    grows: (command) =>
      !((command as unknown) instanceof ControlCommand) && (options.grows?.(command) ?? true),
    async restore(chunks) {
      const snapshot = await takeProgress(chunks);
      checkVersion(snapshot.progress.version, version);
      state = (await readState(snapshot.rest)) as object;
      progress = snapshot.progress;
    },
    control: {
      begin: (ballot) => encodeControl("begin", ballot),
      version,
      inForce: () => progress.version,
      raise: (to) => encodeControl("raise", to),
    },
  };
  return addSaving(machine, {
    state: () => state as State,
    *write() {
      yield encodeProgress(progress);
      yield* writeState(state);
    },
    digest: () => digestState(state, encodeProgress(progress)),
  });
}

/** Faster than `Object.keys`. */
function nameOf(command: object): string {
  for (const name in command) return name;
  throw new TypeError("a command must have a name");
}

function checkVersion(inForce: number, own: number): void {
  if (inForce <= own) return;
  throw new MachineMismatch(
    `the cluster runs version ${inForce} of its state machine, but this program has version ${own}: start the newer program here`,
  );
}
