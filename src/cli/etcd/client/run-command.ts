// Runs the command that a user gives to `watch` or `lock`.
import { spawn } from "node:child_process";

const KILL_AFTER_MS = 5_000;

/**
 * Resolves with null if the command succeeded. It uses this program's terminal and also receives its SIGTERM. When
 * `stop` is aborted, it gets SIGTERM, and SIGKILL if that does not end it.
 */
export function runCommand(
  [program, ...args]: readonly string[],
  variables: NodeJS.ProcessEnv,
  stop?: AbortSignal,
): Promise<{ readonly text: string; readonly status: number } | null> {
  return new Promise((resolve) => {
    const env = { ...process.env, ...variables };
    const child = spawn(program!, args, { stdio: "inherit", env });
    const end = (): void => {
      child.kill();
    };
    const force = (): void => {
      end();
      setTimeout(() => child.kill("SIGKILL"), KILL_AFTER_MS).unref();
    };
    process.on("SIGTERM", end);
    stop?.addEventListener("abort", force);
    const done = (outcome: { readonly text: string; readonly status: number } | null): void => {
      process.off("SIGTERM", end);
      stop?.removeEventListener("abort", force);
      resolve(outcome);
    };
    child.once("error", ({ message, ...error }: NodeJS.ErrnoException) => {
      const isMissing = error.code === "ENOENT";
      const text = isMissing ? `exec: "${program}": executable file not found in $PATH` : message;
      done({ text, status: 1 });
    });
    child.once("exit", (status, signal) => {
      if (status === 0) done(null);
      else if (status === null) done({ text: `signal: ${signal}`, status: 1 });
      else done({ text: `exit status ${status}`, status });
    });
  });
}
