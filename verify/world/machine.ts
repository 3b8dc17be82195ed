// A machine that runs the member that we ship, one process after the other. Its disk and store outlive the process, and
// its address can change between starts.

import { SINCE } from "../../src/base/protocol-versions.js";
import { StateCorrupt } from "../../src/library/machine/machine.js";
import { Unavailable } from "../../src/library/replica/calls/errors.js";
import { MemberRemoved } from "../../src/library/replica/members/member-error.js";
import type { Logger } from "../../src/library/replica/status.js";
import { DataDirectoryError } from "../../src/library/wal/data-directory-error.js";
import { MemoryMedium } from "../../src/server/kv/records/memory-record-store.js";
import { DiskReplacement, type Rejoining } from "../../src/server/member/disk-replacement.js";
import type { MemberHost } from "../../src/server/member/host.js";
import { LISTED_MS, Member, type MemberPlan } from "../../src/server/member/member.js";
import { keepRunning } from "../../src/server/member/restarts.js";
import type { Dice } from "../dice.js";
import { type DiskAilment, SimDisk } from "../sim/world/disk.js";
import { drawReplicaSizes, drawSegmentBytes, withMoreEarlyVotes } from "../sizes.js";
import { SimDirectory } from "./directory.js";
import { type HostSite, Process } from "./process.js";
import { nameOf } from "./settings.js";

export type { Observer } from "./process.js";

/** After an orderly stop, how long timers may keep the process from ending. */
const EXIT_MS = 3000;
export const TOKEN = "sim";
const USER_LIMITS = { "max-requests-per-user": 4, "max-leases-per-user": 2, "max-watches-per-user": 1 };
/** The simulated network does not look at it, but discovery requires it. */
const TLS = { cert: "unused", key: "unused", ca: "unused" };

/** What a machine needs of the others, and tells them. */
export interface MachineContext extends HostSite {
  readonly machines: readonly Machine[];
  /** The addresses of the first members, if they are listed. */
  readonly listed: readonly string[];
  onRemoved(machine: Machine): void;
  /** Whether it has last run with an id that belongs to another disk, or may have another history. */
  isStray(machine: Machine): boolean;
  /** For tests that give the member another plan or other ports. */
  assemble?(machine: Machine, plan: MemberPlan, host: MemberHost): Member;
}

export class Machine {
  readonly name: string;
  readonly dice: Dice;
  readonly #site: MachineContext;
  address: string;
  disk!: SimDisk;
  medium!: MemoryMedium;
  directory!: SimDirectory;
  /** The newest protocol version that its release knows. */
  version: number;
  readonly priority: number;
  /** It asks the others for its place, which an operator has reserved. */
  joins = false;
  inquiryMs = 0;
  commandMs: number;
  /** Null while it is down. */
  process: Process | null = null;
  /** Somebody has begun to lead the new cluster without having met this member. */
  #wasMissedAtFounding = false;

  constructor(site: MachineContext, name: string, address: string, version: number) {
    this.#site = site;
    this.name = name;
    this.address = address;
    this.version = version;
    this.dice = site.dice.fork(`machine ${name}`);
    this.priority = site.settings.hasPriorities ? this.dice.below(4) : 0;
    this.commandMs = site.settings.commandMs;
    this.#newDisk();
  }

  /** Undefined while it is down. */
  get member(): Member | undefined {
    return this.process?.member;
  }

  #newDisk(): void {
    const { log } = this.#site;
    this.disk = new SimDisk(this.dice.fork("disk"), () => {}, log.queue);
    // On a slow disk, crashes often fall between the steps of a pledge.
    this.disk.manners.slowness = this.dice.decide("hasSlowDisk", 0.3) ? 8 : 0.2;
    this.medium = new MemoryMedium();
    this.directory = new SimDirectory(this, () => {
      if (!this.#site.isStray(this)) log.violate(`keepsRightDisk: ${this.name} sets its data aside`);
    });
  }

  /** Like a snapshot of a volume. */
  copyDiskOf({ disk: { memory }, medium: { records, chunks, head, condemned } }: Machine): void {
    for (const name of memory.names()) this.disk.memory.put(name, memory.bytesOf(name));
    for (const { main, sub, sealed } of records.rows)
      if (sealed) this.medium.records.append({ main, sub, sealed });
    Object.assign(this.medium, { chunks: new Map(chunks), head, condemned });
  }

  setFull(isFull: boolean): void {
    this.disk.memory.quota = isFull ? 0 : Number.POSITIVE_INFINITY;
    this.medium.isFull = isFull;
  }

