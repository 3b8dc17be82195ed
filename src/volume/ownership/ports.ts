// What a supervisor needs of its process and its machine, and what it reports.
import type { Clock } from "../../base/clock.js";
import type { FileSystem } from "../files/file-system.js";
import type { VolumeSizes } from "../files/sizes.js";
import type { Connection } from "../store/connection.js";
import type { DiskSpace } from "../store/disk-space.js";
import type { Inode } from "../store/records.js";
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
  /** A supervisor without peers ends with its command. */
  readonly isLone: boolean;
  /** Where this supervisor takes relayed connections, or 0. */
  readonly relayPort: number;
  /** Who owns the root directory of a new volume. */
  readonly rootOwner: Pick<Inode, "uid" | "gid">;
  readonly sizes: VolumeSizes;
}

/** The user's command, with all its descendants. */
export interface Command {
  /** Resolves with its exit status, once all of them are gone, and the cleanup has run. */
  readonly ended: Promise<number>;
  /** Asks it to end. */
  terminate(): void;
  kill(): void;
}

export interface StartEvents {
  /** It is not called for a command that cannot be started, and clients are sent to it only afterwards. */
  onStart(pid: number): void;
  /** It accepts connections on the first forwarded port, or there is none. */
  onListening(): void;
}

/** What a volume records, so that its command finds the same on every machine. */
export interface Surroundings {
  /** Null if the volume is from before that was recorded (M11). */
  readonly hostname: string | null;
}

/** The mount of one term, and the keeper of its commands. */
export interface Workplace {
  /** The keeper kills the command at that time on the supervisor's clock, even if the supervisor is stuck (M6). */
  keepUntil(leaseEnd: number): void;
  start(events: StartEvents): Command;
  /**
   * Kills the command, and unmounts. It is called once. It must force the unmount before it waits for the command,
   * because a process cannot die while its request has no answer, and after giving up none gets one.
   */
  end(): Promise<void>;
}

export type OwnerEvent =
  | { readonly kind: "tookOver"; readonly epoch: number; readonly waitMs: number }
  | { readonly kind: "mountFailed"; readonly cause: unknown }
  | { readonly kind: "pauses"; readonly ms: number; readonly failures: number }
  | { readonly kind: "started" }
  | { readonly kind: "ended"; readonly status: number; readonly failures: number }
  | { readonly kind: "released"; readonly successor: number }
  | { readonly kind: "gaveUp"; readonly cause: unknown };

export interface SupervisorPorts {
  readonly settings: Settings;
  readonly clock: Clock;
  readonly connection: Connection;
  readonly peers: Peers;
  /** No other process has the same. */
  readonly runId: string;
  disk(): DiskSpace;
  /** Mounts the files. `giveUp` is for a mount that fails later. */
  open(files: FileSystem, recorded: Surroundings, giveUp: (cause: unknown) => void): Promise<Workplace>;
  report(event: OwnerEvent): void;
}
