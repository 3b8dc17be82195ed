// The durable side of a machine on SQLite: its database, and the commands that are not committed to it yet.

import type { CancelSignal } from "../../../base/cancel.js";
import { isNoSpace, noSpace } from "../../../base/no-space.js";
import { messageOf } from "../../../base/thrown.js";
import { MachineMismatch, StateClosed, StateCorrupt } from "../../../library/for-products/errors.js";
import type { DurableState, StatePlace } from "../../../library/for-products/machines.js";
import { refuseLoggedPages } from "../../../sql/files/other-form.js";
import { DatabaseFiles } from "../files/database-files.js";
import type { MachineName } from "../files/held-table.js";
import { damageIn, isUnreadableSchema } from "./integrity.js";
import type { Held, StateFile, StateFileOptions } from "./state-file.js";

/** The estimate of what was written may be far too high, and more would slow down callers. */
const MOST_WRITTEN_BYTES = 32 << 20;
const NOTHING = new Uint8Array(0);

/** A machine's view of an open database. */
export interface OpenState {
  readonly file: StateFile;
  commit(held: Held, beforeWriting: () => void): void;
  close(): void;
}

/** What differs between the machines on SQLite. */
export interface DatabaseOwner<State extends OpenState> {
  readonly name: MachineName;
  open(options: Omit<StateFileOptions, "sqlite">): State;
  /** Gives a database in which no command has been committed its first state. */
  start(state: State): void;
  /** Goes on from the last commit. */
  resume(state: State, tell: StatePlace["tell"]): void;
  /** What a commit saves of the machine, beside the rows. */
  progress(): Uint8Array;
  checkProgress(progress: Uint8Array): void;
  /** Executes an encoded command. */
  execute(command: Uint8Array): unknown;
  /** Turns a copy of an SQLite file into a first state, at slot 1. `migrations` is from the option `restore`. */
  import(path: string, migrations: number | undefined, mustSync: boolean): Promise<void>;
}

export class DurableDatabase<State extends OpenState> implements DurableState {
  /** A commit blocks the process, so it is small. */
  readonly commitAfter = { bytes: 4 << 20, ms: 250 };
  readonly snapshotsLastCommit = true;
  readonly #owner: DatabaseOwner<State>;
  /** In memory until `openIn`; null after `close`. */
  #state: State | null;
  #files: DatabaseFiles | null = null;
  /** Commands and other changes, to repeat if a commit finds the disk full and loses its transaction. */
  #uncommitted: (Uint8Array | (() => void))[] = [];
  #tell: StatePlace["tell"] = () => {};
  #hasFallback = false;
  #commandBytes = 0;
  /** Those that the members have, as far as the log has been executed. */
  engines: readonly string[] = [];

  /** Throws if the first state cannot be made. */
  constructor(owner: DatabaseOwner<State>) {
    this.#owner = owner;
    this.#state = this.#open(":memory:", false);
    owner.start(this.#state);
  }

  /** Where a copy of the database may be made; undefined until `openIn`. */
  get sparePath(): string | undefined {
    return this.#files?.folder.trial;
  }

  #resume(state: State): void {
    this.#owner.resume(state, this.#tell);
  }

