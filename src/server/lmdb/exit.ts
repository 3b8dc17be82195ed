// When the process exits, lmdb closes all open stores. Rule: not after a store has failed, because then lmdb waits for
// a lock that it never released, and the process hangs.

/** lmdb's exit listeners, recognized by being added while a store was opened. lmdb adds only one. */
const listeners = new Set<NodeJS.ExitListener>();

/** Runs `open`, and remembers the exit listeners that lmdb adds meanwhile. */
export function openingLmdb<T>(open: () => T): T {
  const before = process.listeners("exit");
  const opened = open();
  for (const listener of process.listeners("exit")) if (!before.includes(listener)) listeners.add(listener);
  return opened;
}

/** Called when a store has failed. No store is closed when the process exits. */
export function leaveOpenAtExit(): void {
  for (const listener of listeners) process.off("exit", listener);
}
