// The shell's standard output. A terminal gets no character that it would act on; a file or a pipe gets the exact text.
import { setImmediate } from "node:timers/promises";
import { untilCanceled } from "../../../base/cancel.js";
import { printable } from "../../../base/printable.js";
import { messageOf } from "../../../base/thrown.js";
import { ShellError } from "./answers.js";

const CHUNK_LENGTH = 16 << 10;
const WIDTH_OF_FILES = 1000;

export function screenWidth(): number {
  return process.stdout.columns || WIDTH_OF_FILES;
}

/** Throws a `ShellError`. */
export async function print(lines: Iterable<string>, signal: AbortSignal): Promise<void> {
  let chunk = "";
  for (const line of lines) {
    chunk += `${line}\n`;
    if (chunk.length < CHUNK_LENGTH) continue;
    await write(chunk, signal);
    chunk = "";
    // Writes are often synchronous, so Ctrl-C would not be seen otherwise.
    await setImmediate();
  }
  if (chunk !== "") await write(chunk, signal);
}

async function write(text: string, signal: AbortSignal): Promise<void> {
  const { stdout } = process;
  try {
    signal.throwIfAborted();
    const written = new Promise<void>((resolve, reject) => {
      stdout.write(stdout.isTTY ? printable(text) : text, (error) => (error ? reject(error) : resolve()));
    });
    await untilCanceled(written, signal);
  } catch (error) {
    throw new ShellError(
      signal.aborted ? "interrupted while printing" : `cannot print all rows (${messageOf(error)})`,
    );
  }
}
