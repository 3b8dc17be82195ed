// Finds out whether a majority has lost sight of the owner (M7). A standby asks the owner whether it still holds or
// awaits the lease, and all others unless that says yes. It tells whoever asks whether it has heard a yes lately.
import { repeat } from "../../base/wait.js";
import type { Answers } from "./peers.js";
import type { Settings, SupervisorPorts } from "./ports.js";

export const ASK_MS = 100;
/** While the owner answers, it is asked only this often. Questions are most of what an idle supervisor does. */
const CALM_ASK_MS = 250;
/** An owner is missed after this time at the earliest, and a report of that counts for as long. */
const SILENCE_MS = 1000;
/** An operator who gives a long timeout expects pauses, and a takeover would cost that whole timeout (M21). */
const SILENCES_PER_TIMEOUT = 5;

export interface WatchPorts extends Pick<SupervisorPorts, "clock" | "peers"> {
  readonly settings: Pick<Settings, "failoverTimeoutMs">;
}

export class OwnerWatch {
  readonly #ports: WatchPorts;
  readonly #isOwner: () => boolean;
  /** A supervisor that has just started has not listened for long enough. */
  #heardAt: number;
  /** When each member has last said that it misses the owner, unless it has said something else since. */
  readonly #missedAt = new Map<number, number>();
  /** A slow member gets one question at a time. */
  readonly #asked = new Set<number>();
  /** The member that has last said yes, unless it has said something else since, or has been silent. */
  #owner: number | null = null;
  /** When that member got the question that it has not answered yet. It cannot be blamed for the time before. */
  #askedOwnerAt = Number.NEGATIVE_INFINITY;
  /** The member whose last answer was a yes. Unlike `#owner`, it stays while that member is silent. */
  #lastOwner: number | null = null;
  /** When a slow message to or from that member was last known to make progress. */
  #carriedAt = Number.NEGATIVE_INFINITY;
  /** It is called when `owner` has become null. */
  onDoubt = (): void => {};
  readonly stop: () => void;

  constructor(ports: WatchPorts, isOwner: () => boolean, onBroken: (error: unknown) => void) {
    this.#ports = ports;
    this.#isOwner = isOwner;
    this.#heardAt = ports.clock.now();
    this.stop = repeat(ports.clock, ASK_MS, () => {
      if (isOwner()) {
        this.noteOwner();
        return CALM_ASK_MS;
      }
      if (ports.clock.now() > this.#heardAt + CALM_ASK_MS + ASK_MS) {
        this.doubt();
        this.#checkLink().catch(onBroken);
      }
      const asked = this.#owner === null ? ports.peers.members().map(({ id }) => id) : [this.#owner];
      for (const id of asked) this.#ask(id).catch(onBroken);
      return this.#owner === null ? ASK_MS : CALM_ASK_MS;
    });
  }

  /** The member that is known to hold or await the lease. */
  get owner(): number | null {
    return this.#owner;
  }

  doubt(): void {
    if (this.#owner === null) return;
    this.#owner = null;
    this.onDoubt();
  }

  answer(): Answers["watch"] {
    if (this.#isOwner()) return "isOwner";
    return this.#missesOwner ? "missesOwner" : "hasHeard";
  }

  /** Call this for a new epoch too, because its owner may not have been asked yet. */
  noteOwner(): void {
    this.#heardAt = this.#ports.clock.now();
  }

  get hearsOwner(): boolean {
    return !this.#isOwner() && this.#ports.clock.now() < this.#heardAt + SILENCE_MS;
  }

  get isOwnerLost(): boolean {
    const { clock, peers } = this.#ports;
    const voters = peers.members().filter(({ isVoter }) => isVoter);
    const missing = voters.filter(
      ({ id }) => id === peers.self || clock.now() < (this.#missedAt.get(id) ?? -Infinity) + SILENCE_MS,
    );
    return this.#missesOwner && 2 * missing.length > voters.length;
  }

  /**
   * On a thin link, the answer may be queued behind a large commit, so the owner is not silent while that link is
   * carrying. That excuse ends after one timeout, because the replica of a stuck supervisor can keep a link busy too.
   */
  get #missesOwner(): boolean {
    const { clock, settings } = this.#ports;
    const silenceMs = Math.max(SILENCE_MS, settings.failoverTimeoutMs / SILENCES_PER_TIMEOUT);
    const silentSince = Math.max(this.#heardAt, this.#askedOwnerAt - ASK_MS);
    if (clock.now() < silentSince + silenceMs) return false;
    const isAnswerQueued = this.#lastOwner !== null && clock.now() < this.#carriedAt + silenceMs;
    return !isAnswerQueued || clock.now() >= silentSince + settings.failoverTimeoutMs;
  }

  async #checkLink(): Promise<void> {
    const { clock, peers } = this.#ports;
    if (this.#lastOwner === null) return;
    const now = clock.now();
    this.#carriedAt = now - (await peers.msSinceCarrying(this.#lastOwner));
  }

  async #ask(member: number): Promise<void> {
    const { clock, peers } = this.#ports;
    if (member === peers.self || this.#asked.has(member)) return;
    this.#asked.add(member);
    const isOfOwner = member === this.#owner;
    if (isOfOwner) this.#askedOwnerAt = clock.now();
    const answer = await peers.ask(member, { kind: "watch" });
    if (isOfOwner) this.#askedOwnerAt = Number.NEGATIVE_INFINITY;
    this.#asked.delete(member);
    if (answer === "isOwner") {
      this.noteOwner();
      this.#owner = member;
      this.#lastOwner = member;
    } else if (member === this.#lastOwner) {
      if (answer !== null) this.#lastOwner = null;
      this.doubt();
    }
    if (answer === "missesOwner") this.#missedAt.set(member, clock.now());
    else this.#missedAt.delete(member);
  }
}
