// Backups in the hands of a careless operator, in a real folder and a mock bucket: jobs overlap, crash at any step,
// have wrong clocks and meet a bad store, and copies of the cluster save to the same place. One job runs at a time,
// from one pause to the next, so a seed always gives the same run. `SEED` is the first seed, and `SEEDS` their number.
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { Readable } from "node:stream";
import { after, mock, test } from "node:test";
import { MemoryLedger } from "../../../../test/support/memory-ledger.js";
import { type Action, startMockBucket } from "../../../../test/support/mock-bucket.js";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { SEED } from "../../../../test/support/seeded.js";
import { Dice } from "../../../../verify/dice.js";
import { PATIENCE } from "../s3/request.js";
import { type Fill, writeChecked } from "./local-files.js";
import { NodeMedium } from "./medium.js";
import { saveAt, withPlainFile } from "./places.js";
import type { BackupFormat } from "./plan.js";
import { BackupSeries } from "./series.js";

const SEEDS = Number(process.env.SEEDS ?? 40);
const JOBS = 16;
const HOUR_MS = 3_600_000;
const YEAR_MS = 8760 * HOUR_MS;
const START = Date.UTC(2030, 0, 1);
/** As many tries as fall into an outage of a minute. */
const OUTAGE_TRIES = 16;
/** The name to which a cron job saves. */
const FIXED = "nightly.snap";
const NEVER = new AbortController().signal;

const bucket = await startMockBucket();
for (const name of Object.keys(process.env)) if (name.startsWith("AWS_")) delete process.env[name];
Object.assign(process.env, bucket.env, { HOME: "", USERPROFILE: "", TMPDIR: scratchFolder() });
// Outages are counted in tries, and a job that has crashed must not time out.
Object.assign(PATIENCE, { pauseMs: 0, idleMs: HOUR_MS });
// Each job that has crashed still waits to delete its temporary files.
process.setMaxListeners(3 * JOBS);
mock.timers.enable({ apis: ["Date"] });
after(() => bucket.close());

interface Cluster {
  readonly name: string;
  readonly ledger: MemoryLedger;
  /** Its scheduled backups in the order in which they began, with those from before it was copied. */
  readonly history: Job[];
  /** It has the addresses of another one. Until one of them sees a backup of the other, neither can know. */
  readonly isTwin: boolean;
}

interface Job {
  /** Also the content of its backup. */
  readonly title: string;
  readonly kind: "scheduled" | "restart" | "by hand" | "fixed name";
  readonly cluster: Cluster;
  readonly member: number;
  readonly at: number;
  /** Other jobs ran while it did. */
  isOverlapped: boolean;
  /** Something happened to it that may make it fail. */
  isExcused: boolean;
  /** It has reported success. */
  isSaved: boolean;
  hasCrashed: boolean;
  outageTries: number;
  resume(): void;
  ended: Promise<void>;
}

/** The place of a scheduled backup's name in a cluster's history; -1 if the cluster has never picked that name. */
function turnOf({ history }: Cluster, job: Job): number {
  if (history.includes(job)) return history.indexOf(job);
  return history.findIndex(({ at, member }) => at === job.at && member === job.member);
}

/** Twins have picked the same name, and this one has failed before it saw that. It takes the backup for its own. */
function isNamesake(cluster: Cluster, job: Job): boolean {
  const own = cluster.history[turnOf(cluster, job)];
  return own !== undefined && own !== job && !own.isSaved && (cluster.isTwin || job.cluster.isTwin);
}

class Run {
  readonly #dice: Dice;
  readonly #isBucket: boolean;
  readonly #place: string;
  readonly #keep: number;
  readonly #clusters: Cluster[];
  readonly #jobs: Job[] = [];
  readonly #running = new Set<Job>();
  readonly #store = { damages: false, refusesDeletion: false };
  readonly story: string[] = [];
  #current: Job | null = null;
  #onPause: () => void = () => {};
  #failure: unknown = null;
  #now = START;

  constructor(seed: number) {
    this.#dice = new Dice(seed);
    this.#isBucket = this.#dice.chance(0.6);
    this.#place = this.#isBucket ? "s3://backups/" : `${scratchFolder()}/`;
    this.#keep = 1 + this.#dice.below(3);
    this.#clusters = [{ name: "original", ledger: new MemoryLedger(), history: [], isTwin: false }];
    this.story.push(`seed ${seed}: ${this.#place}, keep ${this.#keep}`);
    mock.timers.setTime(START);
    bucket.objects.clear();
    bucket.pause = () => this.#pause();
    bucket.trouble = (action) => this.#trouble(action);
  }

