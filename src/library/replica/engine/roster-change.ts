// A new roster that this replica's program saves while it leads, from the request until it was executed here.
import { bytesEqual } from "../../../base/bytes.js";
import { encodeRoster, type Roster, rosterAfter, type SavedRoster } from "../../../paxos/cluster/roster.js";
import type { Slot } from "../../../paxos/terms/ballot.js";
import type { Event } from "../../../paxos/terms/event.js";
import { Unavailable } from "../calls/errors.js";
import type { Clock } from "../ports.js";
import { PendingChange } from "./pending-change.js";

export interface RosterChangePorts {
  readonly clock: Clock;
  readonly timeoutMs: number;
  isLeading(): boolean;
  /** The roster after the commands executed here. */
  saved(): SavedRoster | null;
  post(event: Event): void;
}

interface Asked {
  readonly replaces: Slot;
  readonly bytes: Uint8Array;
}

const LOST = "whether the members have changed is unknown: list them before you try again";

export class RosterChange {
  readonly #ports: RosterChangePorts;
  readonly #pending: PendingChange<Asked>;

  constructor(ports: RosterChangePorts) {
    this.#ports = ports;
    this.#pending = new PendingChange({ ...ports, advice: LOST });
  }

  /**
   * Replaces the roster that is known here. Rejects with `Unavailable` if that has no effect, because this replica does
   * not lead or another change came first.
   */
  save(roster: Roster): Promise<void> {
    const { isLeading, saved, post } = this.#ports;
    if (!isLeading()) throw new Unavailable("only the leader changes the members: ask it");
    if (this.#pending.details !== null) throw new Unavailable("the members are being changed: try again");
    const replaces = saved()?.slot ?? 0;
    const value = encodeRoster(replaces, roster);
    const { bytes } = rosterAfter(saved(), replaces, value)!;
    const outcome = this.#pending.begin({ replaces, bytes });
    post({ kind: "saveRoster", value });
    return outcome;
  }

  /** Call this after commands were executed. */
  applied(): void {
    const asked = this.#pending.details;
    const saved = this.#ports.saved();
    if (asked === null || saved === null || saved.slot === asked.replaces) return;
    const isOurs = bytesEqual(saved.bytes, asked.bytes);
    this.#pending.end(
      isOurs ? null : new Unavailable("the members were not changed: another change came first"),
    );
  }

  /** This replica does not lead any more, or stops. */
  lost(): void {
    this.#pending.lost();
  }
}
