// The state machine that `jsonMachine` makes from functions with names: its state is an object in memory.
import { bytesEqual } from "../../base/bytes.js";
import { copyOf } from "./copy.js";
import { differingPaths } from "./differing-paths.js";
import { checkNamedOptions } from "./json-options.js";
import { digestState, readState, stateBytes, stateIn, writeState } from "./json-state.js";
import { checkData, treeOf } from "./json-value.js";
import { LegacyRecording } from "./legacy/recording.js";
import { namedCommands } from "./named-commands.js";
import type { CallOf, CommandFunctions, NamedMachine, QueryFunctions } from "./named-functions.js";
import type { Migrations, NamedState } from "./named-state.js";
import { takeProgress } from "./progress.js";
import { Recording } from "./recording/recording.js";
import { refuseReturnedState } from "./returned-state.js";
import { addSaving } from "./saving.js";

export interface NamedMachineOptions<
  State,
  Commands extends CommandFunctions<State>,
  Queries extends QueryFunctions<State>,
> {
  /** The state of a new cluster: an object of JSON, bigints, `Date`, `Map`, `Set` and bytes. It is copied. */
  readonly initial: State;
  /**
   * Functions that execute commands, by name: `(state, argument, { now, random, version }) => result`. They modify
   * `state` in place. They must be deterministic and synchronous, and if one throws, its changes are undone. Besides
   * JSON, the state can hold `undefined`, `NaN`, bigints, `Date`, `Map`, `Set`, bytes and shared references. The
   * argument can have what `initial` can.
   */
  readonly commands: Commands;
  /** Functions that answer queries, by name: `(state, argument, { now, version }) => answer`. They change nothing. */
  readonly queries: Queries;
  /**
   * The version of these functions. Raise it when the same command shall do something else than before, and let the
   * command check `version` in its third parameter. Default: that of the last migration, or 1.
   */
  readonly version?: number | undefined;
  /**
   * Functions that change the state of a running cluster to the shape of a version: `{ 2: (state) => { ... } }`. Each
   * runs once, like a command, when its version comes into force. A new cluster starts from `initial`, and runs none.
   */
  readonly migrations?: Migrations<State> | undefined;
  /**
   * Whether a command may make the state larger: such commands are rejected while the disk is full. Default: all may.
   */
  readonly grows?: ((command: CallOf<Commands>) => boolean) | undefined;
}

/**
 * Queries see the state through views that refuse changes, which makes a search more than ten times slower. So a query
 * gets the state itself once it has read this many values in that many calls, and has never tried to change it.
 */
const LONG_READS = 1000;
const CHECKED_LONG_CALLS = 100;

export function namedMachine<
  State extends object,
  Commands extends CommandFunctions<State>,
  Queries extends QueryFunctions<State>,
>(options: NamedMachineOptions<State, Commands, Queries>): NamedMachine<State, Commands, Queries> {
  checkNamedOptions(options);
  const recording = new Recording();
  const longCalls = new Map<string, number>();
  /** Null unless it has executed the last command. */
  let legacy: LegacyRecording | null = null;
  const { initial } = options;
  let state = (
    checkData(initial, "initial") ? JSON.parse(JSON.stringify(initial)) : treeOf(initial)
  ) as object;
  const first = stateBytes(state);
  const inMemory: NamedState<State> = {
    first,
    isFirst: () => bytesEqual(stateBytes(state), first),
    start(bytes) {
      state = stateIn(bytes) as object;
    },
    complaint(recorded, isMigrated) {
      const paths = isMigrated ? [] : differingPaths(stateIn(recorded), stateIn(first));
      if (paths.length === 0) return null;
      return (
        `initial differs from the cluster's at ${paths.join(", ")}, which has no effect on a running cluster: ` +
        "to change the state, add a migration for a new version"
      );
    },
    change(run) {
      if (!named.isUpgraded()) {
        legacy ??= new LegacyRecording();
        return legacy.run(state, run as (state: object) => unknown);
      }
      // From here on, the state shares nothing with the program.
      if (legacy !== null) state = copyOf(state);
      legacy = null;
      return recording.run(state, run as (state: object) => unknown);
    },
    rehearse(run) {
      const trial = new Recording();
      // Only here, because a log may have such a migration, and must replay as it has run.
      const check = (result: unknown): void => refuseReturnedState(trial, state, result);
      trial.run(copyOf(state), (view) => run(view as State, check));
    },
    read(run, _context, name) {
      const calls = longCalls.get(name) ?? 0;
      if (calls >= CHECKED_LONG_CALLS) return run(state as State);
      const { refusals } = recording;
      try {
        return recording.read(state, run as (state: object) => unknown);
      } finally {
        if (recording.refusals !== refusals) longCalls.set(name, Number.NEGATIVE_INFINITY);
        else if (recording.reads > LONG_READS) longCalls.set(name, calls + 1);
      }
    },
  };
  const named = namedCommands(options, inMemory);
  const restore = async (chunks: AsyncIterable<Uint8Array>): Promise<void> => {
    const { progress, rest } = await takeProgress(chunks);
    named.checkProgress(progress);
    state = (await readState(rest)) as object;
    named.resume(progress);
  };
  return addSaving(
    { ...named.machine, restore },
    {
      state: () => state as State,
      *write(protocolVersion) {
        yield named.progress();
        yield* writeState(state, protocolVersion);
      },
      digest: (protocolVersion) => digestState(state, protocolVersion, named.progress()),
    },
  );
}
