// The archive in a product's search. The run's own cluster archives its log beside all its other features and faults.
// Afterwards that archive is rewound, and the run's commands go to the clusters of a careless operator.

import type { Clock } from "../../src/base/clock.js";
import type { BackupMedium } from "../../src/library/node/backup/medium.js";
import type { BackupPlan } from "../../src/library/node/backup/plan.js";
import { type Dice, streamOf } from "../dice.js";
import { drawPlan, operateCarelessly } from "./careless-operator.js";
import { Past } from "./past.js";
import type { Subject } from "./rewinds.js";
import { Rewinds } from "./rewinds.js";
import type { ArchiveSituation } from "./situations.js";
import { SimStore } from "./store.js";

export class ArchiveCheck {
  readonly past = new Past("the run's cluster");
  readonly store: SimStore;
  readonly plan: BackupPlan;
  /** Whether the run's own cluster archives. In other runs, nothing holds its log back. */
  readonly isOn: boolean;
  readonly #seed: number;
  readonly #dice: Dice;

  constructor(seed: number) {
    this.#seed = seed;
    this.#dice = streamOf(seed, "archive");
    this.store = new SimStore(this.#dice);
    this.isOn = this.#dice.chance(0.6);
    this.plan = drawPlan(this.#dice, [4000, 30_000]);
  }

  mediumOf(clock: Clock): BackupMedium {
    return this.store.mediumOf(this.past, clock);
  }

  /** Call this when the run is over. Rejects at a violation. */
  async finish(subject: Subject, options: { hasRightClocks: boolean }): Promise<ArchiveSituation[]> {
    const { commands } = this.past;
    await new Rewinds(subject, this.store, this.#dice, options.hasRightClocks).check();
    const reached = commands.length === 0 ? [] : await operateCarelessly(this.#seed, subject, commands);
    return [...this.store.reached, ...reached];
  }
}
