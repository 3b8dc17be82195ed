// The machines of one run, the clients that make deposits, and what those were told.
import { isDeepStrictEqual } from "node:util";
import { isBusy } from "../../src/library/replica/calls/errors.js";
import { EPOCH } from "../../src/testing/virtual/process-life.js";
import { Dice } from "../dice.js";
import { demand } from "../server/checks/answers.js";
import { RunLog } from "../world/run-log.js";
import { drawSettings, nameOf } from "../world/settings.js";
import { NO_MEMBERS, Site } from "../world/site.js";
import { type Fault, LedgerMachine } from "./ledger-machine.js";
import type { Entries, Entry, Ledger } from "./program.js";
import type { Situation } from "./situations.js";

const LOOK_MS = 50;
const PATIENCE_MS = 30_000;

export interface Receipt {
  readonly entry: Entry;
  readonly machine: LedgerMachine;
  /** The true time of the answer. */
  readonly answeredAt: number;
}

export class World {
  readonly site: Site;
  readonly machines: readonly LedgerMachine[];
  readonly reached = new Set<Situation>();
  readonly faults: Fault[] = [];
  /** The acknowledged deposits that `agreed` does not have yet, by number. */
  readonly receipts = new Map<number, Receipt>();
  /** The entries that all replicas showed when the cluster was last at rest. */
  agreed: Entries = new Map();
  /** Whether a read may show other entries than those: the operator has chosen a replay that differs. */
  mayRewrite = false;
  /** It has missed deposits before a deploy, and may show other results for them until it has been compared. */
  lagging: LedgerMachine | null = null;
  #deposits = 0;

  constructor(seed: number) {
    const dice = new Dice(seed);
    const settings = { ...drawSettings(dice), replaceAfterMs: undefined };
    const site = new Site(new RunLog(), dice, settings, NO_MEMBERS);
    this.site = site;
    this.machines = Array.from({ length: settings.size }, (_, i) =>
      site.connect(new LedgerMachine(site, nameOf(i), (fault) => this.faults.push(fault))),
    );
  }

  get withState(): LedgerMachine[] {
    return this.machines.filter(({ isWitness }) => !isWitness);
  }

  get running(): Ledger[] {
    return this.withState.flatMap(({ ledger }) => ledger ?? []);
  }

  /** What a right clock shows, apart from the drift and skew of the simulated ones. */
  get trueTime(): number {
    return EPOCH + this.site.log.now;
  }

  /** Whether all replicas serve, and none has an alarm. */
  get isWell(): boolean {
    return this.machines.every(({ ledger, isWitness }) => {
      if (ledger === null) return false;
      const { leader, isServing, alarms } = ledger.status();
      return leader !== 0 && (isServing || isWitness) && alarms.length === 0;
    });
  }

  /** Resolves with whether `isSo` has become true within `ms`. */
  async within(ms: number, isSo: () => boolean): Promise<boolean> {
    const { log } = this.site;
    for (const end = log.now + ms; log.now < end; await log.sleep(LOOK_MS)) if (isSo()) return true;
    return isSo();
  }

  async until(isSo: () => boolean, violation: string): Promise<void> {
    demand(await this.within(PATIENCE_MS, isSo), () => `${violation}; alarms: ${this.#alarms}`);
  }

  get #alarms(): string {
    return this.machines.map(({ name, ledger }) => `${name}: ${ledger?.status().alarms}`).join(", ");
  }

  /** Makes deposits at any replica until `isOver`, without waiting for the answers. */
  async deposit(isOver: () => boolean): Promise<void> {
    const { dice, log } = this.site;
    const longestPauseMs = dice.pick([20, 80, 400]);
    for (; !isOver(); await log.sleep(dice.next() * longestPauseMs)) {
      const machine = dice.pick(this.withState);
      this.depositAt(machine).catch((error) => isBusy(error) || log.fail(error));
    }
  }

  depositFor(ms: number): Promise<void> {
    const { log } = this.site;
    const end = log.now + ms;
    return this.deposit(() => log.now >= end);
  }

  /** Resolves with null if the machine is down. */
  async depositAt(machine: LedgerMachine): Promise<Entry | null> {
    if (machine.ledger === null) return null;
    this.#deposits += 1;
    const number = this.#deposits;
    const entry = await machine.ledger.commands.deposit(number);
    machine.tell(`confirms deposit ${number}: ${entry.cents}`);
    this.receipts.set(number, { entry, machine, answeredAt: this.site.log.now });
    return entry;
  }

  /** Reads at any replica until `isOver`, locally too: no read may ever show another past. */
  async watchThePast(isOver: () => boolean): Promise<void> {
    const { dice, log } = this.site;
    for (; !isOver(); await log.sleep(dice.below(150))) {
      const { ledger, name } = dice.pick(this.withState.filter((machine) => machine !== this.lagging));
      const { agreed } = this;
      ledger?.queries
        .entries(undefined, { local: dice.chance(0.5) })
        .then((entries) => this.checkPast(entries, name, agreed))
        .catch((error) => isBusy(error) || log.fail(error));
    }
  }

  /** A local read may be behind, so it may lack entries. */
  checkPast(entries: Entries, name: string, agreed = this.agreed): void {
    if (this.mayRewrite) return;
    for (const [number, entry] of agreed) {
      const shown = entries.get(number) ?? entry;
      demand(
        isDeepStrictEqual(shown, entry),
        () => `keepsThePast: deposit ${number} was ${entry.cents}, and ${name} shows ${shown.cents}`,
      );
    }
  }
}
