// What a supervisor needs of its process and its machine, and what it reports.
import type { Clock } from "../../base/clock.js";
import type { Reason } from "../../library/for-products/admin.js";
import type { FileSystem } from "../files/file-system.js";
import type { VolumeSizes } from "../files/sizes.js";
import type { Connection } from "../store/connection.js";
import type { DiskSpace } from "../store/disk-space.js";
import type { Inode } from "../store/records.js";
import type { Surroundings } from "../store/upgrade.js";
import type { Peers } from "./peers.js";

export interface Settings {
  /** The length of a lease. */
  readonly failoverTimeoutMs: number;
  /** How long the command has for ending by itself. */
  readonly shutdownTimeoutMs: number;
  /** How long after a kill the command may still run elsewhere, until its cleanup has ended it (M15). 0 without one. */
  readonly cleanupTimeoutMs: number;
  /** The host name that a new volume records for its command (M11). */
  readonly hostname: string;
  /** `--volume` as an absolute path, with its links (M19). */
  readonly volumePath: string;
  /** For how long the command may fail its health check (M20). Null if it has none. */
  readonly healthTimeoutMs: number | null;
  /** For how long every start may take until the command is ready (M20). Null without `--start-timeout`. */
  readonly startTimeoutMs: number | null;
  /** A supervisor without peers ends with its command. */
  readonly isLone: boolean;
  /** It keeps a copy and votes, but never claims the volume (M24). */
  readonly neverOwns: boolean;
  /** Where this supervisor takes relayed connections, or 0. */
  readonly relayPort: number;
  /** Who owns the root directory of a new volume. */
  readonly rootOwner: Pick<Inode, "uid" | "gid">;
  readonly sizes: VolumeSizes;
}

export interface RunEnd {
  readonly status: number;
  /** Why it could not be started, or null. */
  readonly problem: string | null;
  /** Whether something that it has started elsewhere may live on, as after a cleanup that has failed (M15). */
  readonly isLeftBehind: boolean;
}

/** The user's command, with all its descendants. */
export interface Command {
  /** Resolves once all of them are gone, and the cleanup has run. */
  readonly ended: Promise<RunEnd>;
  /**
   * Runs its health check, or else finds out whether it listens on the first forwarded port. Resolves with what is
   * wrong, or with null, and takes at most half of the health timeout.
   */
  probe(): Promise<string | null>;
  /** Asks it to end. */
  terminate(): void;
  kill(): void;
}

/** None of them comes before `start` has returned. */
export interface StartEvents {
  /** It is not called for a command that cannot be started, and clients are sent to it only afterwards. */
  onStart(pid: number): void;
  /** Its first process has ended. */
  onExit(status: number): void;
}

/** The mount of one term, and the keeper of its commands. */
export interface Workplace {
  /** The keeper kills the command at that time on the supervisor's clock, even if the supervisor is stuck (M6). */
  keepUntil(leaseEnd: number): void;
  /** Whether `--volume` still leads to the mount. Every answer to a client asks, so it must be quick. */
  isInPlace(): boolean;
  start(events: StartEvents): Command;
  /**
   * Kills the command, and unmounts. It is called once. It must force the unmount before it waits for the command,
   * because a process cannot die while its request has no answer, and after giving up none gets one. It waits only
   * for some seconds, and then leaves behind what cannot be killed (M21).
   */
  end(): Promise<void>;
}

export type OwnerEvent =
  | { readonly kind: "tookOver"; readonly epoch: number; readonly waitMs: number }
  | { readonly kind: "mountFailed"; readonly cause: unknown }
  | { readonly kind: "pauses"; readonly ms: number; readonly failures: number }
  | { readonly kind: "started" }
  | { readonly kind: "ended"; readonly status: number; readonly hasFailed: boolean }
  | { readonly kind: "unhealthy"; readonly problem: string }
  | { readonly kind: "slowStart"; readonly limitMs: number; readonly problem: string }
  /** The first use of the volume since its mount. */
  | { readonly kind: "touched" }
  | { readonly kind: "untouchedAnswer" }
  | { readonly kind: "besideVolume"; readonly recordedPath: string }
  | { readonly kind: "moved" }
  | { readonly kind: "leftBehind" }
  | { readonly kind: "handsOver"; readonly successor: number; readonly reasons: readonly Reason[] }
  | { readonly kind: "released"; readonly successor: number }
  | { readonly kind: "gaveUp"; readonly cause: unknown };

/** What only the process around a supervisor can find out. Each is a sentence with a remedy, or null if all is well. */
export interface MachineProblems {
  readonly cannotRun: string | null;
  readonly cannotMount: string | null;
  /** Something of an earlier term cannot be killed. */
  readonly stuck: string | null;
  readonly relay: string | null;
}

/** Where the command is to listen. */
export interface CommandPort {
  /** For people. */
  readonly address: string;
  /** Two supervisors have the same key if their commands would use the same port of one machine. */
  readonly key: string;
  isInUse(): Promise<boolean>;
}

export interface SupervisorPorts {
  readonly settings: Settings;
  readonly clock: Clock;
  readonly connection: Connection;
  readonly peers: Peers;
  /** No other process has the same. */
  readonly runId: string;
  disk(): DiskSpace;
  /** For how long the machine has been suspended in all. The clock stands still meanwhile, but a lease does not. */
  suspendedMs(): number;
  problems(): MachineProblems;
  readonly commandPorts: readonly CommandPort[];
  /** Mounts the files. `giveUp` is for a mount that fails later. */
  open(files: FileSystem, recorded: Surroundings, giveUp: (cause: unknown) => void): Promise<Workplace>;
  report(event: OwnerEvent): void;
}
