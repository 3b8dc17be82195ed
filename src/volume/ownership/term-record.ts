// What a term writes to the head of the volume, and reads from it. Its commits go one after the other, so that a
// repeated one never overtakes a later one.
import type { CancelSignal } from "../../base/cancel.js";
import { sleep } from "../../base/wait.js";
import { persist, type Run } from "../store/connection.js";
import { type CommitPorts, commitAsOwner } from "../store/owner-commit.js";
import { NEWEST_FORMAT } from "../store/schema.js";
import { type Amendment, amendTenure } from "../store/tenure.js";
import { readSurroundings, recordSurroundings, type Surroundings, upgradeVolume } from "../store/upgrade.js";
import type { SupervisorPorts } from "./ports.js";

const UPGRADE_CHECK_MS = 1000;

export class TermRecord {
  readonly #ports: Pick<SupervisorPorts, "peers" | "settings"> & CommitPorts;
  readonly #epoch: number;
  #last: Promise<unknown> = Promise.resolve();
  #isUpgraded: boolean;
  /** Whether this machine's `--volume` is to be recorded, as soon as the format allows it. */
  #hasNewPath = false;

  constructor(
    ports: Pick<SupervisorPorts, "peers" | "settings"> & CommitPorts,
    epoch: number,
    format?: number,
  ) {
    this.#ports = ports;
    this.#epoch = epoch;
    this.#isUpgraded = format === NEWEST_FORMAT;
  }

  amend(amendment: Amendment): Promise<void> {
    return this.#commit((run) => amendTenure(run, this.#epoch, amendment));
  }

  async read(): Promise<Surroundings> {
    const { clock, connection, signal, settings } = this.#ports;
    const recorded = await persist(clock, signal, () => readSurroundings(connection));
    // The first owner records its own name, even if it has to wait for the upgrade.
    return this.#epoch === 1 ? { ...recorded, hostname: settings.hostname } : recorded;
  }

  /** Resolves with false while a member could not read the newest format (V7). */
  async tryUpgrade(): Promise<boolean> {
    const { peers, settings } = this.#ports;
    if (this.#isUpgraded) return true;
    if (!(await peers.allKnow("volumeFormat2"))) return false;
    await this.#commit((run) => upgradeVolume(run, { epoch: this.#epoch, hostname: settings.hostname }));
    this.#isUpgraded = true;
    if (this.#hasNewPath) await this.recordPath();
    return true;
  }

  async keepUpgrading(signal: CancelSignal): Promise<void> {
    while (!signal.aborted && !(await this.tryUpgrade()))
      await sleep(this.#ports.clock, UPGRADE_CHECK_MS, signal);
  }

  async recordPath(): Promise<void> {
    const { volumePath: path } = this.#ports.settings;
    this.#hasNewPath = true;
    if (this.#isUpgraded) await this.#commit((run) => recordSurroundings(run, this.#epoch, { path }));
  }

  /** Resolves with false if the format does not allow it yet. */
  async recordStop(isStopped: boolean): Promise<boolean> {
    if (!(await this.tryUpgrade())) return false;
    const stoppedIn = isStopped ? this.#ports.peers.clusterId : null;
    await this.#commit((run) => recordSurroundings(run, this.#epoch, { stoppedIn }));
    return true;
  }

  /** After a failure the term is over, so the later ones fail too. */
  #commit(work: (run: Run) => void): Promise<void> {
    const committed = this.#last.then(() => commitAsOwner(this.#ports, work));
    this.#last = committed;
    return committed;
  }
}
