// What the offline commands know about a product. Each product exports one such record, and no field is optional, so
// that no command can forget a product.

import { latin1OfBytes } from "../../base/latin1.js";
import { timeOfStamped } from "../machine/command-format.js";
import { MachineMismatch } from "../machine/machine.js";
import type { Chunks } from "../node/backup/destination.js";
import type { TimeOfCommand } from "../node/rewind/directory-log.js";
import type { StateForm } from "../node/rewind/rewinding.js";
import type { Inspection } from "./inspection.js";

/** No mark is longer. */
const MAX_MARK_LENGTH = 100;

/** One command in a log, as `snapshot history` shows it. */
export interface Commit {
  readonly bytes: number;
  /** What it has changed, as far as the log says. It may have text from users. */
  readonly changes: string;
}

/** No function here changes a data directory. */
export interface Product extends StateForm {
  readonly name: string;

  /** Whether the directory has this product's state, even a damaged one. */
  ownsDirectory(dataDir: string): Promise<boolean>;
  /** Whether a state that begins with `head` can be this product's. */
  fitsHead(head: Uint8Array): Promise<boolean>;
  /** Text in its state that tells it from other products whose states begin alike. Empty if there are none. */
  readonly mark: string;

  /**
   * Sets `found.state`, and reports what is wrong with the state. With `isDeep`, it reads all of it. Null if the state
   * is in the library's snapshots.
   */
  readonly inspectState: ((dataDir: string, found: Inspection, isDeep: boolean) => Promise<void>) | null;
  /** The replicas of shards that are inside the directory. */
  copiesIn(dataDir: string): Promise<readonly { readonly shard: number; readonly path: string }[]>;

  /**
   * Copies the state into the empty `folder`, and resolves with the form that opens and saves it there. Rejects with
   * `DataDirectoryError` if one directory cannot give a backup.
   */
  copyState(dataDir: string, folder: string): Promise<StateForm>;
  /** Whether a directory must always give the same bytes, so that it and its backup restore into one cluster. */
  readonly isReproducible: boolean;
  /** Why a directory cannot be saved, and what to do instead. */
  explainRefusal(cause: Error): string;

  /** Writes the data of a backup to the new file `to`, in the format of etcd or SQLite. */
  extract(backup: string, to: string): Promise<unknown>;
  readonly timeOf: TimeOfCommand;
  /** Returns a function that gets the commands of a log in their order. That gives null for one that is no commit. */
  reader(): (command: Uint8Array) => Commit | null;
}

/** A program's own state machine: whatever no other product owns. Products that behave alike take its fields. */
export const STATE_MACHINE: Omit<Product, "copyState" | "extract"> = {
  name: "state machine",
  ownsDirectory: async () => true,
  fitsHead: async () => true,
  mark: "",
  inspectState: null,
  copiesIn: async () => [],
  isReproducible: false,
  explainRefusal: ({ message }) =>
    `${message}; use that of another replica, or start this one and take a backup, whose error says what can be saved`,
  async open() {
    throw new MachineMismatch(
      'only its own program can replay this state machine\'s log: call rewind from "synod" with your ' +
        "machine, as Synod's docs/undo.md shows. To save its last state, start the program, and save the " +
        "pieces of snapshot(), which needs no majority",
    );
  },
  file: null,
  timeOf: timeOfStamped,
  reader: () => (command) => ({ bytes: command.length, changes: "" }),
};

/** The candidate whose mark is in the earliest chunk; null if none is there. */
export async function firstMarked<Marked extends Pick<Product, "mark">>(
  candidates: readonly Marked[],
  chunks: Chunks,
): Promise<Marked | null> {
  let text = "";
  for await (const chunk of chunks) {
    text = text.slice(-MAX_MARK_LENGTH) + latin1OfBytes(chunk);
    const found = candidates.find(({ mark }) => text.includes(mark));
    if (found !== undefined) return found;
  }
  return null;
}
