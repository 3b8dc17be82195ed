// Tells a program that it has blocked the event loop, which it shares with its replica, for long enough to cost an
// election. Otherwise it would see only the elections, and look for their cause in the network.
import { fault, REPLICA, replicaOf, type Sentence, say } from "../faults/sentence.js";
import type { Replica } from "../replica/replica.js";
import { waitUntil } from "./waiting.js";

/** Work between the last check and a block counts as part of it, so checks must be much closer than `electionMs`. */
const CHECKS_PER_ELECTION = 5;
const REPORT_EVERY_MS = 60_000;

/**
 * Runs until the replica is closed. `idleMs` says how long the event loop has waited for events in all. That time is
 * left out, since a process that is suspended while it waits is late through no fault of its program.
 */
export async function reportBlockedLoop<C, R, Q, A>(
  replica: Replica<C, R, Q, A>,
  idleMs: () => number,
): Promise<void> {
  const { clock, electionMs } = replica.options;
  const busyMs = (): number => clock.now() - idleMs();
  let quietUntil = Number.NEGATIVE_INFINITY;
  while (replica.isOpen) {
    const matters = couldCostElection(replica);
    const before = busyMs();
    const at = clock.now() + electionMs / CHECKS_PER_ELECTION;
    await waitUntil(replica, () => !matters && couldCostElection(replica), { at });
    const blockedMs = busyMs() - before;
    if (!matters || !replica.isOpen || blockedMs < electionMs || clock.now() < quietUntil) continue;
    quietUntil = clock.now() + REPORT_EVERY_MS;
    replica.report(blockedLoop(replica.options.id, blockedMs, electionMs));
  }
}

/** Followers count too: they run the same program, and may lead next. */
function couldCostElection<C, R, Q, A>(replica: Replica<C, R, Q, A>): boolean {
  // Until then, the program loads its modules and the replica its state. A witness neither catches up nor leads.
  const hasCaughtUpOnce = Number.isFinite(replica.lagMs);
  return hasCaughtUpOnce && replica.voters.length > 1 && !replica.isLearner;
}

function blockedLoop(id: number, blockedMs: number, electionMs: number): Sentence {
  return fault(
    "EVENT_LOOP_BLOCKED",
    say`the event loop of ${replicaOf(id)} was blocked for about ${Math.round(blockedMs)} ms, `,
    `and a leader that is silent for electionMs (${electionMs} ms) can be replaced: `,
    "split up long synchronous work or move it to a worker thread, check that the process has enough CPU, ",
    say`or raise electionMs on every ${REPLICA}`,
  );
}
