// Sends a large answer as fast as its client reads it, so that only one piece at a time exists as text.
import type { ServerResponse } from "node:http";
import { clearInterval, nextTurn, setInterval } from "../../runtime/timers.js";
import type { Backend } from "../hrana/backend.js";

/** While memory is scarce, a client that takes nothing for so long loses its answer. */
const STALLED_MS = 10_000;

/** Resolves when all is written, or the connection has ended. */
export async function sendPieces(
  pieces: Iterable<string>,
  response: ServerResponse,
  { memory }: Pick<Backend, "memory">,
): Promise<void> {
  // A response that is queued behind another has no socket yet, and is not told of its end.
  const { socket } = response.req;
  const drained = (): Promise<void> =>
    new Promise((resolve) => {
      const timer = setInterval(() => memory?.isScarce && socket.destroy(), STALLED_MS);
      const goOn = (): void => {
        clearInterval(timer);
        response.off("drain", goOn);
        socket.off("close", goOn);
        resolve();
      };
      response.on("drain", goOn);
      socket.on("close", goOn);
    });
  for (const piece of pieces) {
    if (socket.destroyed) return;
    if (!response.write(piece)) await drained();
    // A fast client drains the socket within the same turn, and heartbeats would wait for the whole answer.
    await nextTurn();
  }
  response.end();
}
