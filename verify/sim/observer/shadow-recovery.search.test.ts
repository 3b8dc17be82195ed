// Shadow recovery: with a correct log, every possible crash image shows everything that was acknowledged, and looking
// at it does not disturb the log. Each kind of broken log is caught.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../../src/base/random.js";
import type { Disk } from "../../../src/library/wal/disk.js";
import { DataDirectory } from "../../../src/library/wal/identity.js";
import { MemoryDisk, type MemoryDiskOptions } from "../../../src/library/wal/memory-disk.js";
import { type Ballot, ballotOf } from "../../../src/paxos/terms/ballot.js";
import { Memberships, majorityOf } from "../../../src/paxos/terms/membership.js";
import type { LogRecord } from "../../../src/paxos/terms/outbox.js";
import { chosen, quiet, vote, WalLife } from "../../../test/support/wal-life.js";
import { Ghost, InvariantBroken } from "./ghost.js";
import { onAppend, onDurable } from "./observe.js";
import { type CrashImage, recoverShadow, ShadowRecoveries } from "./shadow-recovery.js";

const ID = 1;
const CLUSTER = "0123456789abcdef";
const SEGMENT = 16 * 1024;
const B1 = ballotOf(1, 2);
const B2 = ballotOf(2, 3);
const IMAGES = 30;

/** A value that fills several sectors. */
const big = (slot: number) => `${slot} `.repeat(400);

/** A log with its disk, and a ghost that is told what the log accepts and what it reports as durable. */
class Watched {
  readonly disk: MemoryDisk;
  readonly ghost: Ghost;
  readonly life: WalLife;
  readonly #unproven: { turn: number; promise: Ballot; records: readonly LogRecord[] }[];

  private constructor(disk: MemoryDisk, ghost: Ghost, life: WalLife) {
    this.disk = disk;
    this.ghost = ghost;
    this.life = life;
    this.#unproven = [];
  }

  /** `seen`: the disk as the log sees it. */
  static async open(
    options: MemoryDiskOptions = {},
    seen = (disk: MemoryDisk): Disk => disk,
  ): Promise<Watched> {
    const disk = new MemoryDisk(options);
    const ghost = new Ghost(new Memberships(majorityOf([1, 2, 3]), 64));
    const who = { clusterId: CLUSTER, replica: ID, randomHex: () => "1".repeat(32) };
    ghost.replica(ID).incarnation = (await DataDirectory.open(disk, who)).identity.incarnation;
    return new Watched(disk, ghost, await WalLife.open(seen(disk), { segmentBytes: SEGMENT }));
  }

  append(records: readonly LogRecord[], promise: Ballot = 0): void {
    for (const record of records) onAppend(this.ghost, ID, record);
    this.#unproven.push({ turn: this.life.append(records, promise), promise, records });
  }

  /** Runs until nothing is pending, and tells the ghost what the log has reported as durable. */
  async settle(): Promise<void> {
    await quiet();
    const replica = this.ghost.replica(ID);
    while (this.#unproven.length > 0 && this.#unproven[0]!.turn <= this.life.provenTurn) {
      const { promise, records } = this.#unproven.shift()!;
      replica.durablePromise = Math.max(replica.durablePromise, promise);
      for (const record of records) onDurable(this.ghost, ID, record);
    }
  }

  image(seed: number, differing: Partial<CrashImage> = {}): CrashImage {
    const common = {
      id: ID,
      clusterId: CLUSTER,
      executedUpTo: 0,
      isVolatile: false,
      isWitness: false,
      isDamaged: false,
    };
    return { ...common, ...this.disk.crashImage(new Random(seed)), ...differing };
  }

  /** The violations found in several crash images; "": none. */
  async found(differing: Partial<CrashImage> = {}): Promise<Set<string>> {
    const found = new Set<string>();
    for (let seed = 0; seed < IMAGES; seed += 1) {
      const what = await recoverShadow(this.ghost, this.image(seed, differing)).then(
        () => "",
        (error: Error) => {
          assert.ok(error instanceof InvariantBroken, error.stack);
          return error.message;
        },
      );
      found.add(what);
    }
    return found;
  }
}

