// Finds out whether a majority has lost sight of the owner (M7). Each supervisor keeps asking all others whether they
// hold or await the lease, and tells whoever asks whether it has heard a yes lately.
import { every } from "../../base/wait.js";
import type { Answers } from "./peers.js";
import type { SupervisorPorts } from "./ports.js";

export const ASK_MS = 100;
/** An owner is missed after this time at the earliest, and a report of that counts for as long. */
const SILENCE_MS = 1000;
/** An operator who gives a long timeout expects pauses, and a takeover would cost that whole timeout (M21). */
const SILENCES_PER_TIMEOUT = 5;

export class OwnerWatch {
  readonly #ports: Pick<SupervisorPorts, "clock" | "peers" | "settings">;
  readonly #isOwner: () => boolean;
  /** A supervisor that has just started has not listened for long enough. */
  #heardAt: number;
  /** When each member has last said that it misses the owner, unless it has said something else since. */
  readonly #missedAt = new Map<number, number>();
  /** A slow member gets one question at a time. */
  readonly #asked = new Set<number>();
  readonly stop: () => void;

  constructor(
    ports: Pick<SupervisorPorts, "clock" | "peers" | "settings">,
    isOwner: () => boolean,
    onBroken: (error: unknown) => void,
  ) {
    this.#ports = ports;
    this.#isOwner = isOwner;
    this.#heardAt = ports.clock.now();
    this.stop = every(ports.clock, ASK_MS, () => {
      if (isOwner()) this.noteOwner();
      for (const { id } of ports.peers.members()) this.#ask(id).catch(onBroken);
    });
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

  get #missesOwner(): boolean {
    const { clock, settings } = this.#ports;
    return (
      clock.now() >= this.#heardAt + Math.max(SILENCE_MS, settings.failoverTimeoutMs / SILENCES_PER_TIMEOUT)
    );
  }

  async #ask(member: number): Promise<void> {
    const { clock, peers } = this.#ports;
    if (member === peers.self || this.#asked.has(member)) return;
    this.#asked.add(member);
    const answer = await peers.ask(member, { kind: "watch" });
    this.#asked.delete(member);
    if (answer === "isOwner") this.noteOwner();
    if (answer === "missesOwner") this.#missedAt.set(member, clock.now());
    else this.#missedAt.delete(member);
  }
}
