// Executes the library's own commands in a machine with named commands: ballots, versions with their migrations, and
// the first state. Rule: the log says what happens, not the program. It contains the first state, and names or
// contains the migrations that run, so a later program replays it to the same state.
import { bytesEqual } from "../../base/bytes.js";
import { crc32 } from "../../base/crc32.js";
import { SINCE } from "../../base/protocol-versions.js";
import { Random } from "../../base/random.js";
import { messageOf } from "../../base/thrown.js";
import { encodeUtf8 } from "../../base/utf8.js";
import { type Control, encodeControl, type Raise } from "./command-format.js";
import { migrationRandom } from "./command-random.js";
import {
  type FirstStateControl,
  type MachineControl,
  MachineMismatch,
  type ManifestControl,
  StateCorrupt,
  StateNotWritable,
} from "./machine.js";
import { type Conflict, continues, type Manifest } from "./manifest.js";
import { ManifestKeeper } from "./manifest-keeper.js";
import { MigrationFailed } from "./migration-failed.js";
import type { CommandContext } from "./named-functions.js";
import type { Migrations, NamedState } from "./named-state.js";
import { decodeProgress, encodeProgress, IMPORTED_AT, NO_PROGRESS, type Progress } from "./progress.js";
import { checkSynchronous, isPromise } from "./synchronous.js";

/** A larger first state would delay the start of the cluster, and each digest. */
const MOST_FIRST_BYTES = 4 << 20;
/** Larger scripts stay out of the log, where all commands would wait behind them. */
const MOST_SCRIPT_CHARACTERS = 4 << 20;
/** More than a log has before its beginning is removed. */
const MOST_KEPT_BYTES = 128 << 20;
/** What a kept command takes beside its bytes. */
const KEPT_OVERHEAD = 128;
const TOO_LATE =
  "this program has migrations, but the cluster has not recorded its first state: first run the program without " +
  "them and with its old initial, on all replicas";

interface VersionsOptions<View> {
  readonly version?: number | undefined;
  readonly migrations?: Migrations<View> | undefined;
}

/** The program's commands. */
interface Commands<View> {
  readonly names: readonly string[];
  /** Executes an encoded command. */
  apply(command: Uint8Array): unknown;
  /** The function of a command, with its argument. Throws if the command is invalid. */
  bind(command: unknown): { readonly name: string; run(view: View, context: CommandContext): unknown };
}

