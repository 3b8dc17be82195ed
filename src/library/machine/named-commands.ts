// What every machine with named commands and queries does, wherever its state is: it encodes calls, gives commands the
// time and random numbers of their stamp, and knows ballots and versions.
import {
  type Control,
  decodeStamped,
  encodeControl,
  encodeStamped,
  encodeTimeReset,
  isJsonText,
  type TimeReset,
} from "./command-format.js";
import { randomOf } from "./command-random.js";
import { stateBytes } from "./json-state.js";
import { checkData, treeOf } from "./json-value.js";
import { MachineMismatch, NotLeading, type Stamp, type StateMachine } from "./machine.js";
import { NamedMethods } from "./named-calls.js";
import type { AnyFunctions, CallOf, CommandContext, QueryContext, ResultOf } from "./named-functions.js";
import type { Migrations, NamedState } from "./named-state.js";
import { makeSlot } from "./slot.js";
import { APPLY_IS_ASYNC, isPromise } from "./synchronous.js";
import { Versions } from "./versions.js";

export interface NamedCommandsOptions<View, Commands extends AnyFunctions, Queries extends AnyFunctions> {
  /** `(view, argument, { now, random, version }) => result` */
  readonly commands: Commands;
  /** `(view, argument, { now, version }) => answer` */
  readonly queries: Queries;
  /** Default: that of the last migration, or 1. */
  readonly version?: number | undefined;
  readonly migrations?: Migrations<View> | undefined;
  /** Whether a command may make the state larger. Default: all may. */
  readonly grows?: ((command: CallOf<Commands>) => boolean) | undefined;
}

/** A state machine without the methods that save its state. */
export interface NamedPart<Commands extends AnyFunctions, Queries extends AnyFunctions>
  extends Pick<
    StateMachine<CallOf<Commands>, ResultOf<Commands>, CallOf<Queries>, ResultOf<Queries>>,
    "encode" | "decode" | "proposed" | "apply" | "query" | "grows" | "control"
  > {
  readonly commands: Commands;
  readonly queries: Queries;
}

export interface NamedCommands<Commands extends AnyFunctions, Queries extends AnyFunctions> {
  /** Spread this into your machine, and add `snapshot`, `restore` and `digest`. */
  readonly machine: NamedPart<Commands, Queries>;
  /** The time, the ballot and the version. They belong to the state: put them into snapshots, commits and digests. */
  progress(): Uint8Array;
  /** Throws `MachineMismatch` if these bytes of `progress` are of a newer program. */
  checkProgress(progress: Uint8Array): void;
  /** Call this with the bytes of `progress` when you have restored or opened a state. Throws like `checkProgress`. */
  resume(progress: Uint8Array): void;
  /**
   * Whether no replica can run Synod 0.2.0 any more. It becomes true at the same slot on every replica, and is always
   * true for a machine that no replica uses.
   */
  isUpgraded(): boolean;
}

/** What `decode` returns for a command of `control`. */
class ControlCommand {
  readonly control: Control | TimeReset;

  constructor(control: Control | TimeReset) {
    this.control = control;
  }
}

/** For commands that come from no replica, as in tests of the machine alone. */
const NO_STAMP: Stamp = { now: 0, seed: 0 };

/** The stamps of decoded commands. */
const stamps = makeSlot<Stamp>();
/** Their bytes, as long as `Versions` keeps commands. */
const sources = makeSlot<Uint8Array>();

/**
 * Gives a state machine of your own what `jsonMachine` has: `replica.commands` and `replica.queries`, the time and
 * random numbers, ballots, versions and migrations. Throws a `TypeError` that names an invalid option.
 */