test("every crash image of a correct log holds all that was reported as durable, at each disk operation", async () => {
  const waiting: (() => void)[] = [];
  let isSlow = false;
  const watched = await Watched.open({
    schedule: (_, __, task) => {
      if (isSlow) waiting.push(task);
      else queueMicrotask(task);
    },
  });
  isSlow = true;
  let lost = 0;
  for (let slot = 1; slot <= 20; slot += 1) {
    const ballot = slot < 10 ? B1 : B2;
    watched.append([vote(slot, ballot, big(slot)), vote(slot + 1, ballot, big(slot + 1))], ballot);
    for (let step = 0; step < 3; step += 1) {
      waiting.shift()?.();
      await watched.settle();
      for (let seed = 0; seed < 8; seed += 1) {
        const image = watched.image(seed * 100 + slot * 3 + step);
        lost += image.lost;
        await recoverShadow(watched.ghost, image);
      }
    }
  }
  const { durableVotes, topVote } = watched.ghost.replica(ID);
  assert.ok(durableVotes.size > 5 && durableVotes.size < topVote, `${durableVotes.size} of ${topVote} votes`);
  assert.ok(lost > 500, `${lost} sectors were lost`);
});

/** A disk that reports a sync as done without doing it, for the files that `lies` selects. */
function withoutSyncs(disk: MemoryDisk, lies: (name: string) => boolean): Disk {
  return {
    list: () => disk.list(),
    read: (name) => disk.read(name),
    open: async (name, create) => {
      const file = await disk.open(name, create);
      return {
        name,
        size: () => file.size(),
        read: (position, length) => file.read(position, length),
        write: (position, bytes, done) => file.write(position, bytes, done),
        sync: (done) => (lies(name) ? queueMicrotask(() => done(null)) : file.sync(done)),
        close: () => file.close(),
      };
    },
    rename: (from, to) => disk.rename(from, to),
    remove: (name) => disk.remove(name),
    syncDirectory: () => disk.syncDirectory(),
  };
}

/** The violations of a log that works for one turn and then skips the syncs of some files. */
async function foundWithout(syncsOf: string, records: readonly LogRecord[]): Promise<Set<string>> {
  let isSound = true;
  const lies = (name: string) => !isSound && name.startsWith(syncsOf);
  const watched = await Watched.open({}, (disk) => withoutSyncs(disk, lies));
  watched.append([vote(1, B1, big(1))], B1);
  await watched.settle();
  isSound = false;
  watched.append(records, B2);
  await watched.settle();
  assert.equal(watched.ghost.replica(ID).durablePromise, B2, "the log has proven it");
  return watched.found();
}

test("a vote that was reported as durable before its sync is found missing", async () => {
  const votes = [vote(2, B2, big(2))];
  assert.deepEqual(await foundWithout("no file", votes), new Set([""]));
  const lost =
    "recoveredVotes: 1 has lost its vote in slot 2 at b2.3, which was durable, if its power fails now";
  assert.ok((await foundWithout("log-", votes)).has(lost));
});

test("a promise that was reported as durable before its sync is found missing", async () => {
  assert.deepEqual(await foundWithout("no file", []), new Set([""]));
  const fallen = "promiseMonotonic: 1 promises b1.2 after b2.3, if its power fails now";
  assert.deepEqual(await foundWithout("promise-", []), new Set(["", fallen]));
});

/** A correct log with two votes. */
async function sound(): Promise<Watched> {
  const watched = await Watched.open();
  watched.append([vote(1, B1, big(1)), vote(2, B1, big(2))], B1);
  await watched.settle();
  await watched.life.mark();
  assert.deepEqual(await watched.found(), new Set([""]));
  return watched;
}

test("anything else wrong that a start would find is reported by name", async () => {
  const spoils: readonly (readonly [RegExp, (watched: Watched) => Promise<void>])[] = [
    [
      /^promiseMonotonic: 1 promises b1\.2 after b2\.3/,
      async ({ ghost }) => {
        ghost.replica(ID).spokenPromise = B2;
      },
    ],
    [
      /^recoveredVotes: 1 finds a vote in slot 2 at b1\.2 that it never cast/,
      async ({ ghost }) => {
        ghost.replica(ID).votes.delete(2);
      },
    ],
    [
      /^learnsOnlyChosen: 1 learned .* in slot 1, where nothing is chosen/,
      async ({ life }) => life.sync([chosen(1)]),
    ],
    [
      /^livesAreCounted: 1 has life 2 after life 2/,
      async ({ ghost }) => {
        ghost.replica(ID).incarnation = 2;
      },
    ],
    [
      /^staysUp: replica 1 does not start: the log file log-0000000001 is missing/,
      async ({ disk }) => {
        await disk.remove("log-0000000001");
        await disk.syncDirectory();
      },
    ],
  ];
  for (const [message, spoil] of spoils) {
    const watched = await sound();
    await spoil(watched);
    for (const found of await watched.found()) assert.match(found, message);
  }
});

