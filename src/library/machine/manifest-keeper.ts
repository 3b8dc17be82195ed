// Compares one program with the manifest of its cluster, and says what the next manifest is.
import {
  type Conflict,
  conflictOfFunctions,
  conflictOfScripts,
  type KnownMigration,
  type Manifest,
  relabeled,
} from "./manifest.js";
import type { Scripts } from "./named-state.js";
import type { Progress } from "./progress.js";

export interface Comparison {
  readonly conflict: Conflict | null;
  /** Whether the manifest has exactly the program's commands. */
  readonly hasCommands: boolean;
  /** Whether it has the program's labels for the migrations. */
  readonly hasLabels: boolean;
}

type Compared = Pick<Progress, "version" | "first" | "manifest">;

export class ManifestKeeper {
  /** Of the program, sorted. */
  readonly commands: readonly string[];
  readonly #migrations: readonly KnownMigration[];
  readonly #scripts: Scripts | undefined;
  /** Every command asks, and the answer seldom changes. */
  #last: (Compared & { readonly comparison: Comparison }) | null = null;

  /** `functions`: the program's migrations, unless they are `scripts`. */
  constructor(
    commands: readonly string[],
    functions: readonly KnownMigration[],
    scripts: Scripts | undefined,
  ) {
    this.commands = [...commands].sort();
    this.#migrations =
      scripts?.all.map(({ sum, label }, index) => ({ version: index + 1, sum, label })) ?? functions;
    this.#scripts = scripts;
  }

  compare(progress: Compared): Comparison {
    const { version, first, manifest } = progress;
    const last = this.#last;
    if (last?.version === version && last.first === first && last.manifest === manifest)
      return last.comparison;
    const recorded = this.#recorded(progress);
    const comparison: Comparison = {
      conflict: this.conflictWith(recorded, version),
      hasCommands: areEqual(manifest?.commands, this.commands),
      hasLabels: areEqual(manifest?.migrations, relabeled(recorded, this.#migrations)),
    };
    this.#last = { version, first, manifest, comparison };
    return comparison;
  }

  conflictWith(recorded: readonly KnownMigration[], inForce: number): Conflict | null {
    return this.#scripts === undefined
      ? conflictOfFunctions(recorded, this.#migrations, inForce)
      : conflictOfScripts(recorded, this.#migrations);
  }

  /** The manifest once `version` is in force. */
  next(progress: Compared, version: number, commands: readonly string[]): Manifest {
    const due = this.#migrations.filter((own) => own.version > progress.version && own.version <= version);
    return { commands, migrations: [...relabeled(this.#recorded(progress), this.#migrations), ...due] };
  }

  /** Without a manifest, the first state tells which scripts have run. If that is missing too, the program does. */
  #recorded({ version, first, manifest }: Compared): readonly KnownMigration[] {
    if (manifest !== null) return manifest.migrations;
    if (this.#scripts !== undefined && first !== null && first.bytes.length > 0)
      return this.#scripts.sumsIn(first.bytes).map((sum, index) => ({ version: index + 1, sum }));
    return this.#migrations.filter((own) => own.version <= version);
  }
}

function areEqual(one: unknown, other: unknown): boolean {
  return JSON.stringify(one) === JSON.stringify(other);
}
