// The commands of this replica's clients, from the moment they are proposed until they are known to be chosen. They go
// to the leader, and again to each later leader (X1). If a command is chosen twice, sessions ensure that it takes
// effect only once.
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
  readonly self: ReplicaId;
  readonly incarnation: number;
  /** Commands not known to be chosen, by number, in the order in which they were proposed. */
  pending = new Map<number, Command>();
  /** Numbers of commands not yet sent to the current leader. Some may no longer be pending; they are skipped. */
  unsent: number[] = [];
  /**
   * The ballot of the leader to which the other pending commands were sent, and the replica they went through; 0: none.
   */
  handedTo: Ballot = 0;
  handedVia: ReplicaId = 0;
  /** The oldest pending command when we last checked, and since when it has been the oldest; 0 if there was none. */
  oldest = 0;
  oldestSince = 0;
  /** How long the previous oldest command was the oldest. */
  lately = 0;
  /** How often everything was sent again because this command was late. */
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

  /** The link to `peer` is carrying, so commands that went that way are probably still in flight (P7). */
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
