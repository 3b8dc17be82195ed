// Giving up leadership, for whatever reason. Everything that only a leader has is dropped at once.
import type { PaxosState } from "../state.js";

/** P6: this ballot is never led again. Reads and commands that were waiting here go to the next leader. */
export function stopLeading(p: PaxosState, now: number, soon: boolean): void {
  p.proposer.stop();
  p.lease.giveUp();
  p.reads.stop();
  p.forwarding.toNotify = [];
  p.forwarding.handAgain();
  p.election.stop(now, soon);
}
