// A first member loses its disk, and its supervisor starts it with the same settings as ever. One of three is refused;
// one that began alone forms the cluster again, takes writes, and is ousted (G4). Once it is replaced it must join by
// itself, although it is killed and loses its power while it sets its data aside. This has a small cluster of its own,
// because the checks of the main run know only one history.

import { PROTOCOL_VERSION } from "../../src/base/protocol-versions.js";
import { OUSTED_NAME } from "../../src/library/replica/health/ousted-file.js";
import { readIdentity } from "../../src/library/wal/identity.js";
import { MemoryDisk } from "../../src/library/wal/memory-disk.js";
import { MemoryMedium } from "../../src/server/kv/records/memory-record-store.js";
import { type Dice, streamOf } from "../dice.js";
import type { Folder } from "../world/directory.js";
import type { Machine } from "../world/machine.js";
import type { RunLog } from "../world/run-log.js";
import { drawSettings, type Settings } from "../world/settings.js";
import type { Site } from "../world/site.js";
import { Client } from "./clients/client.js";
import { Operator } from "./operator.js";
import { keysAt, putKey, replaceMember, siteOf } from "./side-cluster.js";

const SIZE = 3;
const STEP_MS = 100;
const PATIENCE_MS = 60_000;
const MOST_CRASHES = 4;

export function loseDisk(log: RunLog, seed: number): Promise<void> {
  return new DiskLoss(log, streamOf(seed, "lost disk")).play();
}

class DiskLoss {
  readonly #site: Site;
  readonly #root: Client;
  /** The member that loses its disk. */
  readonly #victim: Machine;
  /** The keys that the cluster has acknowledged. */
  readonly #keys: string[] = [];
  /** The keys that the victim has acknowledged alone, by the id of the disk that it had then. */
  readonly #strayKeys = new Map<string, string[]>();
  #crashesLeft = MOST_CRASHES;

  constructor(log: RunLog, dice: Dice) {
    const settings: Settings = {
      ...drawSettings(dice),
      size: dice.chance(0.75) ? 1 : SIZE,
      discovers: false,
      replaceAfterMs: undefined,
      witness: undefined,
      versions: [PROTOCOL_VERSION, PROTOCOL_VERSION],
      quotaBytes: 0,
      backupMs: 0,
    };
    log.tell("-", `a disk is lost in a cluster of its own: ${JSON.stringify(settings)}`);
    this.#site = siteOf(log, dice, settings);
    this.#root = new Client(this.#site, "root");
    for (let i = 0; i < settings.size; i += 1) this.#site.add(PROTOCOL_VERSION);
    this.#victim = dice.pick(this.#site.machines);
  }

