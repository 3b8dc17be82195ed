// The file names that programs give to the drivers. All mean the one replicated database, so a program that keeps
// a file for each customer would mix their rows.
import { resolve } from "node:path";
import { shown } from "../../library/for-products/files.js";

/** Our own adapters open their connections with this. They may come from another copy of this module. */
export const ANY_FILE = Symbol.for("synod.anyFile");

export class FileNames {
  /** The option `fileName`, as an absolute path. */
  readonly #allowed: string | null;
  #first: string | null = null;
  #hasWarned = false;

  /** Throws a `TypeError` if the option is invalid. */
  constructor(fileName?: unknown) {
    if (fileName !== undefined && (typeof fileName !== "string" || fileName === ""))
      throw new TypeError(
        `fileName must be the file name that your program gives to its driver, not ${shown(fileName)}`,
      );
    this.#allowed = fileName === undefined ? null : resolve(fileName);
  }

  /** Returns why a driver must not open the database under this name, or null if it may. */
  admit(name: unknown): string | null {
    if (name === ANY_FILE) return null;
    const path = typeof name === "string" ? resolve(name) : null;
    if (this.#allowed === null) {
      if (path !== null) this.#warnOfSecond(path);
      return null;
    }
    if (path === this.#allowed) return null;
    const what = path ?? "a database without a file name";
    return `${what} cannot be opened, because the replicated database's fileName is ${this.#allowed}: give that name, or open other files with another driver`;
  }

  #warnOfSecond(path: string): void {
    this.#first ??= path;
    if (path === this.#first || this.#hasWarned) return;
    this.#hasWarned = true;
    process.emitWarning(
      `${this.#first} and ${path} are the same replicated database, and share their rows: use one name, and set the fileName option to it, so that others are refused`,
      "SynodWarning",
    );
  }
}