export class Versions<View> {
  readonly control: MachineControl;
  progress: { -readonly [Name in keyof Progress]: Progress[Name] } = { ...NO_PROGRESS };
  readonly #version: number;
  readonly #migrations: Migrations<View>;
  /** Of the migrations, in order. */
  readonly #numbers: readonly number[];
  readonly #state: NamedState<View>;
  readonly #commands: Commands<View>;
  readonly #keeper: ManifestKeeper;
  /**
   * A log of Synod 0.2.0 gets its first state only with the upgrade. The commands before that are executed again then,
   * if this program has started from another. Null if the state does not come from this program's first one.
   */
  #kept: Uint8Array[] | null = [];
  #keptBytes = 0;
  /** A machine that no replica uses, as in a unit test, has no old log. */
  #isAttached = false;
  #wasFromProgram = false;
  /** Comparing may take long, and the recorded state seldom changes. */
  #compared: { readonly first: Progress["first"]; readonly complaint: string | null } = {
    first: null,
    complaint: null,
  };

  /** Throws a `TypeError` that names an invalid option. */
  constructor(options: VersionsOptions<View>, state: NamedState<View>, commands: Commands<View>) {
    const { migrations = {} } = options;
    const { version, numbers } = versionsOf(options);
    this.#numbers = numbers;
    this.#version = version;
    this.#migrations = { ...migrations };
    this.#state = state;
    this.#commands = commands;
    const textOf = (number: number): string => state.migrationText?.(number) ?? String(migrations[number]);
    const sumOf = (number: number): number => crc32(encodeUtf8(textOf(number).trim().replace(/\s+/g, " ")));
    const functions = numbers.map((number) => ({ version: number, sum: sumOf(number) }));
    this.#keeper = new ManifestKeeper(commands.names, functions, state.scripts);
    this.control = {
      migrationSums: new Map(functions.map(({ version, sum }) => [version, sum])),
      begin: (number) => encodeControl({ kind: "begin", number }),
      version,
      inForce: () => this.progress.version,
      raise: (to, now, names) => this.#raiseCommand(to, now, names),
      first: this.#firstControl(),
      manifest: this.#manifestControl(),
    };
  }

  get isUpgraded(): boolean {
    return this.progress.first !== null || !this.#isAttached;
  }

  get keepsCommands(): boolean {
    return this.#kept !== null && this.#keptBytes <= MOST_KEPT_BYTES;
  }

  /** Call this before a command is executed. */
  keep(command: Uint8Array): void {
    this.#keptBytes += command.length + KEPT_OVERHEAD;
    if (this.keepsCommands) this.#kept!.push(command);
    else this.#kept = [];
  }

  /** Throws if the state may be wrong, so that it gets into no snapshot and outvotes no other replica. */
  saved(): Uint8Array {
    if (this.#isTooLate && this.#isFromProgram) throw new StateNotWritable(TOO_LATE);
    return encodeProgress(this.progress);
  }

  checked(saved: Uint8Array): Progress {
    const progress = decodeProgress(saved);
    this.#checkVersion(progress.version);
    if (progress.manifest !== null) this.#checkMigrations(progress.manifest, progress.version);
    return progress;
  }

  resume(saved: Uint8Array): void {
    this.progress = { ...this.checked(saved) };
    this.#kept = null;
  }

  execute(control: Control): void {
    if (control.kind === "begin") this.progress.ballot = Math.max(this.progress.ballot, control.number);
    else if (control.kind === "raise") this.#raise(control);
    else this.#record(control.number, control.first, control.kind === "start");
  }

  /** Throws unless all members know the command, so that those who do not can refuse it too. */
  checkRecorded(name: string): void {
    if (!this.#isRecorded(name)) throw new Error(this.#notRecorded(name));
  }

  #isRecorded(name: string): boolean {
    return this.progress.manifest?.commands.includes(name) ?? true;
  }

  #notRecorded(name: string): string {
    return `the command ${JSON.stringify(name)} cannot be used until all replicas run a program that has it, and that program's version is in force`;
  }

  #raiseCommand(number: number, present?: number, names?: readonly string[]): Uint8Array {
    const { progress } = this;
    const migrations = this.#numbers.filter((each) => each > progress.version && each <= number);
    const commands = names ?? progress.manifest?.commands;
    const manifest = commands && this.#keeper.next(progress, number, commands);
    if (migrations.length === 0) return encodeControl({ kind: "raise", number, migrations, manifest });
    if (progress.first === null) throw new Error(TOO_LATE);
    const conflict = this.#conflict;
    if (conflict?.isFatal === true) throw new Error(conflict.text);
    // Migrations get the time of the last command. An imported state has rows to change before there was any.
    const now = progress.now === IMPORTED_AT ? present : undefined;
    const raise: Raise = { kind: "raise", number, migrations, now, manifest };
    // A function that fails in the log would stop every replica.
    this.#run(raise, migrations, false);
    const scripts =
      manifest && this.#state.scripts?.all.slice(progress.version, number).map(({ text }) => text);
    const isSmall = scripts !== undefined && scripts.join("").length <= MOST_SCRIPT_CHARACTERS;
    return encodeControl(isSmall ? { ...raise, scripts } : raise);
  }

  /** Runs the migrations that are `due`. Without `keeps`, nothing changes. */
  #run(raise: Raise, due: readonly number[], keeps: boolean): void {
    const state = this.#state;
    const contextOf = (): CommandContext => this.#contextOf(raise.number, raise.now);
    if (state.scripts !== undefined && raise.manifest !== undefined) {
      const texts = due.map((version) => this.#scriptOf(raise, version));
      state.scripts.run(texts, contextOf, keeps);
      return;
    }
    const context = contextOf();
    const run = (view: View, check?: (result: unknown) => void): void =>
      this.#migrate(view, due, context, raise.manifest !== undefined, check);
    if (keeps) state.change((view) => run(view), context, due);
    else state.rehearse(run, context, due);
  }

  #scriptOf({ migrations, scripts, manifest }: Raise, version: number): string {
    if (scripts !== undefined) return scripts[migrations.indexOf(version)]!;
    const own = this.#state.scripts!.all[version - 1]!;
    if (own.sum === manifest!.migrations[version - 1]!.sum) return own.text;
    throw new Error(`the log needs migration ${version} as it was: put it back into the program`);
  }

  #raise(raise: Raise): void {
    const { number: version, migrations, manifest } = raise;
    this.#checkVersion(version);
    // An earlier leader may have proposed it before another one was executed.
    if (!this.#fitsManifest(raise)) return;
    // A function has to be the program's, so it must be the right one. A script is in the log.
    if (manifest !== undefined && this.#state.scripts === undefined) this.#checkMigrations(manifest, version);
    const due = migrations.filter((number) => number > this.progress.version);
    const context = this.#contextOf(version, raise.now);
    try {
      if (due.length > 0) this.#run(raise, due, true);
    } catch (error) {
      if (error instanceof StateCorrupt) throw error;
      // The same script fails on every replica and in every replay, so the old version can stay in force.
      if (error instanceof MigrationFailed && manifest !== undefined && this.#state.scripts !== undefined)
        throw error;
      // Skipping it would make this replica differ from one that replays the log with a corrected program.
      throw new MachineMismatch(`cannot continue with version ${version}: ${messageOf(error)}`, {
        cause: error,
      });
    }
    if (manifest !== undefined) this.progress.manifest = manifest;
    this.progress.now = context.now;
    const { first } = this.progress;
    // It no longer says what the state should look like.
    if (first !== null && due.length > 0) this.progress.first = { ...first, bytes: new Uint8Array(0) };
    this.progress.version = Math.max(this.progress.version, version);
  }

  #fitsManifest({ number, manifest: next }: Raise): boolean {
    const { first, manifest, version } = this.progress;
    if (next === undefined) return manifest === null;
    return first !== null && number >= version && continues(next.migrations, manifest?.migrations ?? []);
  }

  #contextOf(version: number, proposedAt = 0): CommandContext {
    const now = Math.max(this.progress.now, proposedAt);
    const generator = new Random(Math.floor(now));
    return { now, random: () => generator.next(), version };
  }

  /** Without `hasOwnRandom`, as in the logs of 0.4.0, all of them draw from the 32-bit numbers of `context`. */
  #migrate(
    view: View,
    numbers: readonly number[],
    context: CommandContext,
    hasOwnRandom: boolean,
    check?: (result: unknown) => void,
  ): void {
    for (const version of numbers) {
      const random = hasOwnRandom ? migrationRandom(context.now, version) : context.random;
      const migration = this.#migrations[version];
      if (migration === undefined)
        throw new Error(`the log needs migration ${version}: put it back into the program`);
      try {
        const result: unknown = migration(view, { ...context, random, version });
        if (isPromise(result)) throw new TypeError("it must not be async");
        check?.(result);
      } catch (error) {
        if (error instanceof StateCorrupt) throw error;
        throw new MigrationFailed(version, error);
      }
    }
  }

  #record(version: number, bytes: Uint8Array, isNew: boolean): void {
    const { first, now } = this.progress;
    this.#wasFromProgram ||= this.#isFromProgram;
    if (first !== null && (version <= first.version || version > this.progress.version)) return;
    if (first === null && isNew && now === 0) {
      this.#checkVersion(version);
      if (bytes.length > 0) this.#state.start(bytes);
      this.progress.version = Math.max(this.progress.version, version);
    } else if (this.#kept !== null && bytes.length > 0 && !bytesEqual(bytes, this.#state.first)) {
      this.#executeAgain(bytes);
    }
    this.#kept = null;
    this.progress.first = { version, bytes };
  }

  #executeAgain(first: Uint8Array): void {
    if (!this.keepsCommands) {
      throw new MachineMismatch(
        "this replica has executed the log from another first state than the cluster's: replace it by a new member",
      );
    }
    // The last one is being executed.
    const commands = this.#kept!.slice(0, -1);
    this.#kept = null;
    this.#state.start(first);
    this.progress = { ...NO_PROGRESS };
    for (const command of commands) {
      try {
        this.#commands.apply(command);
      } catch (error) {
        // Any other error is a refusal, which the caller got long ago.
        if (error instanceof StateCorrupt || error instanceof MachineMismatch) throw error;
      }
    }
  }

  #firstControl(): FirstStateControl {
    const isUndecided = (): boolean => this.progress.first === null && this.progress.now === 0;
    const isRecorded = (): boolean => (this.progress.first?.version ?? 0) >= this.#version;
    return {
      attach: () => {
        this.#isAttached = true;
      },
      isUndecided,
      isRequired: this.#numbers.length > 0,
      isRecorded,
      isKnown: () => this.progress.first !== null,
      isFromProgram: () => this.#wasFromProgram || this.#isFromProgram,
      // A first state that does not fit is not recorded, so that every start reports it.
      isDue: () =>
        (this.progress.first === null && !this.#isTooLate) ||
        (!isRecorded() && this.progress.version === this.#version && this.#complaint() === null),
      command: () => {
        const { first } = this.#state;
        return encodeControl({
          // The backup of a machine with `apply` has a state, but no time.
          kind: isUndecided() && this.#state.isFirst() ? "start" : "record",
          number: this.#version,
          first: first.length > MOST_FIRST_BYTES ? new Uint8Array(0) : first,
        });
      },
      complaint: () => this.#complaint(),
    };
  }

  #manifestControl(): ManifestControl {
    const hasCommands = (): boolean => this.#keeper.compare(this.progress).hasCommands;
    return {
      commands: this.#keeper.commands,
      recordedCommands: () => this.progress.manifest?.commands ?? null,
      // The first manifest must not hide that the program's migrations are not those that have run.
      isUsed: (protocolVersion) =>
        this.progress.manifest !== null ||
        (protocolVersion >= SINCE.manifest && this.progress.first !== null && this.#conflict === null),
      hasCommands,
      hasLabels: () => this.#keeper.compare(this.progress).hasLabels,
      isAhead: () =>
        this.progress.version < this.#version || (this.progress.manifest !== null && !hasCommands()),
      reasonToWait: (command, now) => this.#reasonToWait(command, now),
    };
  }

  #reasonToWait(command: unknown, now: number): string | null {
    const { name, run } = this.#commands.bind(command);
    if (!this.#isRecorded(name)) return this.#notRecorded(name);
    const { version } = this.progress;
    if (version >= this.#version) return null;
    const context = this.#contextOf(version, now);
    const lack = this.#state.lacks?.((view) => run(view, context), context) ?? null;
    if (lack === null) return null;
    return `the command ${JSON.stringify(name)} needs version ${this.#version}, which comes into force when all replicas have it and its migrations succeed (${lack})`;
  }

  get #conflict(): Conflict | null {
    return this.#keeper.compare(this.progress).conflict;
  }

  get #isFromProgram(): boolean {
    return this.#kept !== null && this.progress.now > 0;
  }

  /** With migrations, this program's first state is not the one that earlier commands were executed on. */
  get #isTooLate(): boolean {
    return !this.isUpgraded && this.progress.now > 0 && this.#numbers.length > 0;
  }

  #complaint(): string | null {
    if (this.#isTooLate) return TOO_LATE;
    return this.#firstComplaint() ?? this.#conflict?.text ?? null;
  }

  #firstComplaint(): string | null {
    const { first } = this.progress;
    if (first === null || first.bytes.length === 0 || first.version > this.#version) return null;
    if (this.#compared.first !== first) {
      const isMigrated = this.#numbers.some((number) => number > this.progress.version);
      this.#compared = { first, complaint: this.#state.complaint(first.bytes, isMigrated) };
    }
    return this.#compared.complaint;
  }

  #checkMigrations({ migrations }: Manifest, inForce: number): void {
    const conflict = this.#keeper.conflictWith(migrations, inForce);
    if (conflict?.isFatal === true) throw new MachineMismatch(conflict.text);
  }

  #checkVersion(inForce: number): void {
    if (inForce <= this.#version) return;
    const advice =
      this.#state.scripts === undefined ? "" : ", or put back the migrations that were removed or squashed";
    throw new MachineMismatch(
      `the cluster runs version ${inForce} of its state machine, but this program has version ${this.#version}: start the newer program here${advice}`,
    );
  }
}