  async play(): Promise<void> {
    const site = this.#site;
    const victim = this.#victim;
    const { log, dice } = site;
    await this.#form();
    const id = victim.process!.identity!.replica;
    const at = site.machines.find((machine) => machine !== victim)!;
    site.forgetful = victim.name;
    site.onForgetfulPlaced = () => {
      site.isPartitioned = true;
    };
    victim.wipe();
    victim.directory.onStep = () => {
      if (dice.chance(0.1) && this.#crash()) log.reach("a member crashes while it sets its data aside");
    };
    await this.#runCutOff();
    await log.sleep(dice.below(2000));
    await this.#until("the member cannot be replaced", () =>
      replaceMember(site, this.#root, { machine: victim, id, at }),
    );
    await this.#until("the member does not join by itself", async () => site.isWhole);
    if (victim.directory.folders.size === 0) log.reach("a refused member joins once it is replaced");
    // Now it has its right disk, and still the settings of its first start.
    victim.stop(dice.chance(0.5));
    await this.#until("the member does not come back", async () => site.isWhole);
    const keys = await this.#keysAt(victim, this.#root);
    if (String(keys.filter((key) => key.startsWith("cluster/"))) !== String(this.#keys))
      log.violate(`rightKeys: the member that has joined has the keys [${keys}]`);
    if (keys.some((key) => key.startsWith("alone/")))
      log.violate(`rightKeys: the member that has joined still has keys from its time alone: [${keys}]`);
    for (const machine of site.machines) machine.stop(false);
    await this.#checkFolders();
  }

  async #form(): Promise<void> {
    const site = this.#site;
    const operator = new Operator(site, this.#root);
    const isWhole = async (): Promise<boolean> => site.isWhole;
    for (const machine of site.machines) machine.start();
    await this.#until("the cluster does not form", isWhole);
    while (site.machines.length < SIZE) {
      operator.admit(site.add(PROTOCOL_VERSION));
      await this.#until("the cluster does not grow", isWhole);
    }
    for (const key of ["cluster/1", "cluster/2"]) {
      await this.#until("the cluster takes no writes", () => putKey(this.#root, key, this.#victim));
      this.#keys.push(key);
    }
  }

  /** Until the others reach it, a member that began alone serves clients. */
  async #runCutOff(): Promise<void> {
    const site = this.#site;
    const victim = this.#victim;
    const { log, dice } = site;
    site.side = new Set([victim]);
    site.isPartitioned = true;
    victim.start();
    for (let count = dice.below(12); count > 0; count -= 1) {
      await log.sleep(dice.below(300));
      const diskId = victim.process?.identity?.diskId;
      const key = `alone/${count}`;
      if (diskId !== undefined && (await putKey(this.#root, key, victim)))
        this.#strayKeys.set(diskId, [...(this.#strayKeys.get(diskId) ?? []), key]);
    }
    this.#reconnect();
  }

  #crash(): boolean {
    if (this.#crashesLeft === 0) return false;
    this.#crashesLeft -= 1;
    this.#victim.stop(this.#site.dice.chance(0.7));
    return true;
  }

  /** Meanwhile a supervisor starts the victim whenever it is down. */
  async #until(otherwise: string, isDone: () => Promise<boolean>): Promise<void> {
    const { log, dice } = this.#site;
    const end = log.now + PATIENCE_MS;
    while (!(await isDone())) {
      if (log.now > end) log.violate(`progress: ${otherwise}`);
      await log.sleep(STEP_MS);
      if (this.#site.forgetful === null) continue;
      if (dice.chance(0.01)) this.#crash();
      else this.#victim.start();
      this.#reconnect();
    }
  }

  /**
   * The others reach the victim only once it has formed its cluster. If it is ousted in the moment before, it has not
   * noted their addresses, and asks to be started by hand.
   */
  #reconnect(): void {
    const site = this.#site;
    const victim = this.#victim;
    const isForming = site.settings.size === 1 && site.isStray(victim) && !victim.member?.replica.roster;
    if (isForming) return;
    site.isPartitioned = false;
    this.#callVictim();
    site.rewire();
  }

  /** The simulated network has no hellos. Over TCP they come first, and also reach a member with another id. */
  #callVictim(): void {
    const { address, process: victim } = this.#victim;
    for (const { process } of this.#site.machines) {
      if (!process?.identity || !victim?.identity || process === victim) continue;
      for (const [to, sought] of process.peers) {
        if (sought !== address) continue;
        const caller = process.handlers?.caller?.(to);
        const hello = { ...process.identity, to, ...(caller && { caller }) };
        victim.life.run(() => victim.handlers?.onHello?.(hello));
      }
    }
  }

  async #keysAt(at: Machine, client: Client): Promise<string[]> {
    const { log } = this.#site;
    for (const end = log.now + PATIENCE_MS; log.now < end; await log.sleep(STEP_MS)) {
      const keys = await keysAt(client, at);
      if (keys !== undefined) return keys;
    }
    log.violate(`progress: ${at.name} answers no reads`);
    return [];
  }

  /** Each folder must be a whole data directory, and together they must have all that was acknowledged alone. */
  async #checkFolders(): Promise<void> {
    const { log } = this.#site;
    for (const [name, folder] of this.#victim.directory.folders) {
      const files = new MemoryDisk();
      for (const [file, bytes] of folder) if (bytes instanceof Uint8Array) files.put(file, bytes);
      const identity = await readIdentity(files);
      if (identity === null || !files.has(OUSTED_NAME)) {
        log.violate(`keptWhole: ${name} has only [${[...folder.keys()]}]`);
        return;
      }
      const acknowledged = this.#strayKeys.get(identity.diskId) ?? [];
      const found = await this.#keysIn(folder);
      const missing = acknowledged.filter((key) => !found.includes(key));
      if (missing.length > 0) log.violate(`keptWhole: ${name} lacks the keys [${missing}]`);
      if (acknowledged.length > 0) log.reach("an ousted member sets acknowledged writes aside");
      this.#strayKeys.delete(identity.diskId);
    }
    for (const keys of this.#strayKeys.values()) log.violate(`keptWhole: no folder has the keys [${keys}]`);
  }

  /** Starts a member from the folder without its mark, as the advice to an ousted member says. */
  async #keysIn(folder: Folder): Promise<string[]> {
    const { log, dice, settings } = this.#site;
    const site = siteOf(log, dice, settings);
    const machine = site.add(PROTOCOL_VERSION);
    machine.address = this.#victim.address;
    site.listed[0] = machine.address;
    for (const [name, content] of folder) {
      if (content instanceof MemoryMedium) machine.medium = content;
      else if (name !== OUSTED_NAME) machine.disk.memory.put(name, content);
    }
    machine.start();
    const keys = await this.#keysAt(machine, new Client(site, "root"));
    machine.stop(false);
    return keys;
  }
}
