// A machine that never owns is usually small or far away, and every commit would pass through it while it leads. So it
// passes the leadership on whenever another machine can take it (M24).
import type { CancelSignal } from "../../base/cancel.js";
import { sleep } from "../../base/wait.js";
import type { SupervisorPorts } from "./ports.js";

const CHECK_MS = 500;
const MAX_PAUSE_MS = 30_000;

/**
 * `successors` gives the members to try, with the best one first. The pauses grow, because the cluster may keep moving
 * the leadership back for a reason of its own, such as slow disks on the others.
 */
export async function keepPassingLeadership(
  { clock, peers }: Pick<SupervisorPorts, "clock" | "peers">,
  successors: () => readonly number[],
  signal: CancelSignal,
): Promise<void> {
  let pauseMs = 0;
  let pausedUntil = Number.NEGATIVE_INFINITY;
  for (; !signal.aborted; await sleep(clock, CHECK_MS, signal)) {
    if (peers.leader !== peers.self || clock.now() < pausedUntil) continue;
    const reachable = successors().filter((id) => peers.isConnected(id));
    if (reachable.length === 0) continue;
    const hasBeenCalm = clock.now() > pausedUntil + MAX_PAUSE_MS;
    pauseMs = hasBeenCalm ? CHECK_MS : Math.min(MAX_PAUSE_MS, 2 * pauseMs);
    // The cluster would take the leadership from a member behind a busy link again (E8), and two changes in a row can
    // outlast the owner's lease. So such a member comes last.
    const areBusy = await Promise.all(reachable.map((id) => peers.isLinkBusy(id)));
    const quiet = reachable.filter((_, i) => !areBusy[i]);
    for (const id of new Set([...quiet, ...reachable])) if (await peers.moveLeader(id)) break;
    pausedUntil = clock.now() + pauseMs;
  }
}
