// Gives the core the chosen values that the own log has, but that the start did not pass on: those far beyond a gap,
// such as the one that a lost state leaves. The core counts their slots as faulty, and no other replica may have them.
import type { Slot } from "../../../paxos/terms/ballot.js";
import type { Event } from "../../../paxos/terms/event.js";
import type { ChosenEntry } from "../../../paxos/terms/message.js";

export interface LogRecallPorts {
  /** The last such slot; 0 if there is none. */
  readonly upTo: Slot;
  /** Returns none if the log does not have that slot. */
  readChosen(fromSlot: Slot): Promise<ChosenEntry[]>;
  post(event: Event): void;
  onBroken(error: Error): void;
}

export class LogRecall {
  readonly #ports: LogRecallPorts;
  /** A slot that the log lacks must come from another replica, so each is tried once. */
  #triedSlot: Slot = 0;
  #isStopped = false;

  constructor(ports: LogRecallPorts) {
    this.#ports = ports;
  }

  /** Call this whenever the core may know more. */
  follow(chosenUpTo: Slot): void {
    const { upTo, readChosen, post, onBroken } = this.#ports;
    const slot = chosenUpTo + 1;
    if (slot > upTo || slot === this.#triedSlot) return;
    this.#triedSlot = slot;
    readChosen(slot).then(
      (entries) => entries.length > 0 && post({ kind: "recalled", entries }),
      (error: Error) => this.#isStopped || onBroken(error),
    );
  }

  stop(): void {
    this.#isStopped = true;
  }
}