  async play(): Promise<void> {
    try {
      await this.#calmBackup(this.#clusters[0]!);
      while (this.#jobs.length < JOBS || this.#running.size > 0) {
        const wantsJob = this.#running.size === 0 || (this.#running.size < 3 && this.#dice.chance(0.1));
        if (wantsJob && this.#jobs.length < JOBS) await this.#operate();
        else await this.#stepOrCrash(this.#dice.pick([...this.#running]));
      }
      await this.#heal();
    } finally {
      this.#current = null;
      bucket.trouble = () => "denied";
      for (const job of this.#jobs) {
        job.hasCrashed = true;
        job.resume();
      }
      await Promise.all(this.#jobs.map(({ ended }) => ended));
    }
  }

  // ---- The operator

  async #operate(): Promise<void> {
    const dice = this.#dice;
    await this.#checkNewest();
    if (dice.chance(0.8)) this.#wait();
    if (dice.chance(0.25)) this.#store.damages = this.#isBucket && dice.chance(0.6);
    if (dice.chance(0.2)) this.#store.refusesDeletion = this.#isBucket && dice.chance(0.6);
    if (dice.chance(0.08) && this.#clusters.length < 3) this.#copy(dice.pick(this.#clusters));
    const cluster = dice.pick(this.#clusters);
    const member = 1 + dice.below(2);
    const kind = dice.weighted({
      scheduled: 6,
      restart: 2,
      "by hand": this.#isBucket ? 2 : 0,
      "fixed name": 3,
    });
    // A member does one thing at a time.
    const isBusy = [...this.#running].some((job) => job.cluster === cluster && job.member === member);
    const isOfMember = kind === "scheduled" || kind === "restart";
    if (isOfMember && isBusy) return;
    const clockMs = kind === "scheduled" && dice.chance(0.12) ? dice.pick([YEAR_MS, -YEAR_MS]) : 0;
    await this.#step(this.#begin(kind, cluster, isOfMember ? member : 0, clockMs));
  }

  /** Jobs overlap within seconds. */
  #wait(): void {
    this.#now += this.#running.size === 0 ? HOUR_MS : 1000;
    mock.timers.setTime(this.#now);
  }

  #copy(source: Cluster): void {
    const isTwin = this.#dice.chance(0.5);
    const name = `${isTwin ? "twin" : "copy"} ${this.#clusters.length}`;
    const ledger = isTwin ? source.ledger.copyAt() : source.ledger.copyAt(name);
    this.#clusters.push({ name, ledger, history: [...source.history], isTwin });
    this.story.push(`${name} starts on the disks of ${source.name}`);
  }

  async #calmBackup(cluster: Cluster): Promise<void> {
    this.#wait();
    const job = this.#begin("scheduled", cluster, 1, 0);
    this.#running.delete(job);
    while (await this.#step(job));
    assert.ok(job.isSaved, `recovers: ${job.title} has failed`);
  }

  /** When all is well again, backups are saved, and old ones are deleted. */
  async #heal(): Promise<void> {
    this.#store.damages = false;
    this.#store.refusesDeletion = false;
    for (const cluster of this.#clusters) await this.#calmBackup(cluster);
    await this.#checkNewest();
    // A series that a cluster has left stays.
    if (this.#clusters.length > 1) return;
    const kept = this.#goodBackups().filter(({ kind, isSaved }) => kind === "scheduled" && isSaved);
    assert.ok(kept.length <= this.#keep, `prunes: ${kept.length} backups are left`);
  }

  // ---- Jobs

  #begin(kind: Job["kind"], cluster: Cluster, member: number, clockMs: number): Job {
    const at = this.#now + clockMs;
    const isSameSecond = this.#jobs.some((other) => other.at === at && other.member === member);
    const job: Job = {
      title: `job ${this.#jobs.length} (${kind}, ${cluster.name}, member ${member}, ${new Date(at).toISOString()})`,
      kind,
      cluster,
      member,
      at,
      isOverlapped: this.#running.size > 0,
      isExcused: (clockMs !== 0 && this.#isBucket) || (kind === "scheduled" && isSameSecond),
      isSaved: false,
      hasCrashed: false,
      outageTries: 0,
      resume: () => {},
      ended: Promise.resolve(),
    };
    for (const other of this.#running) other.isOverlapped = true;
    this.#jobs.push(job);
    this.#running.add(job);
    if (kind === "scheduled") cluster.history.push(job);
    job.ended = new Promise<void>((resolve) => {
      job.resume = resolve;
    })
      .then(() => this.#work(job))
      .then(
        () => this.#end(job, null),
        (error: Error) => this.#end(job, error),
      );
    this.story.push(`${job.title} begins`);
    return job;
  }

  async #work(job: Job): Promise<void> {
    const content = Buffer.from(job.title);
    const pause = async (): Promise<void> => {
      await this.#pause();
      if (job.hasCrashed) throw new Error("crashed");
    };
    async function* pieces(): AsyncGenerator<Uint8Array> {
      yield content.subarray(0, 8);
      await pause();
      yield content.subarray(8);
    }
    const check = async (path: string): Promise<object> => {
      const isIntact = content.equals(await readFile(path));
      await pause();
      if (!isIntact) throw new Error("the file is damaged");
      return {};
    };
    if (job.kind === "by hand" || job.kind === "fixed name") {
      const fill: Fill = async (write) => {
        for await (const piece of pieces()) await write(piece);
      };
      await saveAt(this.#place + (job.kind === "by hand" ? "" : FIXED), {
        recipients: [],
        make: (file) => writeChecked(file, "replace", fill, check),
        seriesOf: async () => job.cluster.ledger.record()?.series,
        warn: () => {},
      });
      return;
    }
    const format: BackupFormat = { piecesOf: pieces, check };
    const { ledger } = job.cluster;
    const owner = { clusterId: "1", diskIds: ["a"], replica: job.member, dataDir: "", ledger };
    const plan = { directory: this.#place, intervalMs: HOUR_MS, keep: this.#keep };
    const series = new BackupSeries(plan, owner, new NodeMedium(plan, owner, format), () => {});
    if (job.kind === "restart") return this.#checkCounted(job, await series.open(NEVER));
    const none = Readable.from([]);
    await series.save(job.at, async () => ({ slot: 1, bytes: 1, pieces: none, lentPieces: none }), NEVER);
  }

  #end(job: Job, error: Error | null): void {
    if (job.hasCrashed) return;
    this.#running.delete(job);
    job.isSaved = error === null && job.kind !== "restart";
    job.resume = () => {};
    this.story.push(`${job.title} ${error === null ? "ends" : `fails: ${error.message}`}`);
    if (error instanceof assert.AssertionError) this.#failure = error;
    else if (error !== null && !job.isExcused && !job.isOverlapped)
      this.#failure = new Error(`succeeds: ${job.title} has failed for no good reason`);
    this.#current = null;
    this.#onPause();
  }

  /** Hands control from the current job back to the search. */
  #pause(): Promise<void> {
    const job = this.#current;
    if (job === null) return Promise.resolve();
    return new Promise((resolve) => {
      job.resume = resolve;
      this.#onPause();
    });
  }

  async #stepOrCrash(job: Job): Promise<void> {
    if (this.#dice.chance(this.#isBucket ? 0.01 : 0.1)) {
      this.story.push(`${job.title} crashes`);
      job.hasCrashed = true;
      this.#running.delete(job);
    } else await this.#step(job);
  }

  /** Lets the job run up to its next pause, and checks what it has done. False if it has ended. */
  async #step(job: Job): Promise<boolean> {
    const before = this.#files();
    this.#current = job;
    await new Promise<void>((resolve) => {
      this.#onPause = resolve;
      job.resume();
    });
    const goesOn = this.#current !== null;
    this.#current = null;
    if (this.#failure !== null) throw this.#failure;
    const now = this.#files();
    for (const [name, content] of before) {
      const lost = this.#jobs.find(({ title }) => title === content);
      if (lost !== undefined && now.get(name) !== content) this.#checkLoss(job, lost, name);
    }
    return goesOn;
  }

  #trouble(action: Action): "down" | "denied" | "damaged" | "lost" | undefined {
    const job = this.#current;
    if (job === null) return undefined;
    if (job.outageTries === 0 && this.#dice.chance(0.003)) {
      this.story.push("the store is down for a minute");
      job.outageTries = OUTAGE_TRIES + 1;
    }
    if (job.outageTries > 1) {
      job.outageTries -= 1;
      return "down";
    }
    if (action === "delete" && this.#store.refusesDeletion) return "denied";
    if (action === "complete" && this.#store.damages && this.#dice.chance(0.7)) {
      this.story.push(`an upload of ${job.title} is damaged`);
      job.isExcused = true;
      return "damaged";
    }
    return this.#dice.chance(0.03) ? "lost" : undefined;
  }

  // ---- What must hold

  /** The content of each file or object, by its name. */
  #files(): Map<string, string> {
    if (this.#isBucket) return new Map([...bucket.objects].map(([key, bytes]) => [key, String(bytes)]));
    const names = readdirSync(this.#place).filter((name) => !name.endsWith(".part"));
    return new Map(names.map((name) => [name, readFileSync(join(this.#place, name), "utf8")]));
  }

  #goodBackups(): Job[] {
    const contents = new Set(this.#files().values());
    return this.#jobs.filter(({ title }) => contents.has(title));
  }

  /** `actor` has deleted or overwritten the intact backup of `lost`. */
  #checkLoss(actor: Job, lost: Job, name: string): void {
    const what = `${actor.title} has removed ${name} of ${lost.title}`;
    const good = this.#goodBackups();
    if (lost.kind === "fixed name") {
      if (name !== FIXED) return;
      assert.ok(
        good.some(({ kind }) => kind === "fixed name"),
        `keepsGood: ${what}, and there is no good one in its place`,
      );
      return;
    }
    // Whoever cannot tell that an upload is good may clear it away.
    if (!lost.isSaved && lost.cluster === actor.cluster) return;
    const { cluster } = actor;
    const isOwn =
      lost.cluster === cluster || (cluster.isTwin && turnOf(cluster, lost) >= 0) || isNamesake(cluster, lost);
    assert.ok(lost.kind === "scheduled" && isOwn, `sparesOthers: ${what}`);
    if (!lost.isSaved) return;
    const isLater = (job: Job): boolean =>
      turnOf(cluster, job) > turnOf(cluster, lost) || (job.isOverlapped && lost.isOverlapped);
    const later = good.filter((job) => turnOf(cluster, job) >= 0 && isLater(job));
    assert.ok(later.length >= this.#keep, `keepsNewest: ${what}, with ${later.length} later good ones`);
  }

  /** What a member counts after a restart was intact, and is its cluster's. */
  #checkCounted(job: Job, counted: readonly { readonly at: number }[]): void {
    if (job.isOverlapped) return;
    const good = this.#goodBackups().filter((each) => turnOf(job.cluster, each) >= 0);
    for (const { at } of counted) {
      const isGood = good.some((each) => each.at === at);
      assert.ok(isGood, `countsVerified: ${job.title} counts a backup of ${new Date(at).toISOString()}`);
    }
  }

  /** A restore from the prefix gets the latest good backup, or is told to choose among clusters. */
  async #checkNewest(): Promise<void> {
    if (!this.#isBucket) return;
    const reading = { path: undefined, option: "", warn: () => {} };
    const found = await withPlainFile(this.#place, reading, async (file, place) => ({
      name: basename(place),
      content: await readFile(file, "utf8"),
    })).catch((error: Error) => error);
    if (found instanceof Error) {
      const isRight = this.#clusters.length > 1 && /several clusters/.test(found.message);
      return assert.ok(isRight, `findsNewest: ${found.message}`);
    }
    const newest = this.#jobs.find(({ title }) => title === found.content);
    assert.ok(newest !== undefined, `findsNewest: ${found.name} is damaged`);
    const saved = this.#goodBackups().filter(({ isSaved, kind }) => isSaved && kind !== "fixed name");
    for (const job of saved) {
      // Saves by hand in the same second get the next ones as their names.
      const isClose: boolean = Math.abs(job.at - newest.at) < JOBS * 1000;
      const isEarlier: boolean = this.#jobs.indexOf(job) <= this.#jobs.indexOf(newest);
      assert.ok(isEarlier || isClose, `findsNewest: ${newest.title} hides ${job.title}`);
      const isUnknowable: boolean = newest.cluster.isTwin
        ? newest.cluster.history.includes(job) || job.kind === "by hand"
        : job.cluster.isTwin;
      const isOfCopy: boolean =
        newest.kind === "scheduled" && job.cluster !== newest.cluster && job.kind === "scheduled";
      assert.ok(
        !isOfCopy || isUnknowable || isClose,
        `findsNewest: ${newest.title} passes for ${job.cluster.name}`,
      );
    }
  }
}

test("no good backup is replaced, hidden or deleted because of a bad one, or by another cluster", async () => {
  const failures: string[] = [];
  let firstStory = "";
  for (let seed = SEED; seed < SEED + SEEDS; seed += 1) {
    const run = new Run(seed);
    await run.play().catch((error: Error) => {
      failures.push(`seed ${seed}: ${error.message}`);
      firstStory ||= run.story.join("\n");
    });
  }
  assert.ok(failures.length === 0, `${failures.join("\n")}\n\n${firstStory}`);
});
