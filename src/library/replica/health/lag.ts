// Measures how far a replica is behind its cluster: the time from hearing that a slot is chosen to executing it. A call
// here waits about that long. Slots would be no measure, since one may take a microsecond or a minute.

import type { Slot } from "../../../paxos/terms/ballot.js";
import { REPLICA, say, type Words } from "../../faults/sentence.js";

/** A replica is far behind when its calls time out, but with a lag of at least and at most this. */
const FAR_BEHIND_MS = { min: 2000, max: 5000 };
/** It must do much better than that before it counts as having caught up, so that its readiness does not flap. */
const CAUGHT_UP_MS = 1000;

const FAR_BEHIND = say`this ${REPLICA} is far behind the others, so its calls time out until it has caught up: check its disk and its network`;

export interface LagPorts {
  readonly requestTimeoutMs: number;
  now(): number;
  /** For how long one message has blocked the link from the leader. Meanwhile it cannot hear what is chosen. */
  blockedMs(): number;
  onCaughtUp(): void;
}

export class Lag {
  readonly #ports: LagPorts;
  readonly farBehindMs: number;
  /** The slot that is being timed, and since when. Null while nothing is left to execute. */
  private goal: { readonly slot: Slot; readonly since: number } | null = null;
  /** How long the goal before it took. A replica that has just started has yet to show that it keeps up. */
  private lastMs = Number.POSITIVE_INFINITY;
  #isFarBehind = false;

  constructor(ports: LagPorts) {
    this.#ports = ports;
    this.farBehindMs = Math.min(Math.max(ports.requestTimeoutMs, FAR_BEHIND_MS.min), FAR_BEHIND_MS.max);
  }

  get ms(): number {
    return Math.max(this.lastMs, this.goal === null ? 0 : this.#ports.now() - this.goal.since);
  }

  /** Null unless this replica is far behind. */
  get reason(): Words | null {
    return this.#isFarBehind ? FAR_BEHIND : null;
  }

  /** Call this after every turn, and whenever the executor has run. `dueUpTo` is what it should have executed. */
  follow(appliedUpTo: Slot, dueUpTo: Slot): void {
    if (this.#ports.blockedMs() >= this.farBehindMs) {
      this.#isFarBehind = true;
      return;
    }
    const goal = this.goal;
    if (appliedUpTo >= dueUpTo) {
      this.goal = null;
      this.#reached(0);
      return;
    }
    const now = this.#ports.now();
    if (goal !== null && appliedUpTo < goal.slot) {
      this.#isFarBehind ||= now - goal.since >= this.farBehindMs;
      return;
    }
    this.goal = { slot: dueUpTo, since: now };
    if (goal !== null) this.#reached(now - goal.since);
  }

  #reached(ms: number): void {
    this.lastMs = ms;
    if (!this.#isFarBehind || ms > CAUGHT_UP_MS) return;
    this.#isFarBehind = false;
    this.#ports.onCaughtUp();
  }
}
