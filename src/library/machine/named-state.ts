// What `namedCommands` needs from the place where a machine keeps its state. Commands see that as a `View`: an object,
// or a database.
import type { MigrationLabel } from "./manifest.js";
import type { CommandContext, QueryContext } from "./named-functions.js";

/** Functions by the version that they bring the state to. They follow the rules of commands. */
export type Migrations<View> = Readonly<Record<number, (view: View, context: CommandContext) => void>>;

/** Migrations that are text, such as SQL. The log contains those that run, so a replay does not need the program's. */
export interface Scripts {
  /** The program's. The n-th leads to version n. `sum` is the same for texts that do the same. */
  readonly all: readonly {
    readonly text: string;
    readonly sum: number;
    readonly label?: MigrationLabel | undefined;
  }[];
  /** The sums of the scripts that have made some program's `first` state. */
  sumsIn(first: Uint8Array): number[];
  /**
   * Runs the `texts`, which lead to the version of the context. Without `keeps`, or if it throws, nothing has changed.
   * Each call of `context` gives the same random numbers anew.
   */
  run(texts: readonly string[], context: () => CommandContext, keeps: boolean): void;
}

export interface NamedState<View> {
  /** Describes the state that this program starts with. The cluster records it, up to 4 MiB. */
  readonly first: Uint8Array;
  /** Whether the state is still the one that `first` describes. */
  isFirst(): boolean;
  /** Replaces the state by the one that some program's `first` describes. */
  start(first: Uint8Array): void;
  /**
   * A sentence for the operator if this program's `first` does not fit the one that the cluster has recorded.
   * `isMigrated`: the program has a migration that has yet to run.
   */
  complaint(recorded: Uint8Array, isMigrated: boolean): string | null;
  /** The text by which replicas compare the migration to `version`. Default: the source of its function. */
  migrationText?(version: number): string;
  /** Present if the migrations are scripts. */
  readonly scripts?: Scripts | undefined;
  /**
   * Tries a command while the program has migrations that have yet to run, and changes nothing. Returns what the
   * command lacks without them, or null. Such a command waits before it is proposed.
   */
  lacks?(run: (view: View) => unknown, context: CommandContext): string | null;
  /**
   * Runs a command, or the `migrations` to these versions, and returns the result. If `run` throws, so does this, and
   * nothing has changed.
   */
  change(run: (view: View) => unknown, context: CommandContext, migrations?: readonly number[]): unknown;
  /** Throws if `change` would, but changes nothing. `check` gets what each migration returns, and may refuse it. */
  rehearse(
    run: (view: View, check?: (result: unknown) => void) => unknown,
    context: CommandContext,
    migrations?: readonly number[],
  ): void;
  /** Runs the query of this name, which must not change the state, and returns the answer. */
  read(run: (view: View) => unknown, context: QueryContext, name: string): unknown;
}