export function namedCommands<View, Commands extends AnyFunctions, Queries extends AnyFunctions>(
  options: NamedCommandsOptions<View, Commands, Queries>,
  state: NamedState<View>,
): NamedCommands<Commands, Queries> {
  type Command = CallOf<Commands>;
  const commands = new NamedMethods("command", options.commands);
  const queries = new NamedMethods("query", options.queries);
  if (options.grows !== undefined && typeof options.grows !== "function") {
    throw new TypeError("grows must be a function: (command) => whether it may make the state larger");
  }
  const versions = new Versions(options, state, {
    names: Object.keys(options.commands),
    apply: (bytes) => apply(decode(bytes)),
    bind(command) {
      // The command gets its argument as it would from the log, and may change it.
      const [name, argument] = commands.parse(commandIn(encode(command as Command)));
      const method = commands.get(name)!;
      return { name, run: (view, context) => method(view as never, argument as never, context as never) };
    },
  });

  let running = NO_STAMP;
  let generator: (() => number) | null = null;
  const random = (): number => {
    generator ??= randomOf(running);
    return generator();
  };

  const encode = (command: Command, stamp?: Stamp): Uint8Array => {
    if (command instanceof ControlCommand) {
      const { control } = command;
      return control.kind === "resetTime" ? encodeTimeReset(control) : encodeControl(control);
    }
    const [name, argument] = commands.parse(command);
    const json = JSON.stringify(name);
    const own = stamp ?? (typeof command === "object" ? stamps.get(command) : undefined) ?? NO_STAMP;
    if (argument === undefined) return encodeStamped(json, own);
    const root = `the argument of ${name}`;
    if (checkData(argument, root)) return encodeStamped(`{${json}:${JSON.stringify(argument)}}`, own);
    return encodeStamped(stateBytes({ [name]: treeOf(argument) }), own);
  };

  const decode = (bytes: Uint8Array): Command => {
    const command = commandIn(bytes);
    if (versions.keepsCommands) sources.set(command, bytes);
    return command as Command;
  };

  const execute = (command: object): unknown => {
    const stamp = stamps.get(command) ?? NO_STAMP;
    const { progress } = versions;
    if (stamp.ballot !== undefined && stamp.ballot < progress.ballot) {
      throw new NotLeading(
        `a later leader has begun, with ballot ${progress.ballot}: the command had no effect`,
      );
    }
    const name = nameOf(command);
    versions.checkRecorded(name);
    const method = commands.get(name);
    if (method === undefined) {
      throw new MachineMismatch(
        `the cluster has the command ${JSON.stringify(name)}, which this program does not know (${commands.names}): start a program that has it`,
      );
    }
    const context: CommandContext = {
      now: Math.max(progress.now, stamp.now),
      random,
      version: progress.version,
    };
    running = stamp;
    generator = null;
    const argument = (command as Record<string, unknown>)[name];
    const result = state.change((view) => {
      const given = method(view as never, argument as never, context as never);
      if (isPromise(given)) throw new TypeError(APPLY_IS_ASYNC);
      return given;
    }, context);
    progress.now = context.now;
    return result;
  };

  const executeControl = (control: Control | TimeReset): void => {
    if (control.kind !== "resetTime") versions.execute(control);
    else if (versions.progress.now === control.from) versions.progress.now = control.to;
  };

  const apply = (command: Command): ResultOf<Commands> => {
    const call = typeof command === "string" ? { [command]: undefined } : (command as object);
    const source = versions.keepsCommands ? sources.get(call) : undefined;
    if (source !== undefined) versions.keep(source);
    return (
      call instanceof ControlCommand ? executeControl(call.control) : execute(call)
    ) as ResultOf<Commands>;
  };

  return {
    machine: {
      commands: options.commands,
      queries: options.queries,
      encode,
      decode,
      proposed(bytes) {
        const command: unknown = decode(bytes);
        return command instanceof ControlCommand ? null : (command as Command);
      },
      apply,
      query(query, _signal, now = 0) {
        const [name, argument] = queries.parse(query);
        const { progress } = versions;
        const context: QueryContext = { now: Math.max(progress.now, now), version: progress.version };
        const answer = (view: View) => queries.get(name)!(view as never, argument as never, context as never);
        return state.read(answer, context, name) as ResultOf<Queries>;
      },
      grows: (command) =>
        !((command as unknown) instanceof ControlCommand) && (options.grows?.(command) ?? true),
      control: {
        ...versions.control,
        time: {
          now: () => versions.progress.now,
          reset: (from, to) => encodeTimeReset({ kind: "resetTime", from, to }),
        },
      },
    },
    progress: () => versions.saved(),
    checkProgress: (bytes) => void versions.checked(bytes),
    resume: (bytes) => versions.resume(bytes),
    isUpgraded: () => versions.isUpgraded,
  };
}

function commandIn(bytes: Uint8Array): object {
  if (isJsonText(bytes)) {
    throw new MachineMismatch(
      "the log has commands of a jsonMachine with the option apply, and this program has named commands: take a snapshot with the old program, and start a new cluster from it",
    );
  }
  const decoded = decodeStamped(bytes);
  if (decoded.kind !== "command") return new ControlCommand(decoded);
  const { call } = decoded;
  const command = typeof call === "string" ? { [call]: undefined } : call;
  if (typeof command !== "object" || command === null) throw new TypeError("not a command");
  stamps.set(command, decoded.stamp);
  return command;
}

/** Faster than `Object.keys`. */
function nameOf(command: object): string {
  for (const name in command) return name;
  throw new TypeError("a command must have a name");
}
