// What a supervisor and its keeper tell each other.

export interface Launch {
  readonly file: string;
  readonly args: readonly string[];
  /** The command enters it by its path, which leads into the mount if it is in the volume. */
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Without `--user`, it is null. */
  readonly user: { readonly uid: number; readonly gid: number } | null;
}

/** The exit statuses with which a shell reports a command that it cannot start. */
export const NOT_RUNNABLE = 126;
export const NOT_FOUND = 127;

export type ToKeeper =
  | { readonly kind: "keepUntil"; readonly machineMs: number }
  | { readonly kind: "start"; readonly launch: Launch }
  | { readonly kind: "terminate" }
  | { readonly kind: "kill" };

/** After `ended`, no descendant of the command is left. `problem` says why it could not be started. */
export type FromKeeper =
  | { readonly kind: "started" }
  | { readonly kind: "ended"; readonly status: number; readonly problem?: string };

/** A monotonic clock that all processes of the machine share. */
export function machineNow(): number {
  return Number(process.hrtime.bigint() / 1_000_000n);
}
