// Finds out whether this machine can pass its clients on to the owner, before a client has to find that out (M18).
import type { Clock } from "../../base/clock.js";
import { sleep } from "../../base/wait.js";
import type { Forwarder, RelayProblems } from "../../volume/forward/forwarder.js";

const PROBE_MS = 3000;
/** While nothing is wrong and the owner stays. Each probe costs both machines a handshake of TLS. */
const CALM_PROBE_MS = 10_000;

export class RelayCheck {
  readonly #forwarder: Forwarder;
  readonly #clock: Clock;
  #problems: RelayProblems = { claim: null, unreachable: null, mismatch: null };

  constructor(forwarder: Forwarder, clock: Clock) {
    this.#forwarder = forwarder;
    this.#clock = clock;
  }

  /** What was found with a former owner says nothing about its successor. */
  get unreachable(): string | null {
    return this.#problems.claim === this.#forwarder.ownerClaim ? this.#problems.unreachable : null;
  }

  /** It is only an alarm, because a rolling restart that adds a port passes through it. */
  get mismatch(): string | null {
    return this.#problems.mismatch;
  }

  /** One failure may be of an owner that has just died. */
  async watch(): Promise<never> {
    for (let last = this.#problems; ;) {
      const found = await this.#forwarder.probe();
      const ifRepeated = (name: "unreachable" | "mismatch"): string | null =>
        found.claim === last.claim && found[name] === last[name] ? found[name] : null;
      this.#problems = {
        claim: found.claim,
        unreachable: ifRepeated("unreachable"),
        mismatch: ifRepeated("mismatch"),
      };
      const isCalm = found.claim === last.claim && found.unreachable === null && found.mismatch === null;
      last = found;
      await sleep(this.#clock, isCalm ? CALM_PROBE_MS : PROBE_MS);
    }
  }
}
