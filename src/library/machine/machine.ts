// The interface of a replicated state machine, which users of the library implement. The same commands in the same
// order must give the same state and results on every replica. Source: Schneider, "Implementing Fault-Tolerant
// Services".

import type { CancelSignal } from "../../base/cancel.js";
import type { WaitForDescriptors } from "../../base/no-descriptors.js";
import { shareErrors } from "../../base/shared-errors.js";

/**
 * Throw this from a state machine that finds its state damaged, for example by a failing disk. This replica stops and
 * does not acknowledge the command; the other replicas continue.
 */
export class StateCorrupt extends Error {
  override readonly name: string = "StateCorrupt";
  readonly code: string = "STATE_CORRUPT";
}

/**
 * Throw this from a state machine that cannot continue with the commands or the state of its cluster, for example since
 * they come from a newer version of the program. This replica stops; the other replicas continue.
 */
export class MachineMismatch extends Error {
  override readonly name = "MachineMismatch";
  readonly code = "MACHINE_MISMATCH";
}

/** Thrown by queries that are still running when the machine is closed. */
export class StateClosed extends Error {
  override readonly name: string = "StateClosed";
}

/**
 * Throw this from `snapshot` or `digest` if the state contains a value that cannot be saved, such as a function, and
 * name the value in the message. The replica continues without snapshots, so its log keeps growing. `status().alarms`
 * shows the message.
 */
export class StateNotWritable extends Error {
  override readonly name: string = "StateNotWritable";
  readonly code: string = "STATE_NOT_WRITABLE";
}

/**
 * The command belonged to a leader's term (`propose(command, { ballot })`), and a later leader has begun. It had no
 * effect and never will have.
 */
export class NotLeading extends Error {
  override readonly name = "NotLeading";
  readonly code = "NOT_LEADING";
}

shareErrors("library", { StateCorrupt, MachineMismatch, StateClosed, StateNotWritable, NotLeading });

/**
 * What the replica where a command is proposed adds to it. As a part of the encoded command it is the same on every
 * replica, and in a replay.
 */
export interface Stamp {
  /** In milliseconds since 1970: that replica's clock, or the median of the voters' if it is far from that. */
  readonly now: number;
  /** 32 random bits, to seed a random number generator. */
  readonly seed: number;
  /** 96 more, without which seeds repeat after some 100,000 commands. Missing in logs of 0.4.0 or earlier. */
  readonly seedExtension?: SeedExtension | undefined;
  /** The command must have no effect once a leader with a higher ballot has begun. */
  readonly ballot?: number | undefined;
}

/** Three times 32 random bits. */
export type SeedExtension = readonly [number, number, number];

/** For a state that has a time which never goes back. */
export interface TimeControl {
  /** That of the last command, in milliseconds since 1970. */
  now(): number;
  /** An encoded command that sets the time to `to`, if it still is `from`. */
  reset(from: number, to: number): Uint8Array;
}

/** Commands that the library proposes on its own. */
export interface MachineControl {
  /** An encoded command: from here on, `apply` throws `NotLeading` for commands with a lower ballot. */
  begin(ballot: number): Uint8Array;
  /** The version of the machine in this program. */
  readonly version: number;
  /** The version that the replicas execute commands with: part of the state. */
  inForce(): number;
  /**
   * An encoded command that puts `version` in force. Propose it when every replica's program has this version. Throws
   * if the state cannot be brought to that version now. `now` is this replica's clock, as in a `Stamp`.
   * With `commands`, the names that all replicas know, it also records the `manifest`.
   */
  raise(version: number, now?: number, commands?: readonly string[]): Uint8Array;
  /** Why this replica could not run its pending migrations now; null if it could. The cluster waits meanwhile. */
  obstacle?(): string | null;
  /** A checksum of each migration, by its version. That comes into force only if all replicas have the same. */
  readonly migrationSums?: ReadonlyMap<number, number> | undefined;
  /** Without it, each replica starts from the first state of its own program. */
  readonly first?: FirstStateControl | undefined;
  /** Without it, `resetTime` has no effect. */
  readonly time?: TimeControl | undefined;
  /** Without it, no command waits for its version. */
  readonly manifest?: ManifestControl | undefined;
}

/** Records in the log which migrations have run, and which commands all replicas know. */
export interface ManifestControl {
  /** The names of this program's commands, sorted. */
  readonly commands: readonly string[];
  /** Those that the cluster has recorded; null if it has no manifest yet. */
  recordedCommands(): readonly string[] | null;
  /** Whether a cluster with this version of Synod's protocol has a manifest, or can get one now. */
  isUsed(protocolVersion: number): boolean;
  /** Whether the manifest has exactly this program's commands. */
  hasCommands(): boolean;
  /** Whether it calls the migrations what this program does. */
  hasLabels(): boolean;
  /** Whether this program's version is not in force, or its commands are not the recorded ones. */
  isAhead(): boolean;
  /** Why the cluster cannot execute `command` yet, or null if it can. Throws if the command is invalid. */
  reasonToWait(command: unknown, now: number): string | null;
}

