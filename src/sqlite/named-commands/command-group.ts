// Lets the commands of one turn share a savepoint, which would otherwise take longer than a short command. If one
// throws after it has written, all are rolled back, and the others' statements run again, without their functions.
// Rule: where a group ends has no effect on any result, so replicas need not agree on it.

import { queueMicrotask } from "../../runtime/timers.js";
import type { RowDigest } from "../shared/state/row-digest.js";

/** A failure repeats no more statements than these, and no command twice. */
const MOST_STATEMENTS = 64;

export interface GroupPorts {
  run(sql: string): void;
  /** A rollback does not restore their sum. */
  readonly rows: Pick<RowDigest, "state">;
}

export class CommandGroup {
  readonly #ports: GroupPorts;
  #isOpen = false;
  /** No further command may join. */
  #isFull = false;
  #isTurnWatched = false;
  /** Each runs a statement again. The first `#kept` are those of commands that have succeeded. */
  #repeats: (() => void)[] = [];
  #kept = 0;
  /** Whether the running command may have written anything. */
  hasWritten = false;
  #sumAtStart = 0;
  #sumBeforeCommand = 0;

  constructor(ports: GroupPorts) {
    this.#ports = ports;
  }

  /** Call `keep` or `undo` when the command has ended. */
  join(): void {
    if (this.#isFull || this.#repeats.length >= MOST_STATEMENTS) this.end();
    if (!this.#isOpen) this.#begin();
    this.hasWritten = false;
    this.#sumBeforeCommand = this.#ports.rows.state.sum;
  }

  #begin(): void {
    this.#ports.run("SAVEPOINT commands");
    this.#isOpen = true;
    this.#sumAtStart = this.#ports.rows.state.sum;
    if (this.#isTurnWatched) return;
    this.#isTurnWatched = true;
    // A turn is short, and so is its repetition, however slow the statements are.
    queueMicrotask(() => {
      this.#isTurnWatched = false;
      this.admitNoMore();
    });
  }

  /** Call this before a statement that may write. Null: it cannot be repeated. */
  willWrite(repeat: (() => void) | null): void {
    this.hasWritten = true;
    if (repeat === null) this.admitNoMore();
    else if (this.#repeats.length < MOST_STATEMENTS) this.#repeats.push(repeat);
  }

  /** The running command is the last of this group, so it is never repeated. */
  admitNoMore(): void {
    this.#isFull = this.#isOpen;
  }

  keep(): void {
    this.#kept = this.#repeats.length;
  }

  /** Throws if the others have not written the same rows again. */
  undo(): void {
    if (!this.hasWritten) return;
    const ports = this.#ports;
    ports.run("ROLLBACK TO commands");
    ports.rows.state.sum = this.#sumAtStart;
    for (const repeat of this.#repeats.slice(0, this.#kept)) repeat();
    if (ports.rows.state.sum !== this.#sumBeforeCommand)
      throw new Error("a statement has written other rows when it was repeated");
    this.end();
  }

  /** Call this before anything other than a command changes the database. */
  end(): void {
    if (this.#isOpen) this.#ports.run("RELEASE commands");
    this.#isOpen = false;
    this.#isFull = false;
    this.#repeats = [];
    this.#kept = 0;
  }
}