/** The version, and the numbers of the migrations in order. Throws a `TypeError` that names an invalid option. */
export function versionsOf(options: {
  readonly version?: number | undefined;
  readonly migrations?: unknown;
}): { version: number; numbers: number[] } {
  const numbers = options.migrations === undefined ? [] : numbersOf(options.migrations);
  const last = numbers.at(-1) ?? 1;
  const { version = last } = options;
  if (!Number.isSafeInteger(version) || version < 1)
    throw new TypeError("version must be a positive integer");
  if (version < last)
    throw new TypeError(`version is ${version}, but there is a migration to ${last}: raise it`);
  return { version, numbers };
}

function numbersOf(migrations: unknown): number[] {
  const form =
    "migrations must be functions by the version that they lead to, from 2 on: { 2: (state) => { ... } }";
  if (typeof migrations !== "object" || migrations === null || Array.isArray(migrations))
    throw new TypeError(form);
  const numbers = Object.entries(migrations).map(([key, migration]) => {
    const number = Number(key);
    if (
      !Number.isSafeInteger(number) ||
      number < 2 ||
      String(number) !== key ||
      typeof migration !== "function"
    )
      throw new TypeError(form);
    checkSynchronous(`migrations[${key}]`, migration);
    return number;
  });
  return numbers.sort((a, b) => a - b);
}
