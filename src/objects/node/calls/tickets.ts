// Numbers a node's calls to one Paxos group.
import { assert } from "../../../base/assert.js";
import type { Ticket } from "../../machine/call-sessions.js";

export class TicketCounter {
  /** The numbers of the calls that wait for their outcome. */
  readonly #open = new Set<number>();
  #last = 0;
  /** No call up to this number is open. */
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
