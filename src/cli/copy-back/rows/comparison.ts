// Decides which rows of the backup are staged: those that the user has chosen, those that a cascade would have deleted
// with the lost ones, and the parents of both.
import { quoted } from "../../../sql/text/quoted.js";
import { CommandFailed } from "../../failures.js";
import { ShellError } from "../../sql/shell/answers.js";
import type { Catalog, ForeignKey } from "./catalog.js";
import { collated, valuesOf } from "./expressions.js";
import type { RowOptions } from "./options.js";
import { type Page, Selection, type Span } from "./selection.js";
import type { Session } from "./session.js";
import { type Role, StagingTable } from "./staging-table.js";
import type { Table } from "./tables.js";

export type Staged = ReadonlyMap<Table, StagingTable>;

/** Rows that were selected together. */
interface Batch {
  readonly table: Table;
  readonly span: Span;
  readonly role: Role;
}

export class Comparison {
  readonly #backup: Session;
  readonly #live: Session;
  readonly #catalog: Catalog;
  readonly #options: RowOptions;
  readonly #foreignKeys: readonly ForeignKey[];
  readonly #selections = new Map<Table, Selection>();
  readonly #staged = new Map<Table, StagingTable>();

  constructor(backup: Session, live: Session, catalog: Catalog, options: RowOptions) {
    this.#backup = backup;
    this.#live = live;
    this.#catalog = catalog;
    this.#options = options;
    this.#foreignKeys = catalog.foreignKeys.filter((key) => catalog.canFollow(key));
  }

  async run(): Promise<Staged> {
    const { where, overwrite } = this.#options;
    const { chosen } = this.#catalog;
    if (where !== undefined) for (const table of chosen) await this.#checkCondition(table, where);
    const batches: Batch[] = [];
    for (const table of chosen)
      batches.push(...(await this.#stage(table, where ?? "1", overwrite ? "overwrite" : "insert")));
    // The loop also visits what it appends. It ends because no row is selected twice.
    for (const batch of batches) batches.push(...(await this.#stageChildren(batch)));
    // Equal rows were not kept, but those that are parents must be checked again under the lock.
    for (const selection of this.#selections.values()) await selection.forgetEqualRows();
    for (const batch of batches) await this.#stageParents(batch);
    return this.#staged;
  }

  async #checkCondition({ name }: Table, where: string): Promise<void> {
    try {
      await this.#backup.rows(`SELECT 1 FROM main.${quoted(name)} WHERE (${where}\n) LIMIT 0`);
    } catch (error) {
      if (!(error instanceof ShellError)) throw error;
      throw new CommandFailed(
        `--where must be a condition on ${name} in the backup, such as "id < 100": ${error.message}`,
      );
    }
  }

  async #stageChildren({ table, span }: Batch): Promise<Batch[]> {
    const batches: Batch[] = [];
    for (const { child, columns, parent, parentColumns, onDelete } of this.#foreignKeys) {
      if (parent !== table || onDelete !== "CASCADE") continue;
      // A row that differs may have been deleted, and its id reused.
      const lost = this.#selections
        .get(table)!
        .lost(valuesOf("old", parentColumns), span, !this.#catalog.trusted.includes(table));
      const values = columns.map(({ name }, i) =>
        collated({ sql: quoted(name), collation: parentColumns[i]!.collation }),
      );
      batches.push(...(await this.#stage(child, `(${values}) IN (${lost})`, "insert")));
    }
    return batches;
  }

  async #stageParents({ table, span, role }: Batch): Promise<void> {
    for (const { child, columns, parent, parentColumns } of this.#foreignKeys) {
      if (child !== table) continue;
      const values = valuesOf("old", columns).map((value) => `+${value}`);
      const wanted = this.#selections.get(table)!.lost(values, span, role === "overwrite");
      await this.#stage(
        parent,
        `(${parentColumns.map(({ name }) => quoted(name))}) IN (${wanted})`,
        "parent",
      );
    }
  }

  /** Resolves with no batch if there are no new rows. */
  async #stage(table: Table, condition: string, role: Role): Promise<Batch[]> {
    if (!this.#staged.has(table)) await this.#open(table);
    const selection = this.#selections.get(table)!;
    const span = await selection.add(condition);
    if (span === null) return [];
    for await (const findings of this.#staged.get(table)!.add(this.#pages(table, span), role))
      if (role !== "parent") await selection.record(findings);
    return [{ table, span, role }];
  }

  async *#pages(table: Table, span: Span): AsyncIterable<Page> {
    for await (const page of this.#selections.get(table)!.pages(span, this.#options.pageRows)) {
      const percent = Math.floor((100 * (page.last - span.first + 1)) / (span.last - span.first + 1));
      this.#options.onProgress({ text: `comparing ${table.name}`, percent });
      yield page;
    }
  }

  async #open(table: Table): Promise<void> {
    const match = await this.#catalog.match(table, this.#backup);
    const selection = new Selection(this.#backup, match, this.#staged.size);
    const staging = new StagingTable(this.#live, match, this.#staged.size);
    const indexes = this.#foreignKeys
      .filter(({ parent }) => parent === table)
      .map(({ parentColumns }) =>
        parentColumns.map(({ name, collation }) => ({ sql: quoted(name), collation })),
      );
    if (match.key !== null && this.#options.overwrite) indexes.push([...match.key]);
    await selection.create();
    await staging.create(new Set(indexes.map((terms) => terms.map(collated).join())));
    this.#selections.set(table, selection);
    this.#staged.set(table, staging);
  }
}
