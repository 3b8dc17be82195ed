// A run without supervisors: the machines take the volume from each other at any moment, and predecessors go on for as
// long as they can. The safety of the files must rest on the epoch alone (M4).
//
// Disks fill up, and each new owner also runs the rules of `synod check`. Programs punch holes, and save files again
// while they list their directory.
import assert from "node:assert/strict";
import { untilMended } from "../database/machine-checks.js";
import { Owner } from "./owner.js";
import type { Stage } from "./stage.js";
import { describeMount } from "./survival.js";

const FAULTS = 4;
/** An owner rests after so many, because faults may take a minute. */
const MAX_ACTIONS = 150;
/** On a calm cluster, a change is committed well within this time, although nobody asks for that. */
const UNASKED_MS = 3000;

export class TakeoverRun {
  readonly #stage: Stage;
  readonly #owners: Owner[] = [];
  #isCalm = false;

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  async all(): Promise<void> {
    await Promise.all([this.#disturb(), this.#changeOwners()]);
    await untilMended(this.#stage.world, () => {});
    await this.#finish();
  }

  async #disturb(): Promise<void> {
    for (let i = 0; i < FAULTS; i += 1) {
      await this.#stage.world.sleep(this.#stage.dice.below(500));
      await this.#stage.faults.some();
    }
    this.#isCalm = true;
  }

  async #changeOwners(): Promise<void> {
    while (!this.#isCalm) {
      const owner = await this.#takeOver();
      void owner?.during(() => this.#keepActing(owner));
      void owner?.during(() => this.#keepSyncing(owner));
      await Promise.race([
        this.#stage.world.sleep(this.#stage.dice.pick([300, 2000, 8000])),
        ...(owner ? [owner.ended] : []),
      ]);
    }
  }

  async #keepActing(owner: Owner): Promise<void> {
    const dice = this.#stage.dice.fork("pauses");
    const program = owner.program!;
    for (let i = 0; i < MAX_ACTIONS && !this.#isCalm && !owner.isOver; i += 1) {
      if (dice.chance(program.isDiskFull ? 0.1 : 0.02)) program.isDiskFull = !program.isDiskFull;
      await program.act();
      if (dice.chance(0.3)) await this.#stage.world.sleep(dice.pick([0.5, 5, 150]));
    }
  }

  async #keepSyncing(owner: Owner): Promise<void> {
    const dice = this.#stage.dice.fork("syncs");
    while (!this.#isCalm && !owner.isOver) {
      await this.#stage.world.sleep(dice.pick([1, 20, 400]));
      await owner.program!.sync();
    }
  }

  /** Resolves with null unless some machine has become the owner, and has compared the files. */
  async #takeOver(): Promise<Owner | null> {
    const world = this.#stage.world;
    if (world.serving.length === 0) return null;
    const life = this.#stage.dice.pick(world.serving);
    const earlier = [...this.#owners];
    const owner = new Owner(this.#stage.hosts.get(life.id)!, this.#stage.sizes, this.#stage.reach, (error) =>
      world.fail(error),
    );
    this.#owners.push(owner);
    owner.onTransaction = () => {
      for (const each of earlier) each.isChallenged = true;
    };
    const upgrades = this.#stage.dice.chance(0.6);
    const kernel = await owner.during(() => owner.takeOver(`run ${this.#owners.length}`, upgrades));
    if (kernel !== null) await owner.during(() => owner.checkTables());
    const found = kernel && (await owner.during(() => describeMount(kernel)));
    if (kernel === null || found === null) return null;
    owner.program = this.#stage.survival.successorOn(kernel, found);
    return owner;
  }

  async #finish(): Promise<void> {
    const world = this.#stage.world;
    const first = await this.#calmOwner();
    for (let i = 0; i < 20; i += 1) await first.during(() => first.program!.act());
    await world.sleep(UNASKED_MS);
    const second = await this.#calmOwner();
    const kept = this.#stage.survival.survived.get(first.program!);
    assert.equal(
      kept,
      first.program!.history.length - 1,
      "commitsUnasked: a change is lost after seconds of calm",
    );
    await second.during(() => second.program!.removeEverything());
    for (let waitedMs = 0; (await second.rowCounts()) !== "1,0,0"; waitedMs += 500) {
      assert.ok(waitedMs < 20_000, "leavesNothing: an empty volume has more rows than its root");
      await world.sleep(500);
    }
  }

  /** A read may lag by `maxAgeMs`, so the first attempt can be refused. */
  async #calmOwner(): Promise<Owner> {
    const owner =
      (await this.#takeOver()) ?? (await this.#stage.world.sleep(1500).then(() => this.#takeOver()));
    assert.ok(owner !== null, "takesOver: no machine of a calm cluster becomes the owner");
    return owner;
  }
}
