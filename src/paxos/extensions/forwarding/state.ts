// Forwarding. Only the leader proposes. Without forwarding, every client would have to find the leader, and a command
// would be lost whenever a leader fails before the command is chosen.
//
// So any replica takes commands, and keeps them until it knows that they are chosen. It sends them to the leader, again
// if they are late, and again to each later leader. A command may then be chosen twice, but its number ensures that it
// takes effect only once (X1, `cluster/sessions.ts`).
import { isRenewalDue } from "../../../base/renewal.js";
import type { Caller } from "../../roles/proposer.js";
import type { Ballot, ReplicaId, Slot } from "../../terms/ballot.js";
import { CORE_SIZES } from "../../terms/sizes.js";
import { type Command, commandSize } from "../../terms/value.js";
import { retransmitTimeout } from "../flow-control/retransmit-timeout.js";

const NOTHING: readonly Command[][] = [];

/** The replicas to tell that their commands are chosen, as soon as `chosenUpTo` reaches the slot. */
export interface ChosenForCallers {
  readonly slot: Slot;
  readonly callers: readonly Caller[];
}

export class Forwarding {
  /** This replica's id. */
  readonly self: ReplicaId;
  /** How often this replica has been started. Commands are numbered from 1 in each incarnation. */
  readonly incarnation: number;
  /** The commands of this replica's clients that are not known to be chosen, by number, oldest first. */
  pending = new Map<number, Command>();
  /** The numbers of the commands that were not sent to the current leader. Those that are not pending are skipped. */
  unsent: number[] = [];
  /** The ballot of the leader to which the other pending commands were sent; 0 if all must be sent again. */
  handedTo: Ballot = 0;
  /** The replica to which they were sent: that leader, or a relay. */
  handedVia: ReplicaId = 0;
  /** The number of the oldest pending command at the last check; 0 if there was none. */
  oldest = 0;
  /** Since when that command has been the oldest, or when its link last made progress. */
  oldestSince = 0;
  /** How long the previous oldest command has waited, in milliseconds. */
  lately = 0;
  /** How often all commands were sent again because the oldest one was late. */
  repeats = 0;
  /** At the leader: chosen proposals with forwarded commands, whose senders have not been told yet. Empty otherwise. */
  toNotify: ChosenForCallers[] = [];

  constructor(self: ReplicaId, incarnation: number) {
    this.self = self;
    this.incarnation = incarnation;
  }

  add(number: number, settled: number, payload: Uint8Array): void {
    if (isRenewalDue(number)) this.pending = new Map(this.pending);
    this.pending.set(number, { origin: this.self, incarnation: this.incarnation, number, settled, payload });
    this.unsent.push(number);
  }

  /** A command is known to be chosen, or its client has given up. It is not sent again. */
  drop(number: number): void {
    this.pending.delete(number);
    // Without a leader nothing is sent, and the numbers of commands that were given up would pile up.
    if (this.unsent.length > 2 * this.pending.size) {
      this.unsent = this.unsent.filter((unsent) => this.pending.has(unsent));
    }
  }

  /** All pending commands must be sent again: there is another leader, or messages may be lost. */
  handAgain(): void {
    this.unsent = [...this.pending.keys()];
    this.handedTo = 0;
  }

  /**
   * Sends everything again if the oldest command has been pending for so long that it may be lost. But it may also just
   * be waiting at a busy leader, and then copies only add to the load. So the wait grows with the total length of the
   * commands, and doubles each time.
   */
  repeatLate(now: number, ms: number): void {
    const oldest = this.pending.keys().next().value ?? 0;
    const since = now - this.oldestSince;
    if (oldest !== this.oldest) {
      this.lately = this.oldest === 0 ? 0 : since;
      this.oldest = oldest;
      this.oldestSince = now;
      this.repeats = 0;
    } else if (oldest !== 0 && since > ms) {
      let length = 0;
      for (const { payload } of this.pending.values()) length += payload.length;
      if (since <= retransmitTimeout(ms, length, this.lately) * (2 ** (this.repeats + 1) - 1)) return;
      this.repeats += 1;
      this.handAgain();
    }
  }

  /** A long message to or from `peer` is making progress, so commands sent there are probably not lost (P7). */
  postponeRepeat(peer: ReplicaId, now: number): void {
    if (peer === this.handedVia) this.oldestSince = now;
  }

  /** The commands to send to the leader of `ballot` through `via`, in parts of limited size. */
  take(ballot: Ballot, via: ReplicaId, sizes = CORE_SIZES): readonly Command[][] {
    if (ballot !== this.handedTo || via !== this.handedVia) {
      this.handAgain();
      this.oldest = 0;
    }
    this.handedTo = ballot;
    this.handedVia = via;
    if (this.unsent.length === 0) return NOTHING;
    const parts: Command[][] = [];
    let part: Command[] = [];
    let bytes = 0;
    for (const number of this.unsent) {
      const command = this.pending.get(number);
      if (command === undefined) continue;
      if (part.length > 0 && bytes + commandSize(command) > sizes.forwardBytes) {
        parts.push(part);
        part = [];
        bytes = 0;
      }
      part.push(command);
      bytes += commandSize(command);
    }
    if (part.length > 0) parts.push(part);
    this.unsent = [];
    return parts;
  }

  copy(): Forwarding {
    const copy = Object.assign(new Forwarding(this.self, this.incarnation), this);
    copy.pending = new Map(this.pending);
    copy.unsent = [...this.unsent];
    copy.toNotify = [...this.toNotify];
    return copy;
  }
}
