// The durable state of `sqliteMachine`: a `DurableDatabase` with the program's migrations and the cluster's rules.
import { randomUUID } from "node:crypto";
import { statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PROTOCOL_VERSION } from "../../base/protocol-versions.js";
import type { StatePlace } from "../../library/for-products/machines.js";
import type { Migration } from "../../sql/migrations/migration.js";
import { inPrismaOrder, TOOLS } from "../../sql/migrations/tool-tables.js";
import type { Sqlite } from "../shared/native/connection.js";
import { DurableDatabase } from "../shared/state/durable-database.js";
import { flawsOfSchema } from "../shared/state/schema-flaws.js";
import { importDatabase } from "./import-database.js";
import { rulesOf, SqlState } from "./sql-state.js";

const NEWEST_RULES = rulesOf(PROTOCOL_VERSION);

/** What the database needs of `namedCommands`. */
export interface Commands {
  progress(): Uint8Array;
  checkProgress(progress: Uint8Array): void;
  resume(progress: Uint8Array): void;
  /** Executes an encoded command. */
  execute(command: Uint8Array): unknown;
}

export class NamedDatabase extends DurableDatabase<SqlState> {
  /** Not refusals, because a cluster may run with these migrations, and cannot edit them. */
  readonly #faults: readonly string[];

  /** Throws if one of the `migrations` fails. */
  constructor(sqlite: Sqlite, migrations: readonly Migration[], commands: Commands) {
    super({
      ...commands,
      name: "sqliteMachine",
      open: (options) => new SqlState({ ...options, sqlite }),
      start(state) {
        state.rules = NEWEST_RULES;
        state.start(migrations.map(({ text }) => text));
      },
      resume: (state, tell) => resume(state, commands, tell),
      import: (path, given, mustSync) => importDatabase(path, { sqlite, migrations, given, mustSync }),
    });
    this.#faults = [
      ...flawsOfSchema(this.state.file.connection).map((flaw) => `the ${flaw}`),
      ...orderFaults(migrations),
    ];
  }

  override async openIn(place: StatePlace): Promise<void> {
    await super.openIn(place);
    for (const fault of this.#faults) place.tell(fault);
  }

  /** Where migrations can be tried on a copy of the database. */
  get trialPath(): string {
    return this.sparePath ?? join(tmpdir(), `synod-trial-${randomUUID()}.db`);
  }

  /** A replica that finds its disk full during such `migrations` has to stop, and a majority might. */
  obstacleTo(migrations: readonly string[]): string | null {
    const copies = this.state.copiesFor(migrations);
    const { path } = this.state.file;
    if (copies === 0 || this.room() >= copies * (statSync(path, { throwIfNoEntry: false })?.size ?? 0))
      return null;
    return `its migrations need ${copies === 1 ? "a copy" : "two copies"} of ${path}: free some space on that disk`;
  }

  /** A new database has the newest rules unless its cluster is older. One with a state never goes back. */
  useProtocol(protocolVersion: number): void {
    const rules = rulesOf(protocolVersion);
    if (rules === this.state.rules || (rules < this.state.rules && this.held().slot > 0)) return;
    this.change(() => {
      this.state.rules = rules;
    });
  }
}

/** A program with other functions may have made the last commit. */
function resume(state: SqlState, commands: Commands, tell: StatePlace["tell"]): void {
  const { slot, progress } = state.file.held!;
  commands.resume(progress);
  const rebuilt = state.rebuildStaleIndexes();
  // The file of a new database does not say so.
  if (slot === 0) state.rules = NEWEST_RULES;
  if (rebuilt.length === 0) return;
  tell(
    `an SQL function now returns different results, so these indexes were rebuilt: ${rebuilt.join(", ")}. ` +
      "Replicas can differ until all have the same functions",
  );
}

function orderFaults(migrations: readonly Migration[]): string[] {
  if (migrations[0]?.label?.tool !== TOOLS.prisma) return [];
  const late = inPrismaOrder(migrations).find((migration, i) => migration !== migrations[i]);
  if (late === undefined) return [];
  return [
    `the migration ${late.label!.name} runs later here than with Prisma, which may give other rows: begin all names with a time of 14 digits`,
  ];
}
