// What a term writes to the head of the volume, and reads from it. Its commits go one after the other, so that a
// repeated one never overtakes a later one.
import type { CancelSignal } from "../../base/cancel.js";
import { sleep } from "../../base/wait.js";
import type { CommandEnd, MemberName } from "../../library/for-products/admin.js";
import { persist, type Run } from "../store/connection.js";
import { FORMAT_WITH_LAST_END, NO_RUNS, type Runs, readRuns, recordRuns } from "../store/last-end.js";
import { type CommitPorts, commitAsOwner } from "../store/owner-commit.js";
import { FIRST_FORMAT, NEWEST_FORMAT, PREVIOUS_FORMAT } from "../store/schema.js";
import { type Amendment, amendTenure, readTenureAgain } from "../store/tenure.js";
import { readSurroundings, recordSurroundings, type Surroundings, upgradeVolume } from "../store/upgrade.js";
import type { SupervisorPorts } from "./ports.js";

const UPGRADE_CHECK_MS = 1000;

const OWNER_LOST = { cause: "ownerLost", status: null, problem: null, isLeftBehind: false } as const;

type RecordPorts = Pick<SupervisorPorts, "clock" | "peers" | "settings"> & CommitPorts;

export class TermRecord {
  readonly #ports: RecordPorts;
  readonly #epoch: number;
  #last: Promise<unknown> = Promise.resolve();
  #format = FIRST_FORMAT;
  /** The volume gets these as soon as its format allows. */
  #runs = NO_RUNS;

  constructor(ports: RecordPorts, epoch: number) {
    this.#ports = ports;
    this.#epoch = epoch;
  }

  get lastEnd(): CommandEnd | null {
    return this.#runs.lastEnd;
  }

  amend(amendment: Amendment): Promise<void> {
    return this.#commit((run) => amendTenure(run, this.#epoch, amendment));
  }

  /** Upgrades the volume as far as the members allow, and reads it. No earlier command may still be running. */
  async open(): Promise<Surroundings> {
    const { clock, connection, peers, signal } = this.#ports;
    this.#format = (await persist(clock, signal, () => readTenureAgain(connection))).format;
    this.#runs = await persist(clock, signal, () => readRuns(connection, this.#format));
    const { runningOn } = this.#runs;
    if (runningOn?.clusterId === peers.clusterId) await this.recordEnd(OWNER_LOST, runningOn.member);
    await this.#upgrade();
    return persist(clock, signal, () => readSurroundings(connection));
  }

  /** The last member may get this release in the middle of a term. */
  async keepUpgrading(signal: CancelSignal): Promise<void> {
    while (this.#format < NEWEST_FORMAT) {
      await sleep(this.#ports.clock, UPGRADE_CHECK_MS, signal);
      if (signal.aborted) return;
      await this.#upgrade();
    }
  }

  recordPath(): Promise<void> {
    const { volumePath: path } = this.#ports.settings;
    return this.#commit((run) => recordSurroundings(run, this.#epoch, { path }));
  }

  recordStop(isStopped: boolean): Promise<void> {
    const stoppedIn = isStopped ? this.#ports.peers.clusterId : null;
    return this.#commit((run) => recordSurroundings(run, this.#epoch, { stoppedIn }));
  }

  /** If this owner is lost, its successor can then say that the command has ended with it. */
  recordStart(): Promise<void> {
    const runningOn = { clusterId: this.#ports.peers.clusterId, member: this.#ownName };
    return this.#recordRuns({ ...this.#runs, runningOn });
  }

  recordEnd(how: Omit<CommandEnd, "at" | "member">, member = this.#ownName): Promise<void> {
    return this.#recordRuns({
      runningOn: null,
      lastEnd: { ...how, at: this.#ports.clock.wallNow(), member },
    });
  }

  get #ownName(): MemberName {
    const { peers } = this.#ports;
    return { id: peers.self, name: peers.members().find(({ id }) => id === peers.self)?.name ?? "" };
  }

  async #recordRuns(runs: Runs): Promise<void> {
    this.#runs = runs;
    if (this.#format >= FORMAT_WITH_LAST_END) await this.#commit((run) => recordRuns(run, this.#epoch, runs));
  }

  /** A member of the previous release would refuse the newest format (V7). */
  async #upgrade(): Promise<void> {
    const { peers, settings } = this.#ports;
    if (this.#format === NEWEST_FORMAT) return;
    const format = (await peers.allKnow("volumeFormat3")) ? NEWEST_FORMAT : PREVIOUS_FORMAT;
    if (this.#format === format) return;
    await this.#commit((run) =>
      upgradeVolume(run, { epoch: this.#epoch, format, hostname: settings.hostname }),
    );
    this.#format = format;
    if (this.#runs !== NO_RUNS) await this.#recordRuns(this.#runs);
  }

  /** After a failure the term is over, so the later ones fail too. */
  #commit(work: (run: Run) => void): Promise<void> {
    const committed = this.#last.then(() => commitAsOwner(this.#ports, work));
    this.#last = committed;
    return committed;
  }
}
