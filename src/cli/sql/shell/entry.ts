// What a person has typed, and has not run yet. Rule: a transaction that may write runs only when its end has been
// typed. It has the cluster's only write lock, so every writer would otherwise wait while the person thinks.

import { firstTokens, unquoted } from "../../../database/engine/sql-text.js";
import { CONTROL_TOKENS, endsTransaction, kindOf } from "../../../database/engine/statement-kind.js";
import { isWritingCommand } from "./dot-commands.js";
import { type Item, ScriptReader } from "./script.js";

export class Entry {
  readonly #reader = new ScriptReader();
  readonly #items: Item[] = [];
  /** The open savepoints, outermost first. Null stands for BEGIN. */
  readonly #levels: (string | null)[] = [];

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
    const kind = kindOf(sql);
    if (kind === "begin") this.#levels.push(null);
    if (endsTransaction(kind)) this.#levels.length = 0;
    if (kind !== "savepoint" && kind !== "release" && kind !== "rollbackTo") return;
    const name = unquoted(firstTokens(sql, CONTROL_TOKENS).at(-1)!).toLowerCase();
    const depth = this.#levels.lastIndexOf(name);
    if (kind === "savepoint") this.#levels.push(name);
    else if (depth >= 0) this.#levels.length = kind === "release" ? depth : depth + 1;
  }
}
