// What happens to the processes, disks and links of a cluster with pages. Each fault is over when its promise resolves.
//
// The faults are power failures at a random write of a save or a recovery, which leave a sector of garbage; kills,
// stalls, cuts and lossy links; full disks, also for overwrites; and damage in any file of one replica's pages. An
// operator replaces running and dead members, or adds one and removes another, and the new member may crash while it
// catches up. Machines lose their disks, and the next release rolls through them. Seven in ten clusters use discovery,
// and in a quarter one member is a witness. Three in ten start from an imported file, sometimes with a crash during the
// import.

import assert from "node:assert/strict";
import { BLOCK_BYTES } from "../../src/database/blocks/blocks.js";
import type { Entry } from "../../src/database/blocks/changes/entry.js";
import { GENESIS_NAME } from "../../src/library/wal/identity.js";
import { FOLDER } from "../../test/support/page-disk.js";
import type { Dice } from "../dice.js";
import { injects } from "../search/current-run.js";
import { cutOff, loseMessages, pause, rollUpgrade } from "../world/faults.js";
import { Operator } from "./operator.js";
import type { DatabaseCluster } from "./world/cluster.js";
import { type DatabaseMachine, REQUEST_TIMEOUT_MS } from "./world/machine.js";

export const FAULT_SITUATIONS = [
  "a power failure tears the file",
  "a power failure tears a journal",
  "a power failure tears a head",
  "a recovery is interrupted",
  "a disk is full",
  "an overwrite finds no space",
  "an import is interrupted",
  "a running member is replaced",
  "a dead member is replaced",
  "a witness is replaced",
  "a machine loses its disk",
  "a member takes the place of its lost disk by itself",
  "an imported database is joined through discovery",
  "a cluster is upgraded while it serves",
  "a new member crashes",
  "a cluster grows and shrinks",
  "the leader is removed",
] as const;

type Reach = (situation: (typeof FAULT_SITUATIONS)[number]) => void;

export class Faults {
  readonly #world: DatabaseCluster;
  readonly #dice: Dice;
  readonly #reach: Reach;
  readonly #operator: Operator;
  /** Only one replica ever loses its state. */
  readonly #rotting: number;
  hasFilledDisk = false;

  constructor(world: DatabaseCluster, dice: Dice, reach: Reach) {
    this.#world = world;
    this.#dice = dice;
    this.#reach = reach;
    this.#operator = new Operator(world);
    this.#rotting = 1 + dice.below(world.site.settings.witness === undefined ? 3 : 2);
  }

