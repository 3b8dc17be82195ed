// Turns log lines into readable text on standard error.
import type { DestinationStream } from "pino";
import pretty from "pino-pretty";

export function readableLog(output: DestinationStream, colorize: boolean): DestinationStream {
  const readable = pretty.prettyFactory({
    colorize,
    translateTime: "SYS:HH:MM:ss.l",
    ignore: "member",
    errorLikeObjectKeys: ["error"],
    singleLine: true,
  });
  return { write: (line) => output.write(readable(line)) };
}