  setDiskAilment(ailment: DiskAilment | null): void {
    this.disk.setAilment(ailment);
  }

  /** For the process that runs now. */
  setClockError(ms: number): void {
    this.process!.life.wallAhead = ms;
  }

  tell(text: string): void {
    this.#site.log.tell(`${this.name} ${this.address}`, text);
  }

  start(): void {
    if (this.process !== null) return;
    const { log } = this.#site;
    const process = new Process(this.#site, this);
    const { life, stopAsked: stop } = process;
    const plan = this.#plan();
    const logger = this.#logger();
    const startedAt = life.now();
    const lostDisk = this.#replacement(process, logger);
    this.process = process;
    this.tell(`* starts with protocol version ${this.version}`);
    keepRunning({
      clock: life,
      logger,
      stop,
      lostDisk,
      start: async () => {
        if (process.member !== undefined && lostDisk.rejoining === null && !this.#site.isStray(this))
          log.reach("a member restarts to rebuild its store");
        const host = process.host();
        const next = planAfter(plan, lostDisk.rejoining);
        process.member = this.#site.assemble?.(this, next, host) ?? new Member(next, host, logger);
        return (await process.member.start(stop)) ? process.member : null;
      },
      onReady: () => {
        process.isReady = true;
        this.tell("is ready");
        if (life.now() - startedAt < LISTED_MS) this.#checkListed(process.member!);
      },
      onStuck: () => log.violate(`stopsInTime: ${this.name} does not finish its shutdown`),
    }).then(
      () => this.#exit(process, EXIT_MS),
      (error: Error) => this.#onFailed(process, error),
    );
  }

  #replacement(process: Process, logger: Logger): DiskReplacement {
    const { life, stopAsked } = process;
    const site = this.#site;
    const { address, joins } = this;
    const others = site.settings.discovers ? [] : site.listed.filter((other) => other !== address);
    return new DiskReplacement(
      {
        peerUrl: `http://${address}`,
        address,
        own: [address],
        others,
        joins,
        discovers: site.settings.discovers,
      },
      {
        clock: life,
        directory: this.directory.view(life),
        openAsking: async () => site.askingFrom(this, process),
      },
      logger,
      stopAsked,
    );
  }

  #checkListed({ replica, store }: Member): void {
    const own = replica.options.about?.clientUrls;
    const listed = replica.members().find(({ id }) => id === replica.options.id)?.clientUrls;
    if (store !== undefined && own !== undefined && String(listed) !== String(own))
      this.#site.log.violate(`listedWhenReady: ${this.name} is listed with the client URLs [${listed}]`);
  }

  #plan(): MemberPlan {
    const { settings } = this.#site;
    const { dice } = this;
    const { quotaBytes, backupMs, retentionMs } = settings;
    const { replica, ownOptions } = this.replicaPlan();
    return {
      name: this.name,
      dataDir: this.name,
      peerPlaces: this.address,
      members: () => [],
      electionMs: 500,
      maxRequestBytes: 1 << 20,
      watchProgressMs: 700,
      replica: { ...replica, clientUrls: [`https://${this.address}`] },
      // As in `synod serve`, a listed member is known by its name, so that it can have another id later.
      ownOptions: { ...ownOptions, byName: replica.id === undefined ? undefined : { join: [] } },
      auth: () => ({ hasCertificateUsers: true, tokenTtlMs: 5000 }),
      hasLeaseCheckpoints: dice.chance(0.5),
      limitFlags: {
        ...(quotaBytes > 0 &&
          dice.chance(0.8) && { "quota-backend-bytes": quotaBytes + dice.below(2) * 1000 }),
        ...(settings.hasUserLimits && USER_LIMITS),
      },
      compaction: retentionMs === 0 ? null : { mode: "periodic", periodMs: retentionMs },
      backups:
        backupMs === 0
          ? null
          : { directory: "backups", keep: 1, ...this.#site.observer.archivePlan, intervalMs: backupMs },
    };
  }

