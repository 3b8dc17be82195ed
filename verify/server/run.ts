// One seeded run of the simulated server. A cluster with drawn features forms and serves clients under faults, twice.
// After each period all machines must be voters of one cluster that works; or, if too many disks were lost for that,
// those without a place must say what to do.

import { BackupSeries } from "../../src/library/node/backup/series.js";
import { KvMachine } from "../../src/server/kv/machine.js";
import { MemoryRecordStore } from "../../src/server/kv/records/memory-record-store.js";
import { ArchiveCheck } from "../archive/archive-check.js";
import { Dice } from "../dice.js";
import { restoreCarelessly } from "../world/restoring-operator.js";
import { RunLog } from "../world/run-log.js";
import { drawSettings } from "../world/settings.js";
import { serveBesideSickMinority } from "../world/sick-minority.js";
import { Site } from "../world/site.js";
import { Backups, withSeries } from "./checks/backups.js";
import { Truth } from "./checks/truth.js";
import { Client, ifRefused } from "./clients/client.js";
import { EarlyCaller } from "./clients/early-caller.js";
import type { Ground } from "./clients/ground.js";
import { get } from "./clients/reads.js";
import { Workload } from "./clients/workload.js";
import { put } from "./clients/writes.js";
import { runClone, runTwin } from "./copies.js";
import { FAULTS_MS, Faults } from "./faults.js";
import { restartBesideFullDisk } from "./full-neighbour.js";
import { checkHealed } from "./healed.js";
import { loseDisk } from "./lost-disk.js";
import { restoreOldCopy } from "./old-copy.js";
import { Operator } from "./operator.js";
import { checkOrderlyStop } from "./orderly-stop.js";
import { restoredServer } from "./restored-server.js";
import { replaceAll } from "./rolling-replacement.js";
import type { Situation } from "./situations.js";
import { goBackToSnapshots } from "./snapshots.js";

const STEP_MS = 100;
const HEALING_MS = 60_000;
/** How long a cluster without a majority must stay as it is. */
const WAITING_MS = 8000;
const ADVICE = /start (?:the others|them) with empty data directories/;

export interface Outcome {
  readonly violation: string | null;
  readonly reached: readonly Situation[];
}

export async function runServer(seed: number): Promise<Outcome> {
  const reached = new Set<Situation>();
  const archive = new ArchiveCheck(seed);
  for (const scenario of [(log: RunLog) => new Run(log, seed, archive).play(), loseDisk, goBackToSnapshots]) {
    const log = new RunLog();
    await log.play(() => scenario(log, seed));
    for (const situation of log.reached) reached.add(situation);
    if (log.violation !== null) return { violation: log.violation, reached: [...reached] };
  }
  const subject = { open: () => KvMachine.open(new MemoryRecordStore()) };
  try {
    const restored = await restoreCarelessly(seed, restoredServer);
    const archived = await archive.finish(subject, { hasRightClocks: false });
    return { violation: null, reached: [...new Set([...reached, ...restored, ...archived])] };
  } catch (error) {
    return { violation: (error as Error).message, reached: [...reached] };
  }
}

class Run {
  readonly #site: Site;
  readonly #ground: Ground;
  readonly #workload: Workload;
  readonly #faults: Faults;
  /** The operator has begun to remove a member, and the cluster has not been whole since. */
  #isShrinking = false;
  readonly #operator: Operator;

