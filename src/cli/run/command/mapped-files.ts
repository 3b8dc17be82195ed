// Makes the kernel hand over the changed pages of mapped files, which it would keep for half a minute (M13).
import { constants } from "node:fs";
import { open } from "node:fs/promises";
import { sleep } from "../../../base/wait.js";
import { NodeClock } from "../../../library/node/node-clock.js";
import type { CallC } from "../../daemon/c-library.js";

const FLUSH_MS = 250;

/** Every call waits for the supervisor, so all run in other threads, and the keeper can still kill. */
export async function keepFlushing(call: CallC, volume: string, signal: AbortSignal): Promise<void> {
  const clock = new NodeClock();
  const directory = await open(volume, constants.O_RDONLY | constants.O_DIRECTORY);
  try {
    while (!signal.aborted) {
      // It fails for a full disk or a dead mount, of which the command hears when it syncs.
      await call.inThread("syncfs", directory.fd);
      await sleep(clock, FLUSH_MS, signal);
    }
  } finally {
    await directory.close();
  }
}