  protected replicaPlan(): Pick<MemberPlan, "replica" | "ownOptions"> {
    const { settings } = this.#site;
    const { dice } = this;
    const segmentBytes = drawSegmentBytes(dice);
    return {
      replica: {
        ...this.#place(),
        token: TOKEN,
        tls: TLS,
        heartbeatMs: 100,
        peerUrls: [`http://${this.address}`],
        priority: this.priority,
        leaderLease: settings.leaderLeaseMs === 0 ? undefined : { ms: settings.leaderLeaseMs },
      },
      ownOptions: {
        segmentBytes,
        tailBytes: segmentBytes,
        snapshotBytes: 2048,
        sizes: withMoreEarlyVotes(drawReplicaSizes(dice), this.#site.machines.indexOf(this) + 1),
        knownVersion: this.version,
      },
    };
  }

  #place(): MemberPlan["replica"] {
    const { settings, listed, machines } = this.#site;
    const { size, witness, replaceAfterMs } = settings;
    const { name, address } = this;
    if (settings.discovers)
      return { name, address, discover: { hosts: ["site:1"], size, witness, replaceAfterMs } };
    const others = machines.filter((other) => other !== this).map((other) => other.address);
    if (this.joins) return { name, address, join: others.length > 0 ? others : listed };
    const names = listed.map((_, i) => nameOf(i));
    const byId = (texts: readonly string[]) => Object.fromEntries(texts.map((text, i) => [i + 1, text]));
    return {
      id: names.indexOf(name) + 1,
      members: byId(listed),
      names: byId(names),
      witness: witness === undefined ? undefined : names.indexOf(witness) + 1,
    };
  }

  #logger(): Logger {
    return {
      info: (_, text) => {
        this.tell(text);
        // A member logs each new leader. A listener for that event would add tasks, and so change the run.
        this.#noteMissed();
      },
      warn: (_, text) => this.tell(`warns: ${text}`),
      error: ({ error }: { error?: Error }, text) => {
        // A damaged store is logged as an error, and repaired. So is being ousted.
        if (error === undefined && this.#site.isStray(this)) this.tell(`reports: ${text}`);
        else if (!(error instanceof StateCorrupt))
          this.#site.log.violate(`staysUp: ${this.name}: ${text}: ${error?.stack}`);
      },
    };
  }

  /** The process ends when no timer is left. */
  #exit(process: Process, leftMs: number): void {
    const { log } = this.#site;
    if (this.process !== process) return;
    if (process.life.timers.size === 0) {
      log.reach("a member stops in order");
      this.stop(false);
    } else if (leftMs < 0)
      log.violate(`stopsInTime: ${this.name} leaves a timer: ${[...process.life.timers.values()]}`);
    else process.life.after(50, () => this.#exit(process, leftMs - 50));
  }

  #noteMissed(): void {
    const replica = this.member?.replica;
    if (!replica?.leadingBallot || replica.roster?.version !== SINCE.rosters) return;
    const { met } = this.process!;
    const missed = replica.members().filter(({ id }) => id !== replica.options.id && !met.has(id));
    for (const machine of this.#site.machines)
      if (missed.some(({ name }) => name === machine.name)) machine.#wasMissedAtFounding = true;
  }

  /**
   * It has an old release, and the cluster had raised its version before this one got a vote. A first member votes from
   * the start, but the very first raise does not wait for one that the leader has never met (V8).
   */
  #cameTooLate({ member }: Process): boolean {
    const hasSeenRaise = (member?.replica.roster?.version ?? 0) > SINCE.rosters;
    const mayBeSkipped = this.#wasMissedAtFounding && !hasSeenRaise;
    return this.#site.machines.some(({ member }) => {
      const replica = member?.replica;
      if (!replica?.isOpen) return false;
      const votes = replica.members().some(({ name, isVoter }) => name === this.name && isVoter);
      return (!votes || mayBeSkipped) && (replica.roster?.version ?? 0) > this.version;
    });
  }

  #onFailed(process: Process, error: Error): void {
    if (this.process !== process) return;
    this.tell(`has stopped: ${error.message}`);
    this.stop(false);
    const cause = (error.cause ?? error) as Error;
    if (cause instanceof MemberRemoved) this.#site.onRemoved(this);
    else if (cause instanceof DataDirectoryError && this.#cameTooLate(process))
      this.version = this.#site.settings.versions[1];
    // Nobody has told it its place in time. It is started again like any other machine.
    else if (!(this.joins && error instanceof Unavailable))
      this.#site.log.violate(`staysUp: ${this.name} has stopped: ${cause.stack}`);
  }

  stop(losesPower: boolean): void {
    const { process } = this;
    if (process === null) return;
    this.tell(losesPower ? "* loses its power" : "* ends");
    this.process = null;
    process.end();
    this.disk.end(losesPower, true);
    if (losesPower) this.directory.onPowerFailure(this.dice);
  }

  wipe(): void {
    this.stop(false);
    this.tell("* loses its disk");
    this.#newDisk();
    this.version = this.#site.settings.versions[1];
  }
}

function planAfter(plan: MemberPlan, rejoining: Rejoining | null): MemberPlan {
  if (rejoining === null) return plan;
  return { ...plan, ownOptions: { ...plan.ownOptions, byName: { join: rejoining.addresses } } };
}
