// What a supervisor and its keeper tell each other.
import type { RunEnd } from "../../../volume/ownership/ports.js";
import type { BareMountPoint } from "../system/mount-point.js";
import type { User } from "../system/path-owners.js";

export interface Launch {
  readonly file: string;
  readonly args: readonly string[];
  /** Without links. The command enters it by its path, which leads into the mount if it is in the volume. */
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Without `--user`, it is null. */
  readonly user: User | null;
}

/** One run of the command. */
export interface Start {
  readonly launch: Launch;
  /** It runs after the command (M15). Null without `--cleanup`. */
  readonly cleanup: Launch | null;
  /** Null leaves the command the name of this machine (M11). */
  readonly hostname: string | null;
  readonly stopSignal: NodeJS.Signals;
}

/** The exit statuses with which a shell reports a command that it cannot start. */
export const NOT_RUNNABLE = 126;
export const NOT_FOUND = 127;

/** `problem` is null if the command is not wanted any more. */
export function notStarted(status: number, problem: string | null): FromKeeper & { readonly kind: "ended" } {
  return { kind: "ended", status, problem, isLeftBehind: false };
}

export type ToKeeper =
  /** It comes first. */
  | { readonly kind: "mounted"; readonly point: BareMountPoint }
  | { readonly kind: "keepUntil"; readonly machineMs: number }
  | { readonly kind: "start"; readonly start: Start }
  | { readonly kind: "signal"; readonly name: NodeJS.Signals }
  | { readonly kind: "check"; readonly line: string; readonly timeoutMs: number }
  | { readonly kind: "terminate" }
  | { readonly kind: "kill" };

/** After `ended`, no descendant of the command is left. */
export type FromKeeper =
  | { readonly kind: "started"; readonly pid: number }
  | { readonly kind: "checked"; readonly problem: string | null }
  /** The command's first process has ended. */
  | { readonly kind: "exited"; readonly status: number }
  | ({ readonly kind: "ended" } & RunEnd)
  /** `isLasting`: every run on this machine will have it. */
  | { readonly kind: "warning"; readonly text: string; readonly isLasting: boolean };
