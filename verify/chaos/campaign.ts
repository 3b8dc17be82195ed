// Cycles of load, kill and restart on three real processes. In each cycle, one, two or all of them are killed at some
// moment under load, with or without a power failure, and some again while they start. Disk errors are drawn as well,
// and unreadable sectors on one of the disks. Some kills come during a defragmentation, or right after one.
import { appendFileSync, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Random } from "../../src/base/random.js";
import { DefragmentRequest, DefragmentResponse } from "../../src/transport/proto/gen/rpc.js";
import { RealCluster } from "../../test/support/real-cluster.js";
import { until } from "../../test/support/until.js";
import { unary } from "../../test/system/cluster/unary.js";
import { BadDisk } from "./bad-disk.js";
import {
  BUSY_FAULTS,
  isBusy,
  LARGE_AWAITED,
  leaderChanges,
  MOST_CHANGES,
  MOST_FAILED,
} from "./busy-cycle.js";
import { compare, level } from "./comparison.js";
import { isOfCall, Load, WRITES_PER_CYCLE } from "./load.js";
import { Member, type MemberPlan } from "./member.js";
import { type Defragmentation, Tally } from "./tally.js";

const REPLICAS = 3;
const STEP_WITHIN_MS = 60_000;
/** Each cycle compares the data of this many recent cycles; the end of the campaign compares all. */
const COMPARED_CYCLES = 12;

export interface CampaignPlan extends MemberPlan {
  readonly cycles: number;
  readonly random: Random;
}

/** Something is wrong, so the campaign ends. */
class Broken extends Error {}

export class Campaign {
  readonly tally: Tally;
  readonly #plan: CampaignPlan;
  readonly #random: Random;
  readonly #cluster: RealCluster;
  readonly #members: readonly Member[];
  readonly #load: Load;
  readonly #badDisk: BadDisk;
  readonly #onLine: (line: string) => void;
  #wrong: string[];
  #cycle: number;
  #isEnding: boolean;

  private constructor(plan: CampaignPlan, cluster: RealCluster, onLine: (line: string) => void) {
    const members = cluster.members.map((_, i) => new Member(plan, cluster, i));
    this.tally = new Tally();
    this.#plan = plan;
    this.#random = plan.random;
    this.#cluster = cluster;
    this.#members = members;
    this.#onLine = onLine;
    this.#wrong = [];
    this.#cycle = 0;
    this.#isEnding = false;
    this.#load = new Load(members, plan.random.copy(), (sentence) => this.#wrong.push(sentence));
    this.#badDisk = new BadDisk(members, plan.random);
    for (const member of members) {
      member.onReady = (ms) => this.tally.served(ms);
      member.onEnded = (how) => this.#endedByItself(member, how);
    }
  }

  static async open(plan: CampaignPlan, onLine: (line: string) => void): Promise<Campaign> {
    return new Campaign(plan, await RealCluster.create(REPLICAS, { parent: plan.folder }), onLine);
  }

