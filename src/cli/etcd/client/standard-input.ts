// Reads standard input completely, or line by line while the user types.
import { bytesOfText, textOfBytes } from "../../format/utf8.js";
import type { NextLine } from "./txn-grammar.js";

export async function readAll(input: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of input) chunks.push(chunk);
  return new Uint8Array(Buffer.concat(chunks));
}

/** A last line without a line end is ignored, because it may be incomplete. */
export function lineReader(input: AsyncIterable<Uint8Array>): { next: NextLine; end(): Promise<void> } {
  const chunks = input[Symbol.asyncIterator]();
  let rest: Uint8Array = new Uint8Array(0);
  const next: NextLine = async () => {
    for (;;) {
      const newline = rest.indexOf(0x0a);
      if (newline >= 0) {
        const line = textOfBytes(rest.subarray(0, newline));
        rest = rest.subarray(newline + 1);
        return line;
      }
      const chunk = await chunks.next();
      if (chunk.done === true) return null;
      rest = Buffer.concat([rest, chunk.value]);
    }
  };
  const end = async (): Promise<void> => {
    await chunks.return?.();
  };
  return { next, end };
}

/** Returns this process's arguments with invalid UTF-8 preserved (`format/utf8.ts`). Node.js would replace it. */
export function exactArguments(args: readonly string[], commandLine: () => Uint8Array): string[] {
  if (!args.some((arg) => arg.includes("\ufffd"))) return [...args];
  const exact: string[] = [];
  let start = 0;
  const bytes = commandLine();
  for (let end = bytes.indexOf(0); end >= 0; end = bytes.indexOf(0, start)) {
    exact.push(textOfBytes(bytes.subarray(start, end)));
    start = end + 1;
  }
  const own = exact.slice(-args.length);
  const isSame = own.every((arg, i) => Buffer.from(bytesOfText(arg)).toString("utf8") === args[i]);
  return isSame ? own : [...args];
}
