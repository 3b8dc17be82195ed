// What happens to a call with shards, from the program to the result. Steps 1, 2 and 7 are in this file.
//   1. `call`                       the caller's node finds the shard from the object's id
//   2. `TicketCounter.open`         it names the call with a ticket, which stays the same in every attempt
//   3. `Route.request`              the route sends it to the copy that leads, as far as the view shows; the hubs of
//                                   the two nodes carry it (`hub.ts`, `mesh/multiplexer.ts`)
//   4. `Requests.answer`            that node's host hands it to its copy, which passes it on unless it leads
//   5. `Runner`                     the leader runs it, unless its state has the ticket, and logs a batch with the
//                                   changes and the outcome. Every copy applies that, and keeps the outcome
//   6. `Route.receive`              the reply has the outcome. Without one, or if the view shows another leader, the
//                                   route goes back to step 3
//   7. `TicketCounter.close`        the caller has the result, and its next ticket lets the copies forget the outcome
// So a call survives a crash or a move of its shard: the tickets are part of the shard's state, which every new copy
// gets before it serves. An attempt there either is the first to run, or finds the outcome of the one that was (H5).
import type { CancelSignal } from "../../../base/cancel.js";
import { MAX_COMMAND_BYTES } from "../../../library/replica/calls/command-limit.js";
import { CommandTooLarge } from "../../../library/replica/calls/errors.js";
import { decodeValue, encodeValue, memoryFor } from "../../machine/formats/value.js";
import { shardOf } from "../../machine/ids.js";
import type { Call } from "../../machine/operations.js";
import { refused } from "../../machine/revived.js";
import type { CallTask } from "../../machine/tasks.js";
import { TicketCounter } from "../../node/calls/tickets.js";
import { entryFor, type FormedView } from "../mesh/view.js";
import type { Route } from "./to-shard.js";

/** Limits the memory for the requests that wait. */
export interface Admission {
  /** Throws if the node is closed or overloaded. */
  admit(bytes: number): void;
  release(bytes: number): void;
}

export class CallPath {
  readonly #shards: readonly { readonly route: Route; readonly tickets: TicketCounter }[];
  readonly #admission: Admission;

  /** `routes` by shard. */
  constructor(routes: readonly Route[], admission: Admission) {
    this.#shards = routes.map((route) => ({ route, tickets: new TicketCounter() }));
    this.#admission = admission;
  }

  async call(view: FormedView, call: Call, signal: CancelSignal | undefined): Promise<unknown> {
    // `once` guards the program's own retries, and the ticket those of the route.
    const { id, command, once } = call;
    const argument = encodeValue(call.argument, "the argument of a command");
    const bytes = memoryFor(argument);
    if (bytes > MAX_COMMAND_BYTES) throw new CommandTooLarge(bytes, MAX_COMMAND_BYTES);
    this.#admission.admit(bytes);
    const { route, tickets } = entryFor(this.#shards, shardOf(id, this.#shards.length));
    const ticket = tickets.open(view.self, view.incarnation);
    try {
      const request: CallTask = {
        kind: "call",
        ticket,
        id,
        command,
        once,
        argument,
        isRetry: false,
        caller: null,
      };
      const outcome = await route.request(request, { signal });
      return decodeValue(outcome, refused);
    } finally {
      tickets.close(ticket);
      this.#admission.release(bytes);
    }
  }
}
