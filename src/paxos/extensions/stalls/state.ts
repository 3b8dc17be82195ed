// Stalls. A timeout cannot tell a dead peer from a delay on the way: this process was suspended, or heartbeats wait
// behind a long message on a slow link. Without this extension, each such delay would start an election, or send the
// long message again and so make the delay longer.
//
// So timeouts do not count the time of a pause, or time in which a long message makes progress (E1, E3, P7). Only
// liveness depends on this.
import type { Ballot } from "../../terms/ballot.js";

export class Stalls {
  /**
   * The last promise that this replica has sent, if it was long: its ballot, and when it was sent or its link last made
   * progress. Null if it was short, or if its connection has ended.
   */
  longPromise: { readonly ballot: Ballot; readonly movedAt: number } | null = null;

  copy(): Stalls {
    return Object.assign(new Stalls(), this);
  }
}
