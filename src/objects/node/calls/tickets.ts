// Numbers a node's calls to one Paxos group.
import { assert } from "../../../base/assert.js";
import type { Ticket } from "../../machine/call-sessions.js";

export class TicketCounter {
  /** These are the numbers of the calls that wait. All are above `#settled`, and none is above `#last`. */
  readonly #open = new Set<number>();
  #last = 0;
  /** No call up to this number is open. It never goes down, because copies forget their outcomes. */
  #settled = 0;

  open(node: number, incarnation: number): Ticket {
    this.#last += 1;
    this.#open.add(this.#last);
    return { node, incarnation, number: this.#last, settled: this.#settled };
  }

  close({ number }: Ticket): void {
    assert(this.#open.delete(number), "a ticket is closed once");
    while (this.#settled < this.#last && !this.#open.has(this.#settled + 1)) this.#settled += 1;
  }
}
