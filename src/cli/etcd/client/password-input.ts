// Asks for passwords: from a terminal without showing them, otherwise as lines of standard input.
import { readSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { isatty } from "node:tty";
import { UsageError } from "../../failures.js";

const NEWLINE = 0x0a;
const MAX_LINE_BYTES = 64 << 10;
const RETRY_MS = 20;
const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/** As in etcdctl, the prompt goes to standard output. */
export async function askPassword(prompt: string): Promise<string> {
  // A command's own handlers could not run while this waits, so nothing would interrupt it.
  const suspended = SIGNALS.map((name) => ({ name, handlers: process.rawListeners(name) as (() => void)[] }));
  for (const name of SIGNALS) process.removeAllListeners(name);
  // The terminal stops showing what is typed before the prompt invites it.
  const typed = isatty(0) ? readHidden() : null;
  process.stdout.write(prompt);
  const password = await (typed ?? readLine());
  for (const { name, handlers } of suspended) for (const handler of handlers) process.on(name, handler);
  process.stdout.write("\n");
  return password;
}

export async function askNewPassword(user: string): Promise<string> {
  const password = await askPassword(`Password of ${user}: `);
  if (password === "") throw new UsageError("empty password");
  const again = await askPassword(`Type password of ${user} again for confirmation: `);
  if (again !== password) throw new UsageError("given passwords are different");
  return password;
}

function readHidden(): Promise<string> {
  const lines = createInterface({ input: process.stdin, terminal: true, historySize: 0 });
  return new Promise((resolve) => {
    lines.once("line", (line) => {
      resolve(line);
      lines.close();
    });
    lines.once("close", () => resolve(""));
    lines.once("SIGINT", () => {
      lines.removeAllListeners("close").close();
      process.kill(process.pid, "SIGINT");
    });
  });
}

/** Reads byte by byte, because what follows the line is for the command, or for a program that it runs. */
export async function readLine(): Promise<string> {
  const line = Buffer.alloc(MAX_LINE_BYTES);
  for (let length = 0; length < MAX_LINE_BYTES;) {
    try {
      const isAtEnd = readSync(0, line, length, 1, null) === 0 || line[length] === NEWLINE;
      if (isAtEnd) return line.toString("utf8", 0, length).replace(/\r$/, "");
      length += 1;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EAGAIN") throw error;
      await sleep(RETRY_MS);
    }
  }
  throw new UsageError("the first line of standard input is too long for a password");
}