/** Records in the log with which state and version a cluster starts, so that later programs start from the same. */
export interface FirstStateControl {
  /** A replica calls this before it executes anything: until the first state is recorded, the log is of 0.2.0. */
  attach(): void;
  /** Whether nothing is recorded and no command has been executed. Commands and reads wait meanwhile. */
  isUndecided(): boolean;
  /** Whether the program has migrations, so that its own first state cannot stand in for the recorded one. */
  readonly isRequired: boolean;
  /** Whether the cluster has recorded any. */
  isKnown(): boolean;
  /** Whether commands from before that were executed here, on the first state of this program. */
  isFromProgram(): boolean;
  /** Whether the cluster has recorded the first state of this program's version, or of a later one. */
  isRecorded(): boolean;
  /** Whether `command` would record it now. */
  isDue(): boolean;
  command(): Uint8Array;
  /** A sentence for the operator if this program's first state does not fit the recorded one. */
  complaint(): string | null;
}

/**
 * A replicated state machine. `apply` must be deterministic: it may use only the state and the command, not the clock,
 * random numbers or local settings. To reject a command, return a result that says so, or throw before changing
 * anything; the caller then gets `CommandRefused`. (`StateCorrupt` is different: it stops the replica.)
 */
export interface StateMachine<Command, Result, Query, Answer> {
  /**
   * Encodes a command for the disk and the network. Throws if the command is invalid. A machine that needs the time or
   * random numbers includes the `stamp`. Declare that parameter without a default value: a machine that has neither it
   * nor `control` counts as not using the time, and its replicas do not compare their clocks.
   */
  encode(command: Command, stamp?: Stamp): Uint8Array;
  /** The inverse of `encode`. Bytes that are not a command must make it throw on every replica. */
  decode(bytes: Uint8Array): Command;
  /**
   * Executes a command and returns its result. `slot` is the command's position in the log. It never decreases, but
   * several commands can share a slot.
   */
  apply(command: Command, slot: number): Result;
  /**
   * Used instead of `apply` if present; for commands that take long. Has the same effect and result, after steps of a
   * few milliseconds each. Between two steps, queries are asked and must not see a part of the command. No other
   * command is applied, and the state is not saved, hashed or replaced. If the replica stops, the rest is left undone.
   */
  applyInSteps?(command: Command, slot: number): Iterator<unknown, Result>;
  /**
   * Answers a query from the current state, without changing it. `signal` is the one that the caller passed to `read`,
   * if any. A long query can stop when it is aborted, and should then reject with its `reason`. `now` is the time,
   * as in a `Stamp`.
   */
  query(query: Query, signal?: CancelSignal, now?: number): Answer | Promise<Answer>;
  /**
   * The whole state at the time of the call, in chunks. Commands applied while it is read must not show in it. The
   * replica asks for the first chunk at once, so `async *snapshot()` is right if it copies the state before its first
   * `await` or `yield`. A snapshot that is not read to its end gets a call of `return`. The memory of a chunk may be
   * reused for the next one. `protocolVersion` is only for machines with `durable`: every replica of the cluster
   * understands that version of Synod's protocol.
   */
  snapshot(protocolVersion?: number): AsyncIterable<Uint8Array>;
  /**
   * Used instead of `snapshot` if present; for state that takes long to copy. Returns the whole state in chunks, each
   * made in a few milliseconds, so that the replica can do other work in between. No command is applied until the last
   * chunk is taken, so you need not copy the state first. The memory of a chunk may be reused for the next one.
   * `protocolVersion` is as for `digest`.
   */
  snapshotInSteps?(protocolVersion?: number): Iterable<Uint8Array>;
  /**
   * Replaces the state with that of a snapshot. If it rejects, the replica stops, except for an error with the `code`
   * `ENOSPC`: then the state must be unchanged, and the replica tries again when there may be space. `meta` is only for
   * machines with `durable`: the next `commit` gets the same.
   */
  restore(chunks: AsyncIterable<Uint8Array>, meta?: Uint8Array): Promise<void>;
  /**
   * A hash of the state, from 0 to `Number.MAX_SAFE_INTEGER`. Equal states must have equal digests, also after a
   * snapshot was restored. Replicas compare digests soon after each command, or less often if that takes long; one
   * whose state differs from the majority's is repaired. Without this method, differences in your state are not
   * detected, and neither is a replay that gives another state than before. `protocolVersion` is the version of Synod's
   * protocol that the cluster has at this slot; it is the same on every replica.
   */
  digest?(protocolVersion?: number): number;
  /**
   * Used instead of `digest` if present; for state that takes long to hash. Returns the digest after steps of a few
   * milliseconds each. No command is applied in between.
   */
  digestInSteps?(protocolVersion?: number): Iterator<unknown, number>;
  /**
   * Normally the replica copies encoded commands, results and answers, so that callers cannot change the state through
   * them. (Instances of classes with methods are not copied.) Set this to `true` to skip the copies, if your machine
   * never shares memory with callers and its results never contain promises.
   */
  readonly sharesNothing?: boolean;
  /**
   * Whether a command may make the state larger. While the disk is full, such commands are rejected with `NoSpace`.
   * Without this method all commands are, even those that would delete something.
   */
  grows?(command: Command): boolean;
  /** Without it, `propose` rejects the option `ballot` for this machine, and the machine has no versions. */
  readonly control?: MachineControl | undefined;
  /**
   * The command as its caller proposed it, from the bytes of `encode`; null for the commands of `control`. Needed only
   * if `decode` returns something else.
   */
  proposed?(bytes: Uint8Array): Command | null;
  /**
   * Names other software on which the results of commands depend, such as "SQLite 3.49.1 (node:sqlite)". While the
   * replicas have different ones, they report a `fault`.
   */
  readonly engine?: string | undefined;
  /** Present if the machine keeps its state on disk itself. */
  readonly durable?: DurableState;
}

