// Errors that mean "no file descriptor is free". The file was not opened, so nothing has changed.
import { limitReached } from "./no-space.js";

/** The limit of the process, and that of the system. */
const CODES: readonly unknown[] = ["EMFILE", "ENFILE"];
/** A chain of causes could be a circle. */
const MOST_CAUSES = 8;

export const NO_DESCRIPTORS =
  "too many files and sockets are open, so work that needs another file waits: close some, or raise the limit " +
  "(ulimit -n, or LimitNOFILE with systemd)";

/** Whether that is the error, or one of its causes. */
export function lacksDescriptors(error: unknown): boolean {
  let found = error as { code?: unknown; message?: unknown; cause?: unknown } | null | undefined;
  for (let left = MOST_CAUSES; found && left > 0; left -= 1) {
    // A thread that cannot start has the system's code only in its message.
    const code =
      found.code === "ERR_WORKER_INIT_FAILED" ? /E[MN]FILE/.exec(String(found.message))?.[0] : found.code;
    if (CODES.includes(code)) return true;
    found = found.cause as typeof found;
  }
  return false;
}

/** For work that cannot wait. It is given up like work that finds the disk full, for which `isNoSpace` is true. */
export function noDescriptors(cause: unknown): Error {
  return Object.assign(limitReached(NO_DESCRIPTORS), { cause });
}

/**
 * Calls `attempt` again, with an alarm, for as long as it fails with the code `EMFILE` or `ENFILE`. An attempt that
 * fails must change nothing. If the replica is closed meanwhile, this rejects like a write to a full disk.
 */
export type WaitForDescriptors = <T>(attempt: () => T | Promise<T>) => Promise<T>;

/** Takes the place of a replica's wait for descriptors in tools, which report the error instead. */
export async function withoutWaiting<T>(attempt: () => T | Promise<T>): Promise<T> {
  return attempt();
}
