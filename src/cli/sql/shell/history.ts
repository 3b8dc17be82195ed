// The lines that were typed at the prompt. They may have secrets, so only their owner can read the file.
import { appendFileSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { messageOf } from "../../../base/thrown.js";

export const HISTORY_LINES = 1000;

export class History {
  #isBroken = false;

  /** Newest first. */
  load(): string[] {
    const lines = this.#withFile((path) => {
      const all = existsSync(path) ? readFileSync(path, "utf8").split("\n").filter(Boolean) : [];
      const kept = all.slice(-HISTORY_LINES);
      if (all.length > 2 * HISTORY_LINES) writeFileSync(path, `${kept.join("\n")}\n`);
      return kept;
    });
    return lines?.reverse() ?? [];
  }

  add(line: string): void {
    if (line.trim() !== "") this.#withFile((path) => appendFileSync(path, `${line}\n`, { mode: 0o600 }));
  }

  /** The shell also works in a container without a home directory. */
  #withFile<T>(use: (path: string) => T): T | null {
    if (this.#isBroken) return null;
    try {
      return use(process.env.SYNOD_HISTORY_FILE || join(homedir(), ".synod_history"));
    } catch (error) {
      this.#isBroken = true;
      console.error(
        `Warning: the history is not saved (${messageOf(error)}); set SYNOD_HISTORY_FILE to use another file`,
      );
      return null;
    }
  }
}
