// The shell for a person at a terminal. The prompt and all remarks go to standard error, so rows can be redirected.

import { createInterface, type Interface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { printableLine } from "../../../base/printable.js";
import { ShellError } from "./answers.js";
import { PING_MS } from "./connection.js";
import { Entry } from "./entry.js";
import { HISTORY_LINES, History } from "./history.js";
import type { Shell } from "./shell.js";

/** A long paste arrives in parts. It is over after so long a silence. */
const PASTE_PAUSE_MS = 200;
const HELD_BACK = `Nothing runs until COMMIT or ROLLBACK, so that no writer waits while you type.
ROLLBACK shows what it would do. Ctrl-C discards it.`;

export class Prompt {
  readonly #shell: Shell;
  readonly #history = new History();
  readonly #terminal: Interface;
  /** Those that were typed or pasted while a statement ran. */
  readonly #lines: string[] = [];
  #entry = new Entry();
  #running: AbortController | null = null;
  #isClosed = false;
  #wake: () => void = () => {};

  constructor(shell: Shell) {
    this.#shell = shell;
    this.#terminal = createInterface({
      input: process.stdin,
      output: process.stderr,
      history: this.#history.load(),
      historySize: HISTORY_LINES,
    });
    this.#terminal.on("SIGINT", () => this.#interrupt());
    this.#terminal.on("SIGCONT", () => this.#showPrompt());
    this.#terminal.on("line", (line) => {
      this.#lines.push(line);
      this.#wake();
    });
    this.#terminal.on("close", () => {
      this.#isClosed = true;
      this.#wake();
    });
  }

  /** Resolves when the person has left, or `stop` is aborted. */
  async run(stop: AbortSignal): Promise<void> {
    stop.addEventListener("abort", () => {
      this.#interrupt();
      this.#terminal.close();
    });
    try {
      while (!this.#shell.hasQuit) {
        const line = await this.#nextLine();
        if (line === undefined) break;
        await this.#take(line);
      }
      if (this.#isClosed) console.error();
      this.#discardEntry();
    } finally {
      this.#terminal.close();
    }
  }

  async #nextLine(): Promise<string | undefined> {
    if (this.#lines.length === 0) this.#showPrompt();
    while (this.#lines.length === 0 && !this.#isClosed) {
      const isSilent = await new Promise<boolean>((resolve) => {
        this.#wake = () => resolve(false);
        if (this.#shell.connection.needsPings) setTimeout(resolve, PING_MS, true).unref();
      });
      if (isSilent) await this.#ping();
    }
    return this.#lines.shift();
  }

  async #ping(): Promise<void> {
    const { error } = await this.#shell.connection.run([], AbortSignal.timeout(PING_MS));
    if (error === null) return;
    console.error(`\nError: ${printableLine(error.message)}`);
    // What is being typed may be meant for a temporary table.
    this.#interrupt();
  }

  async #take(line: string): Promise<void> {
    this.#history.add(line);
    const { isInTransaction, isInStatement } = this.#entry;
    const word = isInStatement ? undefined : /^\s*(help|quit|exit)\s*;?\s*$/i.exec(line)?.[1];
    const items = this.#entry.addLine(word === undefined ? line : `.${word.toLowerCase()}`);
    if (!isInTransaction && this.#entry.isInTransaction) console.error(HELD_BACK);
    this.#running = new AbortController();
    try {
      await this.#shell.run([items], this.#running.signal);
    } catch (error) {
      if (!(error instanceof ShellError)) throw error;
      console.error(`Error: ${printableLine(error.message)}`);
      await this.#discardPaste();
    } finally {
      this.#running = null;
    }
  }

  /** The rest of a pasted script counts on what has failed, as a DROP TABLE does on its copy. */
  async #discardPaste(): Promise<void> {
    if (this.#lines.length === 0 && this.#terminal.line === "") return;
    do await sleep(PASTE_PAUSE_MS);
    while (this.#lines.splice(0).length > 0);
    this.#interrupt();
    console.error("The lines after it are discarded.");
    this.#discardEntry();
  }

  /** Ends the statement, or else discards the line, or else all that waits for its end. */
  #interrupt(): void {
    this.#lines.length = 0;
    this.#running?.abort();
    if (this.#isClosed) return;
    const wasTyping = this.#terminal.line !== "";
    if (wasTyping) {
      this.#terminal.write(null, { ctrl: true, name: "e" });
      this.#terminal.write(null, { ctrl: true, name: "u" });
    }
    if (this.#running !== null) return;
    console.error("^C");
    // Whoever only takes back a statement still counts on the transaction.
    if (this.#entry.isInTransaction && (wasTyping || this.#entry.isInStatement))
      this.#entry.discardStatement();
    else this.#discardEntry();
    this.#showPrompt();
  }

  #discardEntry(): void {
    if (this.#entry.isInTransaction) console.error("The transaction is discarded. None of it has run.");
    this.#entry = new Entry();
  }

  #showPrompt(): void {
    if (this.#isClosed) return;
    const outside = this.#shell.connection.transaction === null ? "sql" : "snapshot";
    const state = this.#entry.isInTransaction ? "transaction" : outside;
    this.#terminal.setPrompt(`${this.#entry.isInStatement ? "...".padStart(state.length) : state}> `);
    this.#terminal.prompt(true);
  }
}
