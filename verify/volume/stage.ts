// What both kinds of run of the search `volume` share: the database's cluster, its faults, and the checks of survival.
import assert from "node:assert/strict";
import type { VolumeSizes } from "../../src/volume/files/sizes.js";
import { Faults } from "../database/faults.js";
import { tinySizes } from "../database/tiny-sizes.js";
import { DatabaseCluster } from "../database/world/cluster.js";
import { type Dice, streamOf } from "../dice.js";
import { type Host, launch } from "./machines.js";
import { WRITE_STEP_BYTES } from "./program.js";
import type { Reach } from "./situations.js";
import { type Past, Survival } from "./survival.js";

export const ROOMY_BYTES = 1 << 30;
/** The thin links here are slower than real ones, on which the real size also takes less than a second. */
const CATCH_UP_BYTES = 32 << 10;
const LOOK_MS = 200;

export interface Backup {
  readonly bytes: Uint8Array;
  readonly slot: number;
  /** It must have one of these states. */
  readonly past: Past;
}

export class Stage {
  readonly reached = new Set<string>();
  readonly reach: Reach = (situation) => void this.reached.add(situation);
  readonly dice: Dice;
  readonly isSupervised: boolean;
  readonly world: DatabaseCluster;
  readonly faults: Faults;
  readonly sizes: VolumeSizes;
  readonly survival: Survival;
  /** The latest life of each machine. */
  readonly hosts = new Map<number, Host>();
  onLaunch = (_host: Host): void => {};

  /** With `backup`, it is the stage after an import or a disaster, on new machines. Each has its own `suffix`. */
  constructor(seed: number, backup?: Backup, suffix = "") {
    const dice = streamOf(seed, `workload${suffix}`);
    this.dice = dice;
    this.isSupervised = backup !== undefined || dice.decide("isSupervised", 0.6);
    this.sizes = {
      batchBytes: dice.pick([2000, 10_000, 50_000]),
      writeStepBytes: WRITE_STEP_BYTES,
      cachedBytes: dice.pick([0, 10_000, 100_000]),
      stepChunks: dice.pick([1, 2, 5]),
      reservedBytes: 1000,
    };
    this.world = new DatabaseCluster({
      dice: streamOf(seed, `cluster${suffix}`),
      imported: backup,
      // `synod run` has no witness.
      hasWitness: !this.isSupervised && dice.decide("hasWitness", 0.25),
      sizes: tinySizes(dice.fork("sizes")),
      catchUpBytes: CATCH_UP_BYTES,
      backups: undefined,
      launch: (process) => {
        const host = launch(this.world, process, dice.fork(`threads ${process.id}`));
        this.hosts.set(process.id, host);
        this.onLaunch(host);
        return host.life;
      },
    });
    // The database's own search has to reach the situations of its faults.
    this.faults = new Faults(this.world, dice.fork("faults"), () => {});
    this.survival = new Survival(dice.fork("programs"), this.reach, backup?.past);
  }

  /** Fails with `otherwise` unless the condition holds within that time. */
  async until(isTrue: () => boolean, maxMs: number, otherwise: string): Promise<void> {
    const { world } = this;
    for (const deadline = world.time.now() + maxMs; !isTrue(); await world.sleep(LOOK_MS))
      assert.ok(world.time.now() < deadline, otherwise);
  }
}
