// Which of the other members may own the volume, and which run with `--never-own` (M24). A member that has not answered
// yet, or that has release 0.9.0, counts as a candidate. One that falls silent keeps its last answer.
import type { CancelSignal } from "../../base/cancel.js";
import { sleep } from "../../base/wait.js";
import { askBriefly, type OrderPorts } from "./switchover.js";

/** The answer changes only when a supervisor restarts. */
export const CANDIDATE_CHECK_MS = 5000;

export class Candidates {
  readonly #ports: OrderPorts;
  readonly #neverOwning = new Set<number>();

  constructor(ports: OrderPorts) {
    this.#ports = ports;
  }

  get others(): number[] {
    return this.#otherMembers.filter((id) => !this.#neverOwning.has(id));
  }

  /** A cluster that is meant to have one machine lacks nothing. */
  get areLacking(): boolean {
    const needsAnother = this.#otherMembers.length > 0 || this.#ports.settings.neverOwns;
    return needsAnother && this.others.length === 0;
  }

  async watch(signal: CancelSignal): Promise<void> {
    for (; !signal.aborted; await sleep(this.#ports.clock, CANDIDATE_CHECK_MS, signal))
      await Promise.all(this.#otherMembers.map((id) => this.mayOwn(id)));
  }

  /** Asks that member now. */
  async mayOwn(member: number): Promise<boolean> {
    const report = await askBriefly(this.#ports, member, { kind: "report" });
    if (report?.neverOwns) this.#neverOwning.add(member);
    else if (report !== null) this.#neverOwning.delete(member);
    return !this.#neverOwning.has(member);
  }

  get #otherMembers(): number[] {
    const { peers } = this.#ports;
    return peers.members().flatMap(({ id }) => (id === peers.self ? [] : id));
  }
}
