// Runs Node.js with a limit of CPU time, which unlike the time of day does not depend on how busy the machine is.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";

/** For a process that waits for ever: the limit of real time, as a multiple of that of CPU time, and its minimum. */
const PATIENCE = 20;
const LEAST_PATIENCE_MS = 60_000;

export interface Ended {
  readonly output: string;
  readonly code: number | null;
  /** CPU time. */
  readonly seconds: number;
  readonly isOverLimit: boolean;
}

/** `limit`: CPU seconds. */
export async function runMetered(
  directory: string,
  args: readonly string[],
  limit: number,
  env: NodeJS.ProcessEnv = process.env,
): Promise<Ended> {
  const meter = `--import=${new URL("./cpu-meter.js", import.meta.url)}`;
  const child = spawn(process.execPath, [meter, ...args], {
    cwd: directory,
    env,
    stdio: ["ignore", "pipe", "pipe", "pipe"],
  });
  let output = "";
  let seconds = 0;
  let isKilled = false;
  const kill = (): void => {
    isKilled ||= child.kill("SIGKILL");
  };
  for (const stream of [child.stdout!, child.stderr!]) {
    stream.setEncoding("utf8").on("data", (text: string) => {
      output += text;
    });
  }
  createInterface(child.stdio[3] as Readable).on("line", (line) => {
    seconds = Number(line);
    if (seconds > limit) kill();
  });
  const timer = setTimeout(kill, Math.min(2 ** 31 - 1, LEAST_PATIENCE_MS + limit * PATIENCE * 1000));
  try {
    const [code] = (await once(child, "close")) as [number | null];
    return { output, code, seconds, isOverLimit: code === null && isKilled };
  } finally {
    clearTimeout(timer);
  }
}
