// Runs another process that reads a store, because lmdb may crash. Rule: a crash only counts as damage if there is no
// other explanation, because a damaged store is set aside.
import { getHeapStatistics } from "node:v8";

/** What `check.ts` ends with if the store is damaged. */
export const DAMAGED_STATUS = 3;
/** What `check.ts` ends with if the store has another version. */
export const UNKNOWN_STATUS = 4;
/** What a reader ends with if it cannot open the store, for a reason that says nothing about it. */
const GIVEN_UP_STATUS = 5;

/** Signals that end a process if a mapped file is damaged. */
const SIGNALS_OF_DAMAGE: readonly (string | null)[] = [
  "SIGBUS",
  "SIGSEGV",
  "SIGABRT",
  "SIGILL",
  "SIGTRAP",
  "SIGFPE",
];

/** Ends the reading process, so that `reasonOfEnd` returns the message. */
export function giveUp({ message }: Error): never {
  process.stderr.write(`${message}\n`);
  process.exit(GIVEN_UP_STATUS);
}

/** Gives the process as much memory as this one, because it needs as much for the same store. */
export function memoryFlags(): string[] {
  return [`--max-old-space-size=${Math.ceil(getHeapStatistics().heap_size_limit / 2 ** 20)}`];
}

/** V8 ends a process that is out of memory with the same signals as damage. */
export function isOutOfMemory(stderr: string): boolean {
  return /JavaScript heap out of memory|Array buffer allocation failed|Cannot allocate memory/.test(stderr);
}

export function isSignalOfDamage(signal: string | null, wasOutOfMemory: boolean): boolean {
  return !wasOutOfMemory && SIGNALS_OF_DAMAGE.includes(signal);
}

/** Explains why the process has ended, in cases that say nothing about the store. */
export function reasonOfEnd(
  signal: string | null,
  status: unknown,
  wasOutOfMemory: boolean,
  stderr: string,
): string {
  if (status === GIVEN_UP_STATUS) return stderr.trim();
  if (wasOutOfMemory) {
    return "the checking process ran out of memory; give Node.js more, for example with NODE_OPTIONS=--max-old-space-size=8192";
  }
  if (signal === "SIGKILL")
    return "the checking process was ended by SIGKILL, perhaps because the machine ran out of memory";
  return `the checking process ended with ${signal ?? `status ${status}`}: ${stderr.trim().slice(-2_000)}`;
}
