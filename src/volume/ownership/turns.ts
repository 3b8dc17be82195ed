// When the volume needs another owner, the turn goes to the fit machine whose last failure is oldest (M8).
// Without this order, two flawed machines could pass the command back and forth while a sound one stands by.
import type { Candidates } from "./candidates.js";
import type { Answers } from "./peers.js";
import type { OwnerEvent } from "./ports.js";
import { askBriefly, type OrderPorts } from "./switchover.js";

const FAILED_TERMS: readonly OwnerEvent["kind"][] = ["mountFailed", "leftBehind", "gaveUp", "handsOver"];

export class Turns {
  readonly #ports: OrderPorts;
  readonly #candidates: Candidates;
  /** Null if nothing has failed here since this supervisor started. */
  #failedAt: number | null = null;

  constructor(ports: OrderPorts, candidates: Candidates) {
    this.#ports = ports;
    this.#candidates = candidates;
  }

  /** A flaw of a machine can end a term in any phase, so not only the failures of the command count. */
  note(event: OwnerEvent): void {
    const isFailure = event.kind === "ended" ? event.hasFailed : FAILED_TERMS.includes(event.kind);
    if (isFailure) this.#failedAt = this.#ports.clock.now();
  }

  /** It is an age, because the machines' clocks differ. */
  answer(): Answers["lastFailure"] {
    return { ageMs: this.#failedAt === null ? null : this.#ports.clock.now() - this.#failedAt };
  }

  /** For an owner that chooses a successor. Those that do not answer, as with release 0.9.0, come last. */
  async othersInOrder(): Promise<number[]> {
    const aged = await Promise.all(
      this.#candidates.others.map(async (id) => {
        const failure = await askBriefly(this.#ports, id, { kind: "lastFailure" });
        return { id, ageMs: failure === null ? 0 : (failure.ageMs ?? Number.MAX_VALUE) };
      }),
    );
    return aged.sort((a, b) => b.ageMs - a.ageMs).map(({ id }) => id);
  }

  /** Whether another machine goes first. A lost owner is not asked, since its silence would delay the failover. */
  async isAnotherFirst(lostOwner: number | null): Promise<boolean> {
    const { clock, peers } = this.#ports;
    const failedAt = this.#failedAt;
    if (failedAt === null) return false;
    const others = this.#candidates.others.filter((id) => id !== lostOwner && peers.isConnected(id));
    const goFirst = await Promise.all(
      others.map(async (id) => {
        const failure = await askBriefly(this.#ports, id, { kind: "lastFailure" });
        return failure !== null && (failure.ageMs === null || failure.ageMs > clock.now() - failedAt);
      }),
    );
    return goFirst.includes(true);
  }
}
