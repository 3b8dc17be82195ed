// An operator takes snapshots of the running machines, some a moment later than the rest, and goes back to all of them.
// The earlier ones are a majority, start first, and may take writes. Nobody may then answer from a history without
// these writes (G12), and only a later one may lose its place.
import { allKnow, PROTOCOL_VERSION } from "../../src/base/protocol-versions.js";
import { OUSTED_NAME } from "../../src/library/replica/health/ousted-file.js";
import { type Dice, streamOf } from "../dice.js";
import { Machine } from "../world/machine.js";
import type { RunLog } from "../world/run-log.js";
import { drawSettings, nameOf, type Settings } from "../world/settings.js";
import type { Site } from "../world/site.js";
import { Client } from "./clients/client.js";
import { keysAt, putKey, replaceMember, siteOf } from "./side-cluster.js";

const STEP_MS = 100;
const PATIENCE_MS = 60_000;
/** The largest is more than the logs keep. */
const WRITES = [0, 1, 1, 2, 5, 40];

export function goBackToSnapshots(log: RunLog, seed: number): Promise<void> {
  return new Rollback(log, streamOf(seed, "rollback")).play();
}

class Rollback {
  readonly #site: Site;
  readonly #root: Client;
  readonly #early: Machine[];
  readonly #late: Machine[] = [];
  /** The keys that every read must find. */
  readonly #keys: string[] = [];
  /** The id that each machine has in its snapshot. */
  readonly #ids = new Map<Machine, number>();

  constructor(log: RunLog, dice: Dice) {
    const size = dice.pick([3, 3, 3, 5]);
    const settings: Settings = {
      ...drawSettings(dice),
      size,
      replaceAfterMs: undefined,
      witness: dice.decide("hasWitness", 0.3) ? nameOf(dice.below(size)) : undefined,
      versions: [PROTOCOL_VERSION, PROTOCOL_VERSION],
      quotaBytes: 0,
      backupMs: 0,
    };
    log.tell("-", `a cluster of its own goes back to snapshots: ${JSON.stringify(settings)}`);
    this.#site = siteOf(log, dice, settings);
    this.#root = new Client(this.#site, "root");
    this.#early = Array.from({ length: size }, () => this.#site.add(PROTOCOL_VERSION));
    for (let count = 1 + dice.below((size - 1) / 2); count > 0; count -= 1)
      this.#late.push(...this.#early.splice(dice.below(this.#early.length), 1));
  }

  async play(): Promise<void> {
    const site = this.#site;
    const { dice, log, machines } = site;
    for (const machine of machines) machine.start();
    await this.#until("the cluster does not form", () => site.isWhole);
    // Histories begin with the roster that raises the version.
    await this.#until("the version is not raised", () =>
      allKnow(site.leaders[0]?.member?.replica.roster, "histories"),
    );
    this.#keys.push(...(await this.#write("before", 2)));
    await this.#goBack();

    for (const machine of this.#early) machine.start();
    await this.#until("the earlier snapshots elect no leader", () => site.leaders.length > 0);
    this.#keys.push(...(await this.#write("after", dice.choose("writesAfterRollback", WRITES))));
    await log.sleep(dice.pick([0, 300, 3000]));
    if (dice.decide("restartsAfterRollback", 0.3)) {
      // They forget what they have only in memory.
      await log.sleep(3000);
      for (const machine of this.#early) machine.stop(dice.chance(0.5));
    }
    for (const machine of this.#late) site.mayBeForked.add(machine.name);
    for (const machine of machines) machine.start();
    await this.#untilAllAgree();
    this.#keys.push(...(await this.#write("last", 1)));
    await this.#untilAllAgree();
    this.#noteSituations();
    for (const machine of machines) machine.stop(false);
  }

  /** Afterwards, all machines are down and have their snapshots. */
  async #goBack(): Promise<void> {
    const site = this.#site;
    const { dice, log } = site;
    const snapshots = new Map<Machine, Machine>();
    const takeSnapshot = (machine: Machine): void => {
      const snapshot = new Machine(site, machine.name, machine.address, machine.version);
      machine.tell("* its disk is copied");
      snapshot.copyDiskOf(machine);
      snapshots.set(machine, snapshot);
      this.#ids.set(machine, machine.process!.identity!.replica);
    };
    await log.sleep(dice.below(2000));
    this.#early.forEach(takeSnapshot);
    await this.#write("between", dice.choose("writesBetweenSnapshots", WRITES));
    await log.sleep(dice.below(1500));
    this.#late.forEach(takeSnapshot);
    for (const [machine, snapshot] of snapshots) {
      machine.wipe();
      machine.copyDiskOf(snapshot);
    }
  }

  #serving(machines: readonly Machine[]): Machine[] {
    return machines.filter(({ name }) => name !== this.#site.settings.witness);
  }

  async #write(prefix: string, count: number): Promise<string[]> {
    const keys = Array.from({ length: count }, (_, i) => `${prefix}/${i}`);
    for (const key of keys) {
      const at = this.#site.dice.pick(this.#serving(this.#early));
      await this.#until("the cluster takes no writes", () => putKey(this.#root, key, at));
    }
    return keys;
  }

  /** Meanwhile it reads at all members, and replaces those that wait for it. */
  #untilAllAgree(): Promise<void> {
    const site = this.#site;
    return this.#until("the members do not come to one history", async () => {
      const answers = await Promise.all(this.#serving(site.machines).map((at) => this.#read(at)));
      for (const machine of site.settings.discovers ? [] : this.#late) {
        if (!machine.disk.memory.has(OUSTED_NAME)) continue;
        const at = this.#serving(this.#early)[0]!;
        await replaceMember(site, this.#root, { machine, id: this.#ids.get(machine)!, at });
      }
      const areConnected =
        site.leaders[0]?.member?.replica.status().connected.length === site.settings.size - 1;
      return (
        site.isWhole && areConnected && answers.every((keys) => keys !== undefined && keys === answers[0])
      );
    });
  }

  async #read(at: Machine): Promise<string | undefined> {
    const keys = await keysAt(this.#root, at);
    const missing = this.#keys.filter((key) => keys?.includes(key) === false);
    if (missing.length > 0) this.#site.log.violate(`oneHistory: ${at.name} answers without [${missing}]`);
    return keys?.join();
  }

  #noteSituations(): void {
    const { log, settings } = this.#site;
    for (const { directory } of this.#late) {
      if (directory.folders.size === 0) log.reach("a later snapshot fits the history of the earlier ones");
      else if (settings.discovers) log.reach("a member with another history comes back by itself");
      else log.reach("a member with another history is replaced");
      if (directory.folders.size > 0 && this.#serving(this.#early).length === 1)
        log.reach("a witness decides between two histories");
    }
  }

  async #until(otherwise: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
    const { log } = this.#site;
    for (const end = log.now + PATIENCE_MS; !(await isDone()); await log.sleep(STEP_MS))
      if (log.now > end) log.violate(`progress: ${otherwise}`);
  }
}
