// Tells the operator when this voter has been far behind for long, or declines to vote (P9). The cluster then has less
// protection than its size suggests, and nothing else would say how far the voter has got.
import type { Slot } from "../../../paxos/terms/ballot.js";
import { REPLICA, type Sentence, say, type Words } from "../../faults/sentence.js";
import type { EngineEvents } from "../ports.js";

const MAX_LAG_MS = 60_000;
const NEVER = Number.POSITIVE_INFINITY;

export interface LagAlarmPorts {
  readonly events: Pick<EngineEvents, "onFault">;
  /** Whether this replica is a voter that is far behind. */
  isLagging(): boolean;
  declinesVotes(): boolean;
  /** How much of another replica's state has arrived, from 0 to 1; null if none is being copied. */
  copyProgress(): number | null;
  appliedUpTo(): Slot;
  heardUpTo(): Slot;
}

export class LagAlarm {
  readonly #ports: LagAlarmPorts;
  /** Since when this voter has been far behind, and which slot it had executed then. */
  private since = NEVER;
  #firstSlot: Slot = 0;
  private isLate = false;
  private isDeclining = false;

  constructor(ports: LagAlarmPorts) {
    this.#ports = ports;
  }

  get alarms(): readonly Words[] {
    return [...(this.isLate ? [this.#lateText] : []), ...(this.isDeclining ? [this.#decliningText] : [])];
  }

  /** Call this after every turn. */
  check(now: number): void {
    const ports = this.#ports;
    const isDeclining = ports.declinesVotes();
    if (!isDeclining && !ports.isLagging()) this.since = NEVER;
    else if (this.since === NEVER) {
      this.since = now;
      this.#firstSlot = ports.appliedUpTo();
    }
    const isLate = now >= this.since + MAX_LAG_MS;
    if (isLate && !this.isLate) ports.events.onFault(this.#lateText);
    if (isDeclining && !this.isDeclining) ports.events.onFault(this.#decliningText);
    this.isLate = isLate;
    this.isDeclining = isDeclining;
  }

  get #lateText(): Sentence {
    return say`this ${REPLICA} has been far behind for more than a minute (${this.#progress}): if it gains no ground, check its link and its disk`;
  }

  get #decliningText(): Sentence {
    return say`this ${REPLICA} cannot vote until it has caught up (${this.#progress}), so writes may wait: start any voter that is down`;
  }

  /** It is in whole percent, so that the text seldom changes. */
  get #progress(): string {
    const { copyProgress, appliedUpTo, heardUpTo } = this.#ports;
    const copied = copyProgress();
    if (copied !== null) return `it has copied ${Math.floor(100 * copied)}% of the state`;
    const share = (appliedUpTo() - this.#firstSlot) / Math.max(1, heardUpTo() - this.#firstSlot);
    return `it has executed ${Math.min(99, Math.floor(100 * share))}% of the commands since it fell behind`;
  }
}