test("the log must show executed slots as chosen", async () => {
  const watched = await sound();
  watched.ghost.chosen.set(1, vote(1, B1, big(1)).value);
  watched.ghost.chosenPrefix = 1;
  watched.ghost.replica(1).chosenUpTo = 1;
  const missing =
    "executedIsShown: 1 has executed up to 1, which its log does not show (L5), if its power fails now";
  assert.deepEqual(await watched.found({ executedUpTo: 1 }), new Set([missing]));
  await watched.life.sync([chosen(1)]);
  assert.deepEqual(await watched.found({ executedUpTo: 1 }), new Set([""]));
});

test("faulty slots are allowed only where a fault has damaged the disk", async () => {
  const watched = await sound();
  const log = watched.disk.bytesOf("log-0000000001");
  log[512 + 1024]! ^= 1;
  assert.match([...(await watched.found())].join(), /^faultyForNothing: 1 /);
  assert.deepEqual(await watched.found({ isDamaged: true }), new Set([""]));
});

test("F9: after a second vote in a slot, damage to the newest vote is reported as a faulty slot", async () => {
  const watched = await Watched.open();
  const host = {
    isUp: true,
    core: {},
    disk: { unsynced: { isEmpty: true } },
    crashImage: () => watched.image(1),
  };
  const reached: string[] = [];
  const shadows = new ShadowRecoveries(
    {
      ghost: watched.ghost,
      hosts: new Map([[ID, host]]),
      queue: { events: 0 },
      reach: (what) => reached.push(what),
    },
    1,
  );
  const B3 = ballotOf(3, 2);
  for (const ballot of [B1, B2, B3]) {
    watched.append([vote(7, ballot, "some value")], ballot);
    await watched.settle();
    const image = shadows.due();
    // The first vote in a slot replaces no other.
    assert.equal(image === null, ballot === B1);
    if (ballot === B2) await recoverShadow(watched.ghost, image!);
    if (ballot === B3)
      await assert.rejects(recoverShadow(watched.ghost, { ...image!, isDamaged: false }), /faultyForNothing/);
  }
  assert.equal(shadows.due(), null);
  assert.deepEqual(reached, Array(2).fill("shadow recovery of a damaged vote"));
});

/** Four hosts: one is down, one idle, one starting and one writing. `taken` collects those that were chosen. */
function hosts(taken: number[]) {
  const kinds = [
    { isUp: false, core: null, isEmpty: false },
    { isUp: true, core: {}, isEmpty: true },
    { isUp: true, core: null, isEmpty: false },
    { isUp: true, core: {}, isEmpty: false },
  ];
  const made = kinds.map(({ isUp, core, isEmpty }, at) => {
    const crashImage = () => {
      taken.push(at);
      return { id: at } as CrashImage;
    };
    return { isUp, core, disk: { unsynced: { isEmpty } }, crashImage };
  });
  return new Map(made.map((host, at) => [at, host]));
}

test("a replica with unsynced writes is chosen, more often while it starts; early in a run checks are more frequent", () => {
  const taken: number[] = [];
  const ghost = new Ghost(new Memberships(majorityOf([1, 2, 3]), 64));
  const queue = { events: 0 };
  const shadows = new ShadowRecoveries({ ghost, hosts: hosts(taken), queue, reach: () => {} }, 1);
  const times: number[] = [];
  for (; queue.events < 1_000_000; queue.events += 10) if (shadows.due() !== null) times.push(queue.events);
  assert.deepEqual(times.slice(0, 4), [50, 100, 200, 400]);
  assert.ok(times.length > 65 && times.length < 85, `${times.length} in a million events`);
  const [starting, writing] = [2, 3].map((at) => taken.filter((one) => one === at).length);
  assert.ok(starting! > 1.5 * writing! && writing! > 10, `${starting} start, ${writing} write`);
  assert.equal(starting! + writing!, times.length);
});

test("if no replica has unsynced writes for a long time, an idle one is chosen", () => {
  const taken: number[] = [];
  const all = hosts(taken);
  for (const at of [2, 3]) all.delete(at);
  const ghost = new Ghost(new Memberships(majorityOf([1, 2, 3]), 64));
  const queue = { events: 0 };
  const shadows = new ShadowRecoveries({ ghost, hosts: all, queue, reach: () => {} }, 1);
  while (shadows.due() === null) queue.events += 10;
  assert.deepEqual([queue.events, taken], [2050, [1]]);
});