/**
 * For a machine that keeps its state on disk itself. Other machines are volatile: at startup, the replica restores the
 * last snapshot and replays the log.
 */
export interface DurableState {
  /** Called once, before the state is used. For a machine that is made without knowing the replica's directory. */
  openIn?(place: StatePlace): Promise<void>;
  /**
   * Gets the version of Synod's protocol that the cluster has: before the first command, and whenever it may have
   * changed. That happens at the same slot on every replica.
   */
  useProtocol?(protocolVersion: number): void;
  /** Gets the `engine` of each replica that has told the cluster of one, at the same times as `useProtocol`. */
  useEngines?(engines: readonly string[]): void;
  /**
   * Set this to `true` if `snapshot` gives the state of the last `commit` instead of the current one, for example
   * because it copies a file. The replica commits first if it needs a later state.
   */
  readonly snapshotsLastCommit?: boolean | undefined;
  /**
   * Like `restore`, but the chunks are an SQLite file from the option `restore`, with that option's `migrations`. Every
   * replica must get the same state from them. The message of an error follows the words "cannot be restored:".
   */
  importDatabase?(chunks: AsyncIterable<Uint8Array>, migrations: number | undefined): Promise<void>;
  /** The `slot` and `meta` of the last successful `commit`; slot 0 for an empty machine. */
  held(): { readonly slot: number; readonly meta: Uint8Array };
  /**
   * Saves the state at the time of the call atomically with `slot` and `meta`, and resolves when all of it is flushed
   * to disk. Commands are applied meanwhile, but `commit` is not called again until it has settled. If it rejects, the
   * replica stops, except for an error with the `code` `ENOSPC`: then the saved state must be unchanged, and the
   * replica tries again when there may be space.
   */
  commit(slot: number, meta: Uint8Array): Promise<void>;
  /**
   * Bytes applied but not committed yet. The replica uses it to decide when to commit, and when to slow down callers.
   */
  uncommittedBytes(): number;
  /**
   * Roughly how large a snapshot of the state would be. The replica keeps up to that much log for another replica that
   * is catching up, or 1 GiB if that is more.
   */
  stateBytes?(): number;
  /**
   * The replica commits when this many bytes are uncommitted, or this long after the first uncommitted command. Until
   * then the log has them. Default: 8 MiB and 100 ms.
   */
  readonly commitAfter?: { readonly bytes: number; readonly ms: number } | undefined;
  /**
   * While more bytes than this are uncommitted, the replica executes nothing, and refuses its callers' commands. It
   * must be at least `commitAfter.bytes`. By default, the replica refuses them above 64 MiB, and goes on executing.
   */
  readonly pauseAboveBytes?: number | undefined;
  /**
   * Called before `close` when the machine has thrown `StateCorrupt`. Marks the saved state as damaged on disk, so that
   * the machine is empty at the next start and is rebuilt from the log and the other replicas.
   */
  condemn?(reason: string): Promise<void>;
  /**
   * Checks the saved state for damage, continuing where the previous call stopped, until `isOver` returns true. Starts
   * again after the end. Throws `StateCorrupt` if it finds any.
   */
  scrub?(isOver: () => boolean): ScrubStep;
  /**
   * Rejects if the state in `chunks`, which `snapshot` gave earlier, is damaged. A scheduled backup counts only after
   * this check. Commands are applied meanwhile.
   */
  checkSnapshot?(chunks: AsyncIterable<Uint8Array>, signal: CancelSignal): Promise<void>;
  close(): Promise<void>;
}

/** Where a durable machine keeps its state. */
export interface StatePlace {
  /** The replica's directory, which it has locked: make a folder in it. Empty if the replica has a `storage`. */
  readonly dataDir: string;
  /** False in `synod/testing`, which simulates crashes itself: there, syncs only cost time. */
  readonly mustSync: boolean;
  /** Reports a problem that is found while opening, as a `fault` event. */
  readonly tell: (fault: string) => void;
  /** Open files through this, also later, so that a lack of descriptors does not stop the replica. Tools omit it. */
  readonly waitForDescriptors?: WaitForDescriptors;
}

/** The result of one call of `scrub`. */
export interface ScrubStep {
  /** How many records, or other units, were checked. */
  readonly checked: number;
  /** Their share of the whole state, from 0 to 1. */
  readonly part: number;
  /** Whether the end was reached; the next call starts again from the beginning. */
  readonly isEnd: boolean;
}
