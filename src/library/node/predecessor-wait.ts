// Waits for the process that still has a replica's data directory. To reload a program, pm2 and the like start the new
// process first, and stop the old one some seconds later.
import type { Timers } from "../../base/clock.js";
import { sleep } from "../../base/wait.js";
import { Closed } from "../replica/calls/errors.js";
import type { LockWait } from "./directory/directory-lock.js";

/** pm2 stops the old process after 3 s, and kills it 1.6 s later. */
const WAIT_MS = 10_000;
const PAUSE_MS = 100;
/** Another thread of this process may be in the middle of its close. */
const OWN_THREAD_WAIT_MS = 500;

/**
 * `tell` is called once, when a long wait begins. Without `followsOwnReplica`, another thread of this process gets
 * only a moment, because no process manager will stop it.
 */
export function waitForPredecessor(
  clock: Timers,
  isClosing: () => boolean,
  tell: (text: string) => void,
  followsOwnReplica = false,
): LockWait {
  let waitedMs = 0;
  return async (inUse, isOwnProcess) => {
    const isBrief = isOwnProcess && !followsOwnReplica;
    if (waitedMs >= (isBrief ? OWN_THREAD_WAIT_MS : WAIT_MS)) return false;
    if (waitedMs === 0 && !isBrief) tell(`${inUse}: waiting up to ${WAIT_MS / 1000} s for it to stop`);
    await sleep(clock, PAUSE_MS);
    waitedMs += PAUSE_MS;
    if (isClosing()) throw new Closed(`the replica was closed while ${inUse}`);
    return true;
  };
}