  /** Call this when the first members have just been started. */
  async whileForming(): Promise<void> {
    const world = this.#world;
    if (world.site.settings.discovers && world.disk(1).memory.has(GENESIS_NAME))
      this.#reach("an imported database is joined through discovery");
    if (!this.#dice.chance(0.5) || !injects("a crash while the cluster forms")) return;
    const id = this.#dice.pick(world.ids);
    await this.#endAtSomeWrite(id, 60);
    if (world.disk(id).memory.has("restoring")) this.#reach("an import is interrupted");
    world.start(id);
  }

  some(): Promise<unknown> {
    const dice = this.#dice;
    const { ids, leader, site } = this.#world;
    const id = dice.decide("aimsAtLeader", 0.3) ? leader || ids[0]! : dice.pick(ids);
    const machine = this.#world.machine(id);
    const faults = {
      crash: () => this.#crash(id),
      blackout: () => Promise.all(ids.map((each) => this.#crash(each))),
      close: () => this.#close(id),
      stall: () => pause(site, machine, this.#drawMs()),
      cut: () =>
        dice.chance(0.3)
          ? loseMessages(site, machine, this.#drawMs())
          : cutOff(site, [machine], this.#drawMs()),
      loseCommit: () => this.#loseCommit(),
      catchUp: () => this.#catchUpBetweenPieces(id),
      fill: () => Promise.all((dice.chance(0.3) ? ids : [id]).map((each) => this.#fill(each))),
      refuse: () => this.#refuseWrites(id),
      damage: () => this.#damage(this.#rotting),
      replace: () => this.#replace(machine),
      loseDisk: () => this.#loseDisk(machine),
      upgrade: () => this.upgrade(),
      resize: () => this.#growAndShrink(id),
    };
    const kind = dice.chooseWeighted("fault", {
      crash: 6,
      blackout: 2,
      close: 1,
      stall: 1,
      cut: 2,
      loseCommit: 4,
      catchUp: 2,
      fill: 3,
      refuse: 2,
      damage: ids.includes(this.#rotting) ? 2 : 0,
      replace: 1.5,
      loseDisk: this.#mayLose(id) ? 1.5 : 0,
      upgrade: this.#isUpgraded ? 0 : 6,
      resize: 0.5,
    });
    return injects(`${kind}, aimed at replica ${id}`) ? faults[kind]() : Promise.resolve();
  }

  get #isUpgraded(): boolean {
    const { machines, settings } = this.#world.site;
    return machines.every(({ version }) => version === settings.versions[1]);
  }

  /** As the manual says, each machine is ready before the next one has its turn. */
  async upgrade(): Promise<void> {
    const world = this.#world;
    const machines = world.ids.map((id) => world.machine(id));
    const isReady = (id: number): boolean => world.life(id).replica.leader !== 0;
    const old = await rollUpgrade(world.site, machines, {
      before: () => world.time.until(() => world.ids.every(isReady)),
      restart: ({ number }) => this.#close(number),
    });
    if (old.length > 0) this.#reach("a cluster is upgraded while it serves");
  }

  /** Beside a damaged replica, it may have the only sound state. */
  #mayLose(id: number): boolean {
    return [...this.#world.damaged].every((damaged) => damaged === id);
  }

  /** The machine comes back with its name and address. To the checks it is another one, since it remembers nothing. */
  async #loseDisk(machine: DatabaseMachine): Promise<void> {
    const world = this.#world;
    const member = await this.#operator.memberOf(machine);
    machine.tell("* loses its disk");
    world.retire(machine.number);
    await this.#addMember(world.add(machine), member);
    await this.#operator.untilGone(member);
    this.#reach("a machine loses its disk");
    if (world.site.settings.discovers) this.#reach("a member takes the place of its lost disk by itself");
    if (machine.isWitness) this.#reach("a witness is replaced");
  }

  async #replace(machine: DatabaseMachine): Promise<void> {
    const world = this.#world;
    const { number: id, isWitness } = machine;
    const { discovers } = world.site.settings;
    // Discovery knows the witness by its name.
    if (discovers && isWitness) return this.#mayLose(id) ? this.#loseDisk(machine) : undefined;
    const isDead = this.#dice.chance(0.5) && this.#mayLose(id);
    const member = await this.#operator.memberOf(machine);
    world.leaving.add(id);
    if (isDead) world.retire(id);
    await this.#addMember(world.add(), member);
    if (discovers) await this.#operator.remove(member);
    await this.#operator.untilGone(member);
    world.retire(id);
    this.#reach(isDead ? "a dead member is replaced" : "a running member is replaced");
    if (isWitness) this.#reach("a witness is replaced");
  }

  async #growAndShrink(leaving: number): Promise<void> {
    const world = this.#world;
    const member = await this.#operator.memberOf(world.machine(leaving));
    await this.#addMember(world.add());
    await this.#last();
    if (leaving === world.leader) this.#reach("the leader is removed");
    world.leaving.add(leaving);
    await this.#operator.remove(member);
    await this.#operator.untilGone(member);
    world.retire(leaving);
    this.#reach("a cluster grows and shrinks");
  }

  async #addMember(machine: DatabaseMachine, replaces?: number): Promise<void> {
    await this.#operator.add(machine, replaces);
    if (this.#dice.chance(0.4)) {
      await this.#endAtSomeWrite(machine.number, 80);
      this.#reach("a new member crashes");
      machine.start();
    }
    await this.#operator.untilVoter(machine, replaces);
  }

  #drawMs(): number {
    return this.#dice.pick([20, 200, 700, 1500]);
  }

  #last(): Promise<void> {
    return this.#world.sleep(this.#drawMs());
  }

  async #crash(id: number): Promise<void> {
    await this.#endAtSomeWrite(id);
    await this.#last();
    this.#world.start(id);
    if (this.#dice.chance(0.5)) return;
    await this.#endAtSomeWrite(id);
    if (!this.#world.life(id).replica.hasMachine) this.#reach("a recovery is interrupted");
    this.#world.start(id);
  }

  /** A save takes a millisecond, so a crash at a random time would seldom hit one. */
  async #endAtSomeWrite(id: number, maxWrites = 25): Promise<void> {
    const { disk, ended } = this.#world.life(id);
    let left = this.#dice.below(maxWrites);
    disk.beforeChange = () => {
      left -= 1;
      if (left < 0) this.#end(id);
    };
    await Promise.race([ended, this.#world.sleep(600)]);
    if (this.#world.life(id).process.isAlive) this.#end(id);
  }

  #end(id: number): void {
    if (this.#dice.chance(0.25)) {
      this.#world.kill(id);
      return;
    }
    const torn = this.#world.crash(id) ?? "";
    if (torn.endsWith(".pages")) this.#reach("a power failure tears the file");
    if (torn.includes(".journal")) this.#reach("a power failure tears a journal");
    if (torn.endsWith(".head")) this.#reach("a power failure tears a head");
  }

  async #close(id: number): Promise<void> {
    const { replica, disk } = this.#world.life(id);
    await replica.close();
    assert.equal(disk.openFiles, 0, "leavesNothing: files are open after close");
    this.#world.kill(id);
    await this.#last();
    this.#world.start(id);
  }

  /** A writer is cut off just as its commit sets out, until another has taken its place. */
  async #loseCommit(): Promise<void> {
    const isOfSchema = this.#dice.chance(0.5);
    await this.#beforeProposal(
      (entry) => entry.kind === "commit" && (entry.tables === null || !isOfSchema),
      async (id) => void this.#world.sleep(this.#dice.pick([0, 0.6])).then(() => this.#world.isolate(id)),
    );
    await this.#world.sleep(this.#dice.pick([0.8, 1.1, 1.1]) * REQUEST_TIMEOUT_MS);
    this.#world.heal();
  }

  /** Later entries overtake a commit, and its replica may die before it has sent it. */
  async delayCommits(): Promise<void> {
    const isOfRows = (entry: Entry): boolean =>
      entry.kind === "commit" && entry.tables !== null && entry.number === 0;
    for (let i = 0; i < 3; i += 1)
      await this.#beforeProposal(isOfRows, () => this.#world.sleep(this.#dice.pick([5, 50, 700])));
    let victim = 0;
    await this.#beforeProposal(isOfRows, (id) => {
      victim = id;
      return this.#world.sleep(100);
    });
    if (victim === 0) return;
    this.#world.kill(victim);
    await this.#last();
    this.#world.start(victim);
  }

  /** A replica that has been away for long comes back in the middle of a large transaction. */
  async #catchUpBetweenPieces(id: number): Promise<void> {
    this.#world.kill(id);
    await this.#world.sleep(2000);
    await this.#beforeProposal(
      (entry) => entry.kind !== "abort" && entry.number > 0,
      () => {
        this.#world.start(id);
        return this.#world.sleep(500);
      },
    );
    if (!this.#world.life(id).process.isAlive) this.#world.start(id);
  }

  /** If a replica proposes a fitting entry within a second, that waits for `act`. */
  async #beforeProposal(fits: (entry: Entry) => boolean, act: (id: number) => Promise<void>): Promise<void> {
    let isArmed = true;
    const acted = new Promise<void>((resolve) => {
      for (const { id, replica } of this.#world.serving) {
        const propose = replica.propose.bind(replica);
        replica.propose = (entry) => {
          if (!isArmed || !fits(entry)) return propose(entry);
          isArmed = false;
          return act(id)
            .then(resolve)
            .then(() => propose(entry));
        };
      }
    });
    await Promise.race([acted, this.#world.sleep(1000)]);
    isArmed = false;
  }

  async #fill(id: number): Promise<void> {
    const { memory } = this.#world.disk(id);
    this.hasFilledDisk = true;
    memory.quota = memory.used + this.#dice.pick([-40, 0, 4, 30]) * BLOCK_BYTES;
    await this.#last();
    if (this.#world.life(id).replica.lackOfSpace !== null) this.#reach("a disk is full");
    if (this.#dice.chance(0.3)) {
      await (this.#dice.chance(0.5) ? this.#close(id) : this.#crash(id));
      await this.#last();
    }
    memory.quota = Number.POSITIVE_INFINITY;
  }

  async #refuseWrites(id: number): Promise<void> {
    const { disk } = this.#world.life(id);
    this.hasFilledDisk = true;
    const kind = this.#dice.pick([".pages", ".sums", ".sums", ".journal", ".intent", ".head"]);
    disk.refusesWrite = (path) => {
      const isRefused = path.includes(kind) && this.#dice.chance(0.5);
      if (isRefused && path.endsWith(".sums")) this.#reach("an overwrite finds no space");
      return isRefused;
    };
    await this.#last();
    disk.refusesWrite = () => false;
  }

  async #damage(id: number): Promise<void> {
    const dice = this.#dice;
    const { memory } = this.#world.disk(id);
    const ending = dice.decide("damagesPages", 0.5) ? ".pages" : "";
    const paths = memory
      .names()
      .filter((path) => path.startsWith(FOLDER) && path.endsWith(ending) && memory.bytesOf(path).length > 0);
    if (paths.length === 0) return;
    this.#world.damaged.add(id);
    const path = dice.pick(paths);
    const bytes = memory.bytesOf(path);
    // Most files have only padding after their first bytes.
    const at = dice.below(dice.pick([Math.min(40, bytes.length), bytes.length]));
    const block = at - (at % BLOCK_BYTES);
    const kind = dice.chooseWeighted("damage", { flip: 4, zeros: 1, misplace: 1, unreadable: 1 });
    if (kind === "flip") bytes[at]! ^= 1 << dice.below(8);
    else if (kind === "zeros") bytes.fill(0, block, block + BLOCK_BYTES);
    else if (kind === "misplace") bytes.copyWithin(0, block, block + BLOCK_BYTES);
    else memory.loseSectors(path, at, at + 1);
    if (dice.decide("restartsDamaged", 0.3)) {
      this.#world.kill(id);
      this.#world.start(id);
    }
    await this.#last();
  }
}
