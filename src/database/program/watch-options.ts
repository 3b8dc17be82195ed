// The options of a live query.
import { type CancelSignal, checkSignal } from "../../base/cancel.js";
import { checkKnown } from "../../base/known-options.js";

/** The options of the database's `watch`. */
export interface DatabaseWatchOptions {
  /** The names in SQL of all tables and views that the function reads. Default: it runs after every commit. */
  readonly tables?: readonly string[] | undefined;
  /** Ends the watch: the reader gets the signal's reason as an error. */
  readonly signal?: CancelSignal | undefined;
}

export function checkWatch(query: unknown, options: DatabaseWatchOptions): void {
  if (typeof query !== "function")
    throw new TypeError("watch needs a function that runs the query: watch(() => db.select().from(orders))");
  checkKnown("watch", options, ["tables", "signal"]);
  const { tables, signal } = options;
  checkSignal(signal);
  if (tables === undefined) return;
  if (!Array.isArray(tables) || tables.length === 0 || tables.some((name) => typeof name !== "string"))
    throw new TypeError('tables must list SQL table names, such as ["orders"]; omit it to watch all tables');
}
