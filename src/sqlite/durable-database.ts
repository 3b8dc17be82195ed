// The durable side of `sqliteMachine`: its database, and the commands that are not committed to it yet.
import { randomUUID } from "node:crypto";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isNoSpace, noSpace } from "../base/no-space.js";
import { PROTOCOL_VERSION } from "../base/protocol-versions.js";
import { messageOf } from "../base/thrown.js";
import {
  type DurableState,
  MachineMismatch,
  StateClosed,
  StateCorrupt,
  type StatePlace,
} from "../library/machine/machine.js";
import type { Sqlite } from "./connection.js";
import { DatabaseFiles } from "./database-files.js";
import { importDatabase } from "./import-database.js";
import { isUnreadableSchema } from "./integrity.js";
import type { Migration } from "./migration.js";
import { rulesOf, SqlState } from "./sql-state.js";

/** The estimate of what was written may be far too high, and more would slow down callers. */
const MOST_WRITTEN_BYTES = 32 << 20;
const NEWEST_RULES = rulesOf(PROTOCOL_VERSION);
const NOTHING = new Uint8Array(0);

/** What the database needs of `namedCommands`. */
export interface Commands {
  progress(): Uint8Array;
  checkProgress(progress: Uint8Array): void;
  resume(progress: Uint8Array): void;
  /** Executes an encoded command. */
  execute(command: Uint8Array): unknown;
}

export class DurableDatabase implements DurableState {
  /** A commit blocks the process, so it is small. */
  readonly commitAfter = { bytes: 4 << 20, ms: 250 };
  readonly snapshotsLastCommit = true;
  readonly #sqlite: Sqlite;
  readonly #migrations: readonly Migration[];
  readonly #commands: Commands;
  /** In memory until `openIn`; null after `close`. */
  #state: SqlState | null;
  #files: DatabaseFiles | null = null;
  /** Commands and changes of the `rules`, to repeat if a commit finds the disk full and loses its transaction. */
  #uncommitted: (Uint8Array | number)[] = [];
  #tell: StatePlace["tell"] = () => {};
  #hasFallback = false;
  #commandBytes = 0;

  /** Throws if one of the `migrations` fails. */
  constructor(sqlite: Sqlite, migrations: readonly Migration[], commands: Commands) {
    this.#sqlite = sqlite;
    this.#migrations = migrations;
    this.#commands = commands;
    this.#state = this.#open(":memory:", false);
    this.#start(this.#state);
  }

  #start(state: SqlState): void {
    state.rules = NEWEST_RULES;
    state.start(this.#migrations.map(({ text }) => text));
  }

  /** Where migrations can be tried on a copy of the database. */
  get trialPath(): string {
    return this.#files?.folder.trial ?? join(tmpdir(), `synod-trial-${randomUUID()}.db`);
  }

  /** Goes on from the last commit of `state`, which a program with other functions may have made. */
  #resume(state: SqlState): void {
    this.#commands.resume(state.held!.progress);
    const rebuilt = state.rebuildStaleIndexes();
    if (rebuilt.length === 0) return;
    this.#tell(
      `an SQL function gives other results than before, so these indexes were built anew: ${rebuilt.join(", ")}. ` +
        "Replicas can differ until all have the same functions",
    );
  }

  #open(path: string, mustSync: boolean): SqlState {
    return new SqlState({
      sqlite: this.#sqlite,
      path,
      mustSync,
      beforeEarlyCommit: () => this.#keepFallback(),
    });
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

  /** A new database has the newest rules unless its cluster is older. One with a state never goes back. */
  useProtocol(protocolVersion: number): void {
    const rules = rulesOf(protocolVersion);
    if (rules === this.state.rules || (rules < this.state.rules && this.held().slot > 0)) return;
    this.state.rules = rules;
    this.#uncommitted.push(rules);
  }

  get state(): SqlState {
    if (this.#state === null) throw new StateClosed("the database is closed");
    return this.#state;
  }

  #opened(): DatabaseFiles {
    if (this.#files !== null) return this.#files;
    throw new TypeError("this machine has no files yet: give it to a replica, or call durable.openIn");
  }

  async openIn(place: StatePlace): Promise<void> {
    if (place.dataDir === "")
      throw new TypeError("sqliteMachine keeps its database in a directory: use dataDir instead of storage");
    if (this.#files !== null || this.#state === null || this.#uncommitted.length > 0)
      throw new TypeError("this state machine has been used before: create a new one for each replica");
    this.#tell = place.tell;
    const [files, state] = await DatabaseFiles.open(place, "sqlite", (path) =>
      this.#openCurrent(path, place.mustSync),
    );
    this.#files = files;
    this.#state.close();
    this.#state = state;
    // The file of a new database does not say so.
    if (this.held().slot === 0) this.#uncommitted = [NEWEST_RULES];
  }

  #openCurrent(path: string, mustSync: boolean): SqlState {
    const state = this.#openReadable(path, mustSync);
    try {
      if (state.held !== null && state.held.slot > 0) this.#resume(state);
      else {
        this.#start(state);
        state.commit({ slot: 0, meta: NOTHING, progress: this.#commands.progress() }, () => {});
      }
      return state;
    } catch (error) {
      state.close();
      throw error;
    }
  }

  #openReadable(path: string, mustSync: boolean): SqlState {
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

  /** Call this before a command is executed. */
  executes(command: Uint8Array): void {
    this.#uncommitted.push(command);
    this.#commandBytes += command.length;
  }

  held(): { readonly slot: number; readonly meta: Uint8Array } {
    return this.state.held ?? { slot: 0, meta: NOTHING };
  }

  uncommittedBytes(): number {
    return this.#commandBytes + Math.min(this.#state?.writtenBytes ?? 0, MOST_WRITTEN_BYTES);
  }

  async commit(slot: number, meta: Uint8Array): Promise<void> {
    const files = this.#opened();
    let isLogged = false;
    try {
      files.commit((onLogged) =>
        this.state.commit({ slot, meta, progress: this.#commands.progress() }, () => {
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
        if (typeof command === "number") this.state.rules = command;
        else this.#commands.execute(command);
      } catch (error) {
        // Any other error is a refusal, which the caller has got already.
        if (error instanceof StateCorrupt || error instanceof MachineMismatch) throw error;
      }
    }
  }

  snapshot(): AsyncIterable<Uint8Array> {
    return this.#opened().snapshot();
  }

  importDatabase(chunks: AsyncIterable<Uint8Array>, given: number | undefined): Promise<void> {
    const { mustSync } = this.#opened();
    const options = { sqlite: this.#sqlite, migrations: this.#migrations, given, mustSync };
    return this.restore(chunks, (path) => importDatabase(path, options));
  }

  async restore(chunks: AsyncIterable<Uint8Array>, convert?: (path: string) => Promise<void>): Promise<void> {
    const files = this.#opened();
    await files.replace(chunks, {
      check: async (path) => {
        await convert?.(path);
        const state = this.#open(path, files.mustSync);
        state.close();
        if (state.held === null) throw new Error("it is not a database of sqliteMachine");
        this.#commands.checkProgress(state.held.progress);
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
    if (this.#state?.isDamaged === true) await this.#files?.folder.giveUp();
  }

  async close(): Promise<void> {
    const state = this.#state;
    if (state === null) return;
    this.#state = null;
    if (this.#files === null) state.close();
    else await this.#files.close(state);
  }
}