  constructor(log: RunLog, seed: number, archive: ArchiveCheck) {
    const dice = new Dice(seed);
    const settings = drawSettings(dice.fork("settings"));
    log.tell("-", JSON.stringify(settings));
    const truth = new Truth(log, settings);
    const backups = new Backups(log, truth, dice.fork("backups"));
    const site = new Site(log, dice, settings, {
      follow: (name, store) => {
        truth.follow(name, store);
        archive.past.follow(store, () => log.time.wallNow());
        stranger.onOpened(name, store);
      },
      archivePlan: archive.isOn ? archive.plan : undefined,
      backupDirectory: (life, plan, owner) =>
        archive.isOn
          ? withSeries(
              backups.directory(life),
              new BackupSeries(plan, owner, archive.mediumOf(life), () => {}),
            )
          : backups.directory(life),
    });
    this.#site = site;
    this.#ground = { site, truth, backups };
    const stranger = new EarlyCaller(this.#ground);
    this.#workload = new Workload(this.#ground);
    this.#operator = new Operator(site, this.#workload.root);
    this.#faults = new Faults(site, this.#operator);
  }

  async play(): Promise<void> {
    const site = this.#site;
    const { log, settings } = site;
    const dice = site.dice.fork("operations");
    this.#faults.startMachines();
    for (let period = 0; period < 2; period += 1) {
      this.#workload.isOn = true;
      const happens = (choice: string, chance: number): boolean =>
        period > 0 && settings.discovers && dice.decide(choice, chance);
      if (site.machines.length > 1 && happens("runsTwin", 0.1)) {
        await runTwin(site);
        if (!(await this.#heal())) return;
      }
      if (happens("replacesAll", 0.3)) {
        await replaceAll(site, this.#operator);
        if (!(await this.#heal())) return;
      }
      const clone = happens("runsClone", 0.3) ? runClone(site, FAULTS_MS) : null;
      this.#faults.begin();
      await Promise.all([clone, this.#watch(FAULTS_MS, () => false)]);
      if (!(await this.#heal())) return;
      this.#workload.isOn = false;
      await checkHealed(this.#ground, this.#workload);
    }
    log.reach(
      settings.discovers
        ? "a discovered cluster is whole in the end"
        : "a cluster of listed members is whole in the end",
    );
    if (settings.witness !== undefined) log.reach("a cluster with a witness is whole in the end");
    await checkOrderlyStop(this.#ground, this.#workload.root);
    if (site.machines.length >= 3) await this.#actCarelessly();
  }

  /** The operator's mistakes come last, each in a cluster that is whole. */
  async #actCarelessly(): Promise<void> {
    const { settings } = this.#site;
    const dice = this.#site.dice.fork("mistakes");
    const heal = (): Promise<boolean> => this.#heal();
    const hasRoomyMajority = settings.size >= 3 && settings.quotaBytes === 0;
    if (hasRoomyMajority && dice.chance(0.5) && (await heal())) await restartBesideFullDisk(this.#ground);
    // A member that stays out for long would be replaced.
    if (settings.replaceAfterMs === undefined && dice.chance(0.3) && (await heal()))
      await restoreOldCopy(this.#site, heal);
    if (hasRoomyMajority && (await heal())) await this.#leaveMinoritySick();
  }

  async #leaveMinoritySick(): Promise<void> {
    const site = this.#site;
    const servers = site.machines.filter(({ name }) => name !== site.settings.witness);
    // A client that they shared might be waiting for a login at a sick member.
    const clients = new Map(servers.map((machine) => [machine, new Client(site, "root")]));
    const fault = await serveBesideSickMinority({
      site,
      servers,
      voters: site.machines,
      leader: () => site.leaders[0],
      toleratedFailures: ({ member }) => member?.replica.status().toleratedFailures ?? 0,
      kill(machine) {
        machine.stop(false);
        return () => machine.start();
      },
      spare: Math.floor((site.machines.length - 1) / 2),
      use: (at) =>
        put(this.#ground, clients.get(at)!, { at })
          .then(() => get(this.#ground, clients.get(at)!, at))
          .then(
            () => true,
            (error) => ifRefused(error) ?? false,
          ),
    });
    if (fault !== null) site.log.reach(fault);
  }

  /** Lets time pass until `isDone`, or for `ms`. Resolves with whether it is done. */
  async #watch(ms: number, isDone: () => boolean): Promise<boolean> {
    const site = this.#site;
    const { log } = site;
    for (const end = log.now + ms; log.now < end;) {
      await log.sleep(STEP_MS);
      // The operator may remove a voter just when another has lost its vote for being away.
      this.#isShrinking = this.#operator.leaving !== null || (this.#isShrinking && !this.#faults.isWhole);
      const leastVoters = site.settings.size - Number(this.#isShrinking);
      if (site.leaders.some(({ member }) => member!.replica.voters.length < leastVoters))
        log.violate("keepsSize: the cluster has fewer voters than its size");
      this.#checkSuccessors();
      this.#faults.look();
      if (isDone()) return true;
    }
    return false;
  }

  /** A machine keeps its name when it loses its disk, and nothing else makes one member replace another. */
  #checkSuccessors(): void {
    const { leaders, log } = this.#site;
    const members = leaders[0]?.member?.replica.roster?.members ?? [];
    if (members.some(({ wasVoter }) => wasVoter) && this.#site.isWhole)
      log.reach("a member that had lost its vote gets it back");
    for (const { name, replaces } of members) {
      const old = members.find(({ id }) => id === replaces);
      if (name && old?.name && old.name !== name)
        log.violate(`staysMember: ${name} takes the place of ${old.name}`);
    }
  }

  /** Resolves with whether the cluster is whole. */
  async #heal(): Promise<boolean> {
    const site = this.#site;
    const faults = this.#faults;
    const { log } = site;
    log.tell("-", "the faults end");
    faults.end();
    const mayBeLost = faults.mayHaveLostMajority;
    const isUpgraded = (): boolean =>
      site.machines.every(({ member }) => member?.replica.roster?.version === site.settings.versions[1]);
    let waitedMs = 0;
    let before: string | null = null;
    const isDone = await this.#watch(HEALING_MS, () => {
      faults.supervise();
      const states = mayBeLost && site.leaders.length === 0 ? String(this.#states) : null;
      waitedMs = states !== null && states === before ? waitedMs + STEP_MS : 0;
      before = states;
      return (faults.isWhole && isUpgraded()) || waitedMs >= WAITING_MS;
    });
    if (!isDone) log.violate(`progress: the cluster is not whole: ${this.#states.join("; ")}`);
    else if (waitedMs >= WAITING_MS) this.#checkAdvice();
    return isDone && waitedMs < WAITING_MS;
  }

  get #states(): string[] {
    return this.#site.machines.map(({ name, process, member }) => {
      if (member === undefined) return `${name}: down`;
      const { replica } = member;
      const members = replica
        .members()
        .map((one) => `${one.id}${one.name}${one.isVoter ? "" : "?"}@${one.address}`);
      const led = `led by ${replica.leader} in version ${replica.roster?.version}, with ${members.join(" ")}`;
      return `${name}: ${process!.identity ? led : replica.notReady().message}`;
    });
  }

  #checkAdvice(): void {
    const { log, machines } = this.#site;
    log.reach("a majority is lost, and the others wait");
    const states = this.#states;
    const waiting = states.filter((_, i) => !machines[i]!.process!.identity);
    const isFormed = waiting.length < states.length;
    const isAdvised = (state: string): boolean => ADVICE.test(state);
    if (!(isFormed ? waiting.every(isAdvised) : waiting.some(isAdvised)))
      log.violate(`advice: members wait without saying what to do: ${states.join("; ")}`);
  }
}
