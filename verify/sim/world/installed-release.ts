// The release that is installed on a replica. In some runs, operators upgrade one replica after the other to a release
// with a newer protocol version while faults happen, and sometimes go back (V7).
import { PROTOCOL_VERSION } from "../../../src/base/protocol-versions.js";
import type { Random } from "../../../src/base/random.js";

const NEWER_VERSION = PROTOCOL_VERSION + 1;

/** How likely a replica has another release at its next start. */
const UPGRADES = 0.5;
const GOES_BACK = 0.15;

export class InstalledRelease {
  /** The newest protocol version that it knows. */
  knownVersion: number;
  /** Null: it always stays the same. */
  readonly #random: Random | null;
  #isNeeded: boolean;

  constructor(random: Random | null) {
    this.#random = random;
    this.knownVersion = PROTOCOL_VERSION;
    this.#isNeeded = false;
  }

  /** To be called before each start. */
  change(): void {
    if (this.#random === null || this.#isNeeded) return;
    const isNewer = this.knownVersion === NEWER_VERSION;
    if (this.#random.next() >= (isNewer ? GOES_BACK : UPGRADES)) return;
    this.knownVersion = isNewer ? PROTOCOL_VERSION : NEWER_VERSION;
  }

  /** The cluster uses what the older release does not know, so the operator installs the newer one for good. */
  upgrade(): void {
    this.knownVersion = NEWER_VERSION;
    this.#isNeeded = true;
  }
}
