// Runs the command-line clients of the programs that the large tests put on a volume.
import assert from "node:assert/strict";
import { run } from "../support/process.js";

/** Resolves with the output, or with null if the program fails or hangs. */
export async function attempt(...words: string[]): Promise<string | null> {
  const { status, stdout } = await run("timeout", ["5", ...words]);
  return status === 0 ? stdout : null;
}

export async function outputOf(program: string, ...args: string[]): Promise<string> {
  const { status, stdout, stderr } = await run(program, args);
  assert.equal(status, 0, stderr);
  return stdout;
}

export const numbersIn = (text: string): number[] => (text.match(/\d+$/gm) ?? []).map(Number);