  #open(path: string, mustSync: boolean): State {
    return this.#owner.open({ path, mustSync, beforeEarlyCommit: () => this.#keepFallback() });
  }

  /** The file still has the last commit, but closing or recovering the database would change that. */
  #keepFallback(): void {
    if (this.#files === null || this.#hasFallback) return;
    const { folder } = this.#files;
    const chunks = this.#files.chunks();
    try {
      folder.keepFallback(chunks);
    } catch (error) {
      if (!isNoSpace(error)) throw error;
      throw noSpace(
        `a migration that drops a table needs a copy of ${folder.current}: free some space on its disk`,
        error,
      );
    }
    this.#hasFallback = true;
  }

  get state(): State {
    if (this.#state === null) throw new StateClosed("the database is closed");
    return this.#state;
  }

  #opened(): DatabaseFiles {
    if (this.#files !== null) return this.#files;
    throw new TypeError("this machine has no files yet: give it to a replica, or call durable.openIn");
  }

  async openIn(place: StatePlace): Promise<void> {
    if (place.dataDir === "")
      throw new TypeError(
        `${this.#owner.name} keeps its database in a directory: use dataDir instead of storage`,
      );
    if (this.#files !== null || this.#state === null || this.#uncommitted.length > 0)
      throw new TypeError("this state machine has been used before: create a new one for each replica");
    refuseLoggedPages(place.dataDir, this.#owner.name);
    this.#tell = place.tell;
    const [files, state] = await DatabaseFiles.open(place, "sqlite", (path) =>
      this.#openCurrent(path, place.mustSync),
    );
    this.#files = files;
    this.#state.close();
    this.#state = state;
  }

  #openCurrent(path: string, mustSync: boolean): State {
    const state = this.#openReadable(path, mustSync);
    try {
      if ((state.file.held?.slot ?? 0) > 0) this.#resume(state);
      else {
        this.#owner.start(state);
        state.commit({ slot: 0, meta: NOTHING, progress: this.#owner.progress() }, () => {});
      }
      return state;
    } catch (error) {
      state.close();
      throw error;
    }
  }

  #openReadable(path: string, mustSync: boolean): State {
    try {
      return this.#open(path, mustSync);
    } catch (cause) {
      if (!isUnreadableSchema(cause)) throw cause;
      throw new MachineMismatch(
        `this SQLite cannot read the schema of ${path} (${messageOf(cause)}): use the Node.js or the driver that has ` +
          "written it. If that is this one, remove the folder of that file, which the replica then rebuilds",
        { cause },
      );
    }
  }

  useEngines(engines: readonly string[]): void {
    this.engines = engines;
  }

  /** Call this before a command is executed. */
  executes(command: Uint8Array): void {
    this.#uncommitted.push(command);
    this.#commandBytes += command.length;
  }

  /** For what changes the state between commands. */
  change(change: () => void): void {
    change();
    this.#uncommitted.push(change);
  }

  held(): { readonly slot: number; readonly meta: Uint8Array } {
    return this.state.file.held ?? { slot: 0, meta: NOTHING };
  }

  uncommittedBytes(): number {
    return this.#commandBytes + Math.min(this.#state?.file.rows.writtenBytes ?? 0, MOST_WRITTEN_BYTES);
  }

  stateBytes(): number {
    return this.#files?.bytes ?? 0;
  }

  async commit(slot: number, meta: Uint8Array): Promise<void> {
    const files = this.#opened();
    let isLogged = false;
    try {
      files.commit((onLogged) =>
        this.state.commit({ slot, meta, progress: this.#owner.progress() }, () => {
          isLogged = true;
          this.#uncommitted = [];
          this.#commandBytes = 0;
          onLogged();
        }),
      );
    } catch (error) {
      if (isNoSpace(error) && !isLogged) this.#executeAgain();
      throw error;
    }
    if (!this.#hasFallback) return;
    this.#hasFallback = false;
    await files.folder.dropFallback();
  }

  #executeAgain(): void {
    this.#resume(this.state);
    for (const command of this.#uncommitted) {
      try {
        if (typeof command === "function") command();
        else this.#owner.execute(command);
      } catch (error) {
        // Any other error is a refusal, which the caller has got already.
        if (error instanceof StateCorrupt || error instanceof MachineMismatch) throw error;
      }
    }
  }

  snapshot(): AsyncIterable<Uint8Array> {
    return this.#opened().snapshot();
  }

  checkSnapshot(chunks: AsyncIterable<Uint8Array>, signal: CancelSignal): Promise<void> {
    const { driver } = this.state.file;
    return this.#opened().checkSnapshot(chunks, (path) => damageIn(driver, path, signal));
  }

  /** How many bytes a migration without foreign keys may use, for its copy of the database and for its changes. */
  room(): number {
    return this.#opened().folder.room();
  }

  importDatabase(chunks: AsyncIterable<Uint8Array>, given: number | undefined): Promise<void> {
    const { mustSync } = this.#opened();
    return this.restore(chunks, (path) => this.#owner.import(path, given, mustSync));
  }

  async restore(chunks: AsyncIterable<Uint8Array>, convert?: (path: string) => Promise<void>): Promise<void> {
    const files = this.#opened();
    await files.replace(chunks, {
      check: async (path) => {
        await convert?.(path);
        const state = this.#open(path, files.mustSync);
        state.close();
        if (state.file.held === null) throw new Error(`it is not a database of ${this.#owner.name}`);
        this.#owner.checkProgress(state.file.held.progress);
      },
      switchTo: (path) => {
        const old = this.state;
        this.#state = this.#open(path, files.mustSync);
        this.#uncommitted = [];
        this.#commandBytes = 0;
        this.#hasFallback = false;
        old.close();
        this.#resume(this.#state);
      },
    });
  }

  /** The replica also calls this after errors that have left the file intact. */
  async condemn(): Promise<void> {
    if (this.#state?.file.isDamaged === true) await this.#files?.folder.giveUp();
  }

  async close(): Promise<void> {
    const state = this.#state;
    if (state === null) return;
    this.#state = null;
    if (this.#files === null) state.close();
    else await this.#files.close(state);
  }
}
