// How a long-running command is asked to stop: SIGTERM, SIGINT, or the end of the channel to its parent process ask for
// a graceful shutdown, and a second SIGINT stops it at once. SIGHUP means that the terminal was closed. It stops a
// command that writes to the terminal, but not one that was started with `nohup` or writes to a file.
import { isatty } from "node:tty";

/** Exit status of a process ended by SIGINT. */
const INTERRUPTED = 130;
const STDOUT = 1;
const STDERR = 2;

/** Resolves with the reason for a graceful shutdown. `atOnce` runs before a second SIGINT ends the process. */
export function stopAsked(atOnce: () => void = () => {}): Promise<string> {
  // Checked now, because it is impossible once the terminal is gone.
  const usesTerminal = isatty(STDOUT) || isatty(STDERR);
  return new Promise((resolve) => {
    let interrupts = 0;
    process.on("SIGINT", () => {
      interrupts += 1;
      if (interrupts > 1) {
        atOnce();
        process.exit(INTERRUPTED);
      }
      resolve("SIGINT");
    });
    process.on("SIGTERM", () => resolve("SIGTERM"));
    // Always needs a listener: Node.js undoes the effect of nohup, so the signal would end the process.
    process.on("SIGHUP", () => {
      if (usesTerminal) resolve("SIGHUP");
    });
    const orphaned = () => resolve("the parent process has exited");
    process.on("disconnect", orphaned);
    // The channel may have closed while this program was loaded.
    if (process.send !== undefined && !process.connected) orphaned();
  });
}
