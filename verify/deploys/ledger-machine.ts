// A machine of the shared world that runs the ledger in place of a member.
import { createReplicaWith } from "../../src/library/create-replica.js";
import type { ReplicaEvents } from "../../src/library/replica/status.js";
import { Machine } from "../world/machine.js";
import { Process } from "../world/process.js";
import type { Surroundings } from "../world/restoring-operator.js";
import type { Site } from "../world/site.js";
import { type Ledger, ledgerWith } from "./program.js";

export type Fault = ReplicaEvents["fault"];

export class LedgerMachine extends Machine {
  readonly #site: Site;
  readonly #onFault: (fault: Fault) => void;
  /** The fee of the release that it starts the next time. */
  fee = 0;
  /** By how much its time of day is wrong, in every process. */
  #clockErrorMs = 0;
  /** Null while it is down. */
  ledger: Ledger | null = null;
  /** The faults of the process that runs. */
  faults: Fault[] = [];
  /** Null: it saves no scheduled backups. */
  backups: Surroundings["backups"] | null = null;

  constructor(site: Site, name: string, onFault: (fault: Fault) => void) {
    super(site, name, site.freeAddress(), site.settings.versions[1]);
    this.#site = site;
    this.#onFault = onFault;
  }

  get isWitness(): boolean {
    return this.name === this.#site.settings.witness;
  }

  override setClockError(ms: number): void {
    this.tell(`* has a clock that is off by ${ms} ms`);
    this.#clockErrorMs = ms;
    if (this.process !== null) this.process.life.wallAhead = ms;
  }

  override start(): void {
    if (this.process !== null) return;
    const { log } = this.#site;
    const { backups } = this;
    const process = new Process(this.#site, this);
    const { replica, ownOptions } = this.replicaPlan();
    this.tell(`* starts with a fee of ${this.fee}`);
    this.process = process;
    process.life.wallAhead = this.#clockErrorMs;
    const ledger = createReplicaWith(
      {
        ...ownOptions,
        platform: { ...process.host().platform, backupMedium: backups?.mediumOf(process.life) },
      },
      {
        ...replica,
        ...(backups && { backups: { to: backups.plan.directory, everyMs: backups.plan.intervalMs } }),
        dataDir: this.name,
        machine: ledgerWith(this.fee),
      },
    ) as Ledger;
    this.ledger = ledger;
    this.faults = [];
    ledger.on("fault", (fault) => {
      this.tell(`warns: ${fault.text}`);
      this.faults.push(fault);
      this.#onFault(fault);
    });
    ledger.on("leader", ({ leader }) => this.tell(`follows ${leader}`));
    void ledger.crashed.then((error) => this.process === process && log.fail(error));
  }

  /** Stops as a program that handles SIGTERM would. */
  async close(): Promise<void> {
    const { process, ledger } = this;
    if (process === null || ledger === null) return;
    this.tell("* is asked to stop");
    process.askToStop("SIGTERM");
    await process.stopAsked;
    await ledger.close();
    this.stop(false);
  }

  override stop(losesPower: boolean): void {
    super.stop(losesPower);
    this.ledger = null;
  }
}
