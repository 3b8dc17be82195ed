// The database of one replica of objects: a real file, which a crash takes back to the last commit.

import { sleep } from "../../src/base/wait.js";
import { DurableLife } from "../../src/testing/durable-life.js";
import { type Files, MachineFolder, NO_FILES } from "../../src/testing/machine-folder.js";
import type { PassingTime } from "../../src/testing/passing-time.js";
import type { SomeMachine } from "../../src/testing/some-machine.js";
import type { ProcessLife } from "../../src/testing/virtual/process-life.js";
import type { Dice } from "../dice.js";
import type { Site } from "../world/site.js";

const COMMIT_MS = [100, 1000, 3000];

export class Database {
  readonly #site: Site;
  readonly #time: PassingTime;
  readonly #dice: Dice;
  #files = NO_FILES;
  #durable: DurableLife | null = null;
  /** Gives the machine that was opened last its own methods back. */
  #unwrap = (): void => {};

  constructor(site: Site, time: PassingTime, dice: Dice) {
    this.#site = site;
    this.#time = time;
    this.#dice = dice;
  }

  /** What a power failure would leave. */
  get syncedFiles(): Files {
    return this.#files;
  }

  /** `follow` is called when the machine is open, and may replace its methods. */
  async open(life: ProcessLife, machine: SomeMachine, follow: () => void): Promise<SomeMachine> {
    const { log } = this.#site;
    // A process that has died gets no further.
    await sleep(life, 0);
    // After a restore that found the disk full, the replica has closed its machine, and now opens it again.
    if (this.#durable !== null) {
      this.#durable.end();
      this.#unwrap();
    }
    this.#unwrap = undoOfChanges([machine, machine.durable!]);
    const folder = new MachineFolder(this.#files);
    const onSynced = (files: Files): void => {
      this.#files = files;
    };
    this.#durable = new DurableLife({ time: this.#time, process: life, folder, onSynced });
    Object.assign(machine.durable!, {
      commitAfter: { bytes: 1 << 20, ms: this.#dice.choose("commitMs", COMMIT_MS) },
    });
    try {
      await folder.open(
        () => machine,
        (fault) => log.violate(`staysUp: ${fault}`),
        this.#durable,
      );
    } catch (error) {
      // On a full disk the replica tries again, and gets a new folder with the same files.
      folder.remove();
      throw error;
    }
    follow();
    // A replay needs no timer, so it goes on after a crash, when the database is closed.
    const { apply } = machine;
    machine.apply = (command, slot) => (life.isAlive ? apply(command, slot) : undefined);
    return machine;
  }

  /** A commit in progress survives by chance. */
  end(): void {
    this.#durable?.losePower(this.#dice);
    this.#durable?.end();
    this.#durable = null;
  }
}

/** Returns a function that gives the `targets` the properties that they have now. */
function undoOfChanges(targets: readonly object[]): () => void {
  const saved = targets.map((target) => ({ target, properties: Object.getOwnPropertyDescriptors(target) }));
  return () => {
    for (const { target, properties } of saved) {
      for (const name of Object.keys(target)) Reflect.deleteProperty(target, name);
      Object.defineProperties(target, properties);
    }
  };
}
