// What a person has typed, and has not run yet. Rule: a transaction that may write runs only when its end has been
// typed. It has the cluster's only write lock, so every writer would otherwise wait while the person thinks.

import { sqlTextOf } from "../../../database/engine/statement-kind.js";
import { type Levels, levelsAfter } from "../../../database/engine/transaction-state.js";
import { SqlError } from "../../../sql/queries/sql-error.js";
import { isWritingCommand } from "./dot-commands.js";
import { type Item, ScriptReader } from "./script.js";

export class Entry {
  readonly #reader = new ScriptReader();
  readonly #items: Item[] = [];
  #levels: Levels = [];

  get isInTransaction(): boolean {
    return this.#levels.length > 0;
  }

  get isInStatement(): boolean {
    return !this.#reader.isBetweenStatements;
  }

  /** Returns what can run now. A command that only reads, such as `.schema`, never waits. */
  addLine(line: string): Item[] {
    const items = this.#reader.addLine(line);
    if (items[0]?.kind === "command" && !isWritingCommand(items[0].text)) return items;
    for (const item of items) {
      this.#items.push(item);
      this.#follow(item.text);
    }
    return this.isInTransaction || this.isInStatement ? [] : this.#items.splice(0);
  }

  discardStatement(): void {
    this.#reader.takeRest();
  }

  #follow(sql: string): void {
    const statement = sqlTextOf(sql);
    if (statement.kind === "beginReadOnly") return;
    const levels = levelsAfter(this.#levels, statement);
    // The database reports that error when the statement runs.
    if (!(levels instanceof SqlError)) this.#levels = levels;
  }
}
