// What a cluster records about its program: the migrations that have run, and the commands that all members know.
// Rule: a migration is known by its checksum. Its number only says where the program has it.

/** What a tool such as Prisma calls a migration. It does not decide which migration it is, so files can be renamed. */
export interface MigrationLabel {
  readonly tool: string;
  readonly name: string;
  /** The tool's own checksum. */
  readonly hash: string;
  /** When it was written, in milliseconds since 1970; 0 if the tool does not say. */
  readonly writtenAt: number;
}

export interface KnownMigration {
  /** The version that it leads to. */
  readonly version: number;
  readonly sum: number;
  readonly label?: MigrationLabel | undefined;
}

export interface Manifest {
  /** The names of the commands that may be executed, sorted. */
  readonly commands: readonly string[];
  /** Those that have run, or that the cluster's first state made unnecessary, in order. */
  readonly migrations: readonly KnownMigration[];
}

/** Why a program's migrations are not those that the cluster has run. */
export interface Conflict {
  /** The cause and the way out. */
  readonly text: string;
  /** The program would run a migration twice, or build on one that never ran, so it must not start. */
  readonly isFatal: boolean;
}

type Migrations = readonly KnownMigration[];

/** For migrations whose text is all there is to them, such as SQL. A program has every one that has run. */
export function conflictOfScripts(recorded: Migrations, own: Migrations): Conflict | null {
  const ran = recorded.find((migration) => !hasSame(own, migration));
  if (ran === undefined) return null;
  const instead = atVersion(own, ran.version);
  const moved = movedTo(ran, recorded, own);
  if (instead !== undefined && moved !== undefined) {
    return {
      text:
        `${nameOf(instead)} comes before ${nameOf(moved)}, which the cluster has run as migration ${ran.version}: ` +
        "keep the migrations that have run in their order, and move or rename new ones so that they come last",
      isFatal: true,
    };
  }
  const isEdited =
    instead !== undefined &&
    movedTo(instead, own, recorded) === undefined &&
    (instead.label === undefined || ran.label === undefined || instead.label.name === ran.label.name);
  if (!isEdited) {
    return {
      text: `the cluster has run ${nameOf(ran)}, which this program lacks: put it back, and add new migrations after it`,
      isFatal: true,
    };
  }
  return {
    text:
      `${nameOf(instead)} differs from the one that the cluster has run, which has no effect on a running cluster: ` +
      "put it back, and add the change at the end of migrations",
    // It may be a merge in which the migration that has run was generated again, and is now among the new ones.
    isFatal: own.length > recorded.length,
  };
}

/**
 * For migrations that are functions. Another compiler gives them another source, so a checksum that differs proves
 * nothing; one that turns up under another number does.
 */
export function conflictOfFunctions(recorded: Migrations, own: Migrations, inForce: number): Conflict | null {
  for (const ran of recorded) {
    const moved = hasSame(own, ran) ? undefined : movedTo(ran, recorded, own);
    if (moved === undefined) continue;
    return {
      text:
        `migration ${moved.version} is the one that the cluster has run as migration ${ran.version}: ` +
        `keep it under that number, and give new migrations numbers above ${inForce}`,
      isFatal: true,
    };
  }
  const late = own.find(({ version }) => version <= inForce && atVersion(recorded, version) === undefined);
  if (late === undefined) return null;
  return {
    text: `migration ${late.version} will never run, because version ${inForce} is in force: give it a higher number, or remove it`,
    isFatal: false,
  };
}

/** Whether `next` has all of the `recorded` migrations. */
export function continues(next: Migrations, recorded: Migrations): boolean {
  return recorded.every((migration) => hasSame(next, migration));
}

/** The `recorded` migrations, with the labels that the program has for them. */
export function relabeled(recorded: Migrations, own: Migrations): KnownMigration[] {
  return recorded.map((ran) => (hasSame(own, ran) ? atVersion(own, ran.version)! : ran));
}

/** Where `to` has this migration of `from` instead. Two migrations may be equal, such as those with only a comment. */
function movedTo(migration: KnownMigration, from: Migrations, to: Migrations): KnownMigration | undefined {
  return to.find((other) => other.sum === migration.sum && !hasSame(from, other));
}

function hasSame(migrations: Migrations, { version, sum }: KnownMigration): boolean {
  return atVersion(migrations, version)?.sum === sum;
}

function atVersion(migrations: Migrations, version: number): KnownMigration | undefined {
  return migrations.find((migration) => migration.version === version);
}

function nameOf({ version, label }: KnownMigration): string {
  return label === undefined ? `migration ${version}` : `migration ${version} (${label.name})`;
}
