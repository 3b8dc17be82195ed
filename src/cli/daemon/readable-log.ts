// Turns log lines into readable text on standard error.

import type { DestinationStream } from "pino";
import pretty from "pino-pretty";
import { printable, printableLine } from "../../base/printable.js";

export function readableLog(output: DestinationStream, colorize: boolean): DestinationStream {
  const readable = pretty.prettyFactory({
    colorize,
    translateTime: "SYS:HH:MM:ss.l",
    ignore: "member",
    errorLikeObjectKeys: ["error"],
    singleLine: true,
  });
  return { write: (line) => output.write(readable(JSON.parse(line, harmless))) };
}

/** Messages and fields may have the name of a member, which anyone who joins has chosen. Only a stack has lines. */
function harmless(field: string, value: unknown): unknown {
  if (typeof value !== "string") return value;
  return field === "stack" ? printable(value) : printableLine(value);
}
