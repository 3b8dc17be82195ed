// How long a command may be. Rule: one that is too long is refused before anything is proposed, by the replica that its
// caller talks to; what a log holds already is executed and sent to others, however long it is.
import { CommandTooLarge } from "./errors.js";

/** Where there are several replicas: while one is sent, heartbeats and all other commands wait behind it. */
export const MAX_COMMAND_BYTES = 64 << 20;
/** For a replica that is its whole cluster: what one write to the log can hold, with room for what is written along. */
export const MAX_COMMAND_BYTES_ALONE = 2 ** 31;

/** Throws `CommandTooLarge` for a command of `bytes` in a cluster of `replicas`. */
export function checkCommandSize(bytes: number, replicas: number): void {
  const limit = replicas === 1 ? MAX_COMMAND_BYTES_ALONE : MAX_COMMAND_BYTES;
  if (bytes > limit) throw new CommandTooLarge(bytes, limit);
}
