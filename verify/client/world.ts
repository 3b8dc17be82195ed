// The cluster of one run, what it has really done, and the situations that the run has reached.

import { Dice } from "../dice.js";
import { Truth } from "../server/checks/truth.js";
import { RunLog } from "../world/run-log.js";
import { drawSettings, type Settings } from "../world/settings.js";
import { Site } from "../world/site.js";
import type { Situation } from "./situations.js";

/** All keys that clients read and watch begin with this. */
export const PREFIX = "a/k";
/** The first key after those. */
export const PREFIX_END = "a/l";

export class World {
  readonly log: RunLog;
  readonly dice: Dice;
  readonly site: Site;
  readonly truth: Truth;
  readonly reached = new Set<Situation>();

  constructor(seed: number) {
    this.log = new RunLog();
    this.dice = new Dice(seed);
    const drawn = drawSettings(this.dice.fork("settings"));
    // Clients have a fixed list of endpoints, so members keep their addresses.
    const settings: Settings = {
      ...drawn,
      discovers: false,
      replaceAfterMs: undefined,
      hasUserLimits: false,
      quotaBytes: 0,
      backupMs: 0,
    };
    this.log.tell("-", JSON.stringify(settings));
    this.truth = new Truth(this.log, settings);
    this.site = new Site(this.log, this.dice.fork("site"), settings, {
      follow: (name, store) => this.truth.follow(name, store),
      backupDirectory: () => {
        throw new Error("this cluster saves no backups");
      },
    });
  }

  someKey(): string {
    return `${PREFIX}${this.dice.below(6)}`;
  }

  /** One that no other write has. */
  newValue(): string {
    return this.dice.hex(7);
  }
}