  /** Returns what is wrong, in sentences. Stops after the first cycle with a problem. */
  async run(): Promise<readonly string[]> {
    try {
      for (const member of this.#members) member.launch([]);
      await this.#allReady();
      while (this.#cycle < this.#plan.cycles) {
        this.#cycle += 1;
        await this.#runCycle();
        if (this.#wrong.length > 0) return this.#wrong;
        this.tally.cycles += 1;
      }
      for (let from = 1; from <= this.#cycle; from += COMPARED_CYCLES) {
        await this.#compare({ from, to: Math.min(from + COMPARED_CYCLES - 1, this.#cycle) });
      }
    } catch (error) {
      if (!(error instanceof Broken)) throw error;
      this.#wrong.push(error.message);
    } finally {
      const ended = this.#load.end();
      for (const member of this.#members) await member.kill();
      await ended;
      for (const member of this.#members) this.tally.struck(member.newFaults());
      this.tally.count(this.#load);
    }
    return this.#wrong;
  }

  /** Summarizes what the campaign did and met. */
  lines(): readonly string[] {
    return [...this.tally.lines(), this.#badDisk.line()];
  }

  /** Kills all members for good: none is launched again. */
  async kill(): Promise<void> {
    this.#isEnding = true;
    await Promise.all(this.#members.map((member) => member.kill()));
  }

  async #runCycle(): Promise<void> {
    const random = this.#random;
    const told: string[] = [];
    const isCrowded = isBusy(this.#cycle);
    if (isCrowded) told.push(await this.#beBusy());
    else this.#load.begin(this.#cycle);
    const spoilt = this.#badDisk.spoilRunning(this.#cycle);
    if (spoilt !== "") told.push(`while running ${spoilt}`);
    const early = 20 + random.below(WRITES_PER_CYCLE - 100);
    await this.#until(`${early} writes are acknowledged`, () => this.#load.inCycle >= early);
    await sleep(random.below(20));
    const victims = shuffled(this.#members, random).slice(0, isCrowded ? REPLICAS : drawCount(random));
    if (!isCrowded && random.below(4) === 0) told.push(await this.#defragment(victims[0]!));
    told.push(await this.#kill(victims));
    if (random.below(4) === 0) {
      await sleep(random.below(500));
      told.push(`while starting ${await this.#kill(victims)}`);
      this.tally.killsWhileStarting += 1;
    }
    await this.#allReady();
    await this.#until("enough writes are acknowledged", () => this.#load.inCycle >= WRITES_PER_CYCLE);
    await this.#load.end();
    await this.#compare({ from: Math.max(1, this.#cycle - COMPARED_CYCLES + 1), to: this.#cycle });
    const failed = this.#badDisk.endCycle();
    if (failed > 0) told.push(`${failed} reads failed`);
    this.#say(`cycle ${this.#cycle}: ${told.join(", ")}; ${this.#load.inCycle} acknowledged`);
  }

  /**
   * Starts all members again, on one processor and with slow disks, and writes large values. Nothing fails, so the
   * leader must stay. Returns how that went, in words; the load goes on.
   */
  async #beBusy(): Promise<string> {
    const load = this.#load;
    for (const member of this.#members) {
      await member.kill();
      this.tally.struck(member.newFaults());
    }
    for (const member of this.#members) member.launch(BUSY_FAULTS, true);
    await this.#compare({ from: this.#cycle, to: this.#cycle });
    const before = await leaderChanges(this.#cluster);
    load.begin(this.#cycle);
    await this.#until(
      `${LARGE_AWAITED} large values are answered`,
      () => load.inCycle + load.unknownInCycle >= LARGE_AWAITED,
    );
    const changes = (await leaderChanges(this.#cluster)) - before;
    const failed = load.unknownInCycle;
    this.tally.wasBusy(changes, failed);
    const text = `${changes} changes of leader and ${failed} failed puts while busy`;
    if (changes > MOST_CHANGES || failed > MOST_FAILED)
      this.#wrong.push(`cycle ${this.#cycle}: ${text}, and nothing had failed`);
    return text;
  }

  /** Returns, in words, when the defragmentation has ended or at some moment before. */
  async #defragment({ name, client }: Member): Promise<string> {
    if (client === null) return `${name} is down`;
    let outcome: Defragmentation = "cut short";
    const path = "/etcdserverpb.Maintenance/Defragment";
    unary(client, path, DefragmentRequest, DefragmentResponse, {}).then(
      () => {
        outcome = "complete";
      },
      (error) => {
        // The disk may be full or have failed.
        outcome = "failed";
        if (!isOfCall(error)) this.#wrong.push(`the defragmentation of ${name} has failed: ${error}`);
      },
    );
    if (this.#random.below(2) === 0) await sleep(this.#random.below(200));
    else await this.#until(`${name} is defragmented`, () => outcome !== "cut short");
    this.tally.defragmentations[outcome] += 1;
    return `defragmentation of ${name} ${outcome}`;
  }

  /**
   * Kills the victims at once, with or without a power failure, and launches them again. Returns what happened, in
   * words.
   */
  async #kill(victims: readonly Member[]): Promise<string> {
    const random = this.#random;
    const isLossy = random.below(10) < 6;
    await Promise.all(victims.map((victim) => victim.kill()));
    let lost = "";
    for (const victim of victims) {
      this.tally.struck(victim.newFaults());
      if (!isLossy) continue;
      const { sectors, entries } = victim.losePower(random);
      this.tally.lost(sectors, entries);
      lost += ` ${victim.name} lost ${sectors} sectors and ${entries} names`;
    }
    this.tally.killed(victims.length, REPLICAS, isLossy);
    const spoilt = this.#badDisk.spoilAtRest(victims, this.#cycle);
    for (const victim of victims) {
      if (random.below(3) === 0) await sleep(random.below(100));
      this.#launch(victim, drawFaults(random));
    }
    return `${victims.map(({ name }) => name).join("+")} killed${isLossy ? `, power lost:${lost}` : ""}${spoilt === "" ? "" : `, ${spoilt}`}`;
  }

  /**
   * A member may end by itself only after a disk error. It is then restarted at once, without further planned errors.
   */
  #endedByItself(member: Member, how: string): void {
    if (this.#isEnding) return;
    const faults = member.newFaults();
    this.tally.struck(faults);
    const error = faults.find((fault) => /^(sync-eio|write-eio|write-enospc) /.test(fault));
    if (error === undefined) {
      this.#wrong.push(
        `${member.name} ended by itself (${how}), and its disk had reported no error:\n${member.output()}`,
      );
      return;
    }
    this.tally.endedByItself += 1;
    const isLossy = this.#random.below(2) === 0;
    if (isLossy) {
      const { sectors, entries } = member.losePower(this.#random);
      this.tally.lost(sectors, entries);
    }
    this.#say(
      `cycle ${this.#cycle}: ${member.name} ended (${how}) at ${error}${isLossy ? ", power lost" : ""}`,
    );
    this.#launch(member, []);
  }

  #launch(member: Member, faults: readonly string[]): void {
    if (!this.#isEnding) member.launch(faults);
  }

  async #allReady(): Promise<void> {
    await this.#until("all serve", () => this.#members.every(({ isReady }) => isReady));
  }

  async #until(what: string, isSo: () => boolean): Promise<void> {
    const outputs = (): string[] => this.#members.map((member) => `${member.name}:\n${member.output()}`);
    const explain = (): string => [`it was not so that ${what}`, ...outputs()].join("\n");
    await until(() => isSo() || this.#wrong.length > 0, explain, {
      timeoutMs: STEP_WITHIN_MS,
      everyMs: 2,
    }).catch((error: Error) => {
      throw new Broken(error.message);
    });
    if (!isSo()) throw new Broken(`cycle ${this.#cycle} was given up`);
  }

  /**
   * Tries again if a replica cannot answer: a disk error may have just ended it, or it is receiving its state from the
   * others.
   */
  async #compare(cycles: { readonly from: number; readonly to: number }): Promise<void> {
    const reader = this.#members[this.#random.below(REPLICAS)]!;
    const end = performance.now() + STEP_WITHIN_MS;
    for (;;) {
      await this.#allReady();
      try {
        const apart = await level(this.#members, this.#load.highestRevision);
        const wrong = apart === null ? await compare(this.#members, reader, this.#load, cycles) : [apart];
        this.#wrong.push(...wrong);
        return;
      } catch (error) {
        if (!isOfCall(error)) throw error;
        if (performance.now() > end)
          throw new Broken(`a read fails again and again: ${(error as Error).message}`);
        await sleep(200);
      }
    }
  }

  #say(line: string): void {
    appendFileSync(join(this.#plan.folder, "chaos.log"), `${line}\n`);
    this.#onLine(line);
  }
}

/** Usually one or all. */
function drawCount(random: Random): number {
  const draw = random.below(20);
  return draw < 8 ? 1 : draw < 12 ? 2 : REPLICAS;
}

function shuffled<T>(list: readonly T[], random: Random): T[] {
  return list
    .map((each) => ({ each, at: random.next() }))
    .sort((a, b) => a.at - b.at)
    .map(({ each }) => each);
}

/** In the notation of lossy-disk.c: the n-th operation of a kind fails. */
function drawFaults(random: Random): string[] {
  const faults: string[] = [];
  const draw = random.below(12);
  if (draw === 0) faults.push(`sync-eio:${1 + random.below(300)}`);
  if (draw === 1) faults.push(`write-eio:${1 + random.below(300)}`);
  if (draw === 2) faults.push(`write-enospc:${1 + random.below(20)}`);
  if (random.below(2) === 0) faults.push(`short-write:${2 + random.below(50)}`);
  if (random.below(3) === 0) faults.push(`slow-sync:${5 + random.below(50)}`);
  return faults;
}

/** Creates a folder for one campaign, and returns it with a function that removes it. */
export function campaignFolder(parent: string): { readonly folder: string; remove(): void } {
  const folder = mkdtempSync(join(parent, "synod-chaos-"));
  return { folder, remove: () => rmSync(folder, { recursive: true, force: true }) };
}
