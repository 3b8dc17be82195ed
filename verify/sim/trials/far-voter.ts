// Two servers and a third voter behind a thin link (L6, P9). In a separate world with a short log, the third falls far
// behind while the writes stay below the rate of its link. It must copy the state at most once, keep few votes in
// memory, and catch up. If a server fails meanwhile, it must vote up to its limit, and nothing confirmed may be lost.
//
// The voter falls behind through a burst or an absence, while steady writes take up to 60% of its link, and must raise
// an alarm after a minute. In some runs the servers swap, and reads must go on.
import { REPLICA_SIZES } from "../../../src/library/replica/sizes.js";
import { type Dice, streamOf } from "../../dice.js";
import { InvariantBroken } from "../observer/ghost.js";
import type { Host } from "../world/host.js";
import { commandOf, queryOf } from "../world/kv-calls.js";
import { World, type WorldOptions } from "../world/world.js";

const EVERY = 16;
const REPLICAS = 3;
const FORMING_MS = 5000;
const TAIL_BYTES = 256 << 10;
const SEGMENT_BYTES = 128 << 10;
const VALUE_BYTES = 20_000;
/** So many values put the third voter behind. They are many times the tail of the log. */
const BACKLOG = 200;
/** The rates of the thin link, in bytes per millisecond, and the share of it that steady writes take. */
const RATES = [80, 200, 500];
const SHARES = [0.3, 0.6];
const DELAY_MS = 20;
/** The limit of the votes, and what one `accept` may add to that. */
const MAX_VOTE_BYTES = 1_000_000;
const OVERSHOOT_BYTES = 10 * VALUE_BYTES;
/** For so long the leader sends a voter values before it notices that the voter is far behind, with a margin. */
const NOTICE_MS = 4000;
const FAILOVER_MS = 5000;
const REQUEST_TIMEOUT_MS = 15_000;
/** What may be on the thin link ahead of a read: some proposals, and one answer with which the voter catches up. */
const AHEAD_BYTES = 700_000;

export const FAR_CASES = [
  "a burst",
  "a burst and a restart",
  "an absence",
  "an absence and a new leader",
  "a lost server",
  "a swap of the servers",
] as const;
export type FarCase = (typeof FAR_CASES)[number];

interface Stage {
  readonly world: World;
  readonly far: Host;
  readonly bytesPerMs: number;
  /** The time from one steady write to the next. */
  readonly intervalMs: number;
  /** Several times what the backlog needs beside the steady writes. */
  readonly maxCatchUpMs: number;
  /** The server that takes the calls. */
  server: Host;
  written: number;
  /** The values whose writes have been confirmed, by key. */
  readonly confirmed: Map<string, string>;
  mostVoteBytes: number;
}

export async function outlastFarVoter(world: World): Promise<void> {
  // Tiny sizes would make the round trips the limit, and not the rate of the link.
  const { founders: _, witness: __, sizes: ___, ...options } = world.options;
  const random = streamOf(options.seed, "far voter");
  if (!random.decide("hasFarVoter", 1 / EVERY)) return;
  const farCase = random.choose("farCase", FAR_CASES);
  world.absorb(await farVoter({ ...options, seed: random.below(2 ** 32) }, farCase));
}

export async function farVoter(options: Omit<WorldOptions, "replicas">, farCase: FarCase): Promise<World> {
  const world = new World({
    ...options,
    replicas: REPLICAS,
    tailBytes: TAIL_BYTES,
    segmentBytes: SEGMENT_BYTES,
    fixedSizes: { ...REPLICA_SIZES, maxVoteBytes: MAX_VOTE_BYTES, recentBytes: TAIL_BYTES / 2 },
    isUpgraded: false,
    keepsPast: false,
    requestTimeoutMs: REQUEST_TIMEOUT_MS,
    rushedCommands: REQUEST_TIMEOUT_MS / 50,
  });
  const hosts = [...world.hosts.values()];
  for (const host of hosts) host.start();
  await world.run(FORMING_MS, () => hosts.every(({ core }) => core !== null && core.leader !== 0));
  const server = hosts.find(({ core }) => core?.isLeading === true);
  if (world.violation !== null || server === undefined) return world;
  const stage = drawStage(world, server, streamOf(options.seed, "far voter"));
  try {
    await play(stage, farCase);
  } catch (error) {
    if (!(error instanceof InvariantBroken)) throw error;
    const setting = `${farCase}, ${stage.bytesPerMs} bytes/ms, a write every ${Math.round(stage.intervalMs)} ms`;
    world.violate(new InvariantBroken(`${error.message} (${setting})`));
  }
  world.checkAll();
  return world;
}

function drawStage(world: World, server: Host, random: Dice): Stage {
  const bytesPerMs = random.pick(RATES);
  const share = random.pick(SHARES);
  return {
    world,
    server,
    far: random.pick([...world.hosts.values()].filter((host) => host !== server)),
    bytesPerMs,
    intervalMs: VALUE_BYTES / (share * bytesPerMs),
    maxCatchUpMs: (3 * BACKLOG * VALUE_BYTES) / ((1 - share) * bytesPerMs),
    written: 0,
    confirmed: new Map(),
    mostVoteBytes: 0,
  };
}

async function play(stage: Stage, farCase: FarCase): Promise<void> {
  const { world, far } = stage;
  await world.run(world.queue.now + FAILOVER_MS);
  for (const { id } of world.hosts.values()) {
    if (id === far.id) continue;
    for (const wire of [world.network.wire(id, far.id), world.network.wire(far.id, id)])
      Object.assign(wire, { bytesPerMs: stage.bytesPerMs, delay: DELAY_MS, jitter: 0 });
  }
  const isAbsent = farCase !== "a burst" && farCase !== "a burst and a restart";
  if (isAbsent) far.kill();
  for (let i = 0; i < BACKLOG; i += 1) await writeFor(stage, 10, 10);
  if (isAbsent) far.start();
  if (farCase === "a burst and a restart") await replaceLeader(stage);
  if (farCase === "an absence and a new leader") await transferDuringCopy(stage);
  if (farCase === "a lost server" || farCase === "a swap of the servers") await loseServer(stage, farCase);
  else await catchUp(stage, isAbsent ? 1 : 0);
  await checkConfirmed(stage);
}

/** The other server has never been asked for its log, but must have kept it too. */
async function replaceLeader(stage: Stage): Promise<void> {
  const { world, server } = stage;
  const other = otherServer(stage);
  server.close(() => {});
  await world.run(world.queue.now + REQUEST_TIMEOUT_MS, () => other.core!.isLeading && !server.isUp);
  server.start();
  stage.server = other;
}

/** After the copy, the far voter asks the new leader for the log, although the snapshot has come from the former. */
async function transferDuringCopy(stage: Stage): Promise<void> {
  const { server } = stage;
  const other = otherServer(stage);
  await writeFor(stage, NOTICE_MS);
  server.await(1);
  const transferred = server.replica!.transferLeadership(other.id).finally(() => server.await(-1));
  await writeFor(stage, FAILOVER_MS);
  await transferred;
  stage.server = other;
}

function otherServer({ world, far, server }: Stage): Host {
  return [...world.hosts.values()].find((host) => host !== far && host !== server)!;
}

async function catchUp(stage: Stage, maxSnapshots: number): Promise<void> {
  const { world, far, server } = stage;
  const start = world.queue.now;
  const isNear = (): boolean => server.replica!.appliedUpTo - (far.replica?.appliedUpTo ?? 0) <= 3;
  while (!isNear()) {
    await writeFor(stage, 1000);
    const { counters, alarms } = far.replica!.status();
    const ms = world.queue.now - start;
    const installed = counters.snapshotsInstalled ?? 0;
    if (installed > maxSnapshots) fail(`copiesOnce: ${far.id} has installed ${installed} snapshots`);
    if (ms > stage.maxCatchUpMs) fail(`catchesUp: ${far.id} is still behind after ${Math.round(ms)} ms`);
    if (ms < 70_000 || far.replica!.lagMs < 10_000) continue;
    if (!alarms.some((alarm) => alarm.includes("far behind for more than a minute")))
      fail(`lagAlarm: ${far.id} has no alarm after ${Math.round(ms)} ms`);
  }
  const allowed = (NOTICE_MS / stage.intervalMs) * VALUE_BYTES + OVERSHOOT_BYTES;
  if (stage.mostVoteBytes > allowed)
    fail(`withholds: ${far.id} was not needed, but has had ${stage.mostVoteBytes} bytes of votes`);
  await writeFor(stage, 4 * FAILOVER_MS);
  const { toleratedFailures, alarms } = far.replica!.status();
  if (toleratedFailures !== 1 || alarms.length > 0)
    fail(`catchesUp: ${far.id} still tolerates ${toleratedFailures} failures, with alarms [${alarms}]`);
  world.reach("a far voter catches up");
}

/** The far voter is needed while it copies. */
async function loseServer(stage: Stage, farCase: FarCase): Promise<void> {
  const { world, far, server } = stage;
  const other = otherServer(stage);
  const readMs = 1000 + AHEAD_BYTES / stage.bytesPerMs;
  await writeFor(stage, NOTICE_MS);
  other.losePower(false);
  await writeFor(stage, 1);
  const before = stage.confirmed.size;
  await writeFor(stage, FAILOVER_MS + readMs);
  const isFull = (): boolean => far.core!.declinesVotes;
  if (stage.confirmed.size === before) fail(`votesWhenNeeded: ${far.id} confirms no write`);
  const end = world.queue.now + stage.maxCatchUpMs;
  const isCopying = (): boolean => far.core!.chosenUpTo < BACKLOG / 2 && world.queue.now < end;
  while (isCopying() && !isFull()) await writeFor(stage, 1000);
  if (isFull()) world.reach("a far voter declines to vote");
  if (farCase === "a swap of the servers") {
    server.losePower(false);
    other.start();
    stage.server = other;
  } else {
    while (isCopying()) {
      await writeFor(stage, 1000);
      if ((await read(stage, "any", readMs)) === null)
        fail(`readsGoOn: a read waits for the copy of ${far.id}`);
    }
  }
  const stalled = stage.confirmed.size;
  while (stage.confirmed.size === stalled) {
    await writeFor(stage, 1000);
    if (world.queue.now > end)
      fail("progress: no write is confirmed, although the far voter has had time to copy");
  }
}

/** Begins a write at every interval, and waits for none. */
async function writeFor(stage: Stage, ms: number, intervalMs = stage.intervalMs): Promise<void> {
  const { world, far, server } = stage;
  const end = world.queue.now + ms;
  const watchVotes = (): boolean => {
    const state = far.core?.paxos.state;
    // Without a gap, the votes are those in flight, which have a limit of their own.
    if (state !== undefined && state.learner.chosenUpTo < BACKLOG / 2)
      stage.mostVoteBytes = Math.max(stage.mostVoteBytes, state.acceptor.voteBytes);
    return false;
  };
  while (world.queue.now < end && world.violation === null) {
    stage.written += 1;
    const key = `k${stage.written}`;
    const value = key.padEnd(VALUE_BYTES, ".");
    server.await(1);
    // A write that fails has no known outcome, so it is not checked.
    void Promise.allSettled([server.replica!.propose(commandOf({ kind: "put", key, value }, 0n)!)]).then(
      ([{ status }]) => {
        server.await(-1);
        if (status === "fulfilled") stage.confirmed.set(key, value);
      },
    );
    await world.run(world.queue.now + intervalMs, watchVotes);
  }
  if (world.violation !== null) throw world.violation;
  if (stage.mostVoteBytes > MAX_VOTE_BYTES + OVERSHOOT_BYTES)
    fail(`boundedVotes: ${far.id} has had ${stage.mostVoteBytes} bytes of votes`);
}

/** Resolves with the answer, or with null if there is none in time. */
async function read({ world, server }: Stage, key: string, ms: number): Promise<Answer | null> {
  let outcome: PromiseSettledResult<Answer> | undefined;
  server.await(1);
  void Promise.allSettled([server.replica!.read(queryOf({ kind: "get", key }))]).then((outcomes) => {
    server.await(-1);
    [outcome] = outcomes;
  });
  await world.run(world.queue.now + ms, () => outcome !== undefined);
  return outcome?.status === "fulfilled" ? outcome.value : null;
}

type Answer = Awaited<ReturnType<NonNullable<Host["replica"]>["read"]>>;

async function checkConfirmed(stage: Stage): Promise<void> {
  for (const key of [...stage.confirmed.keys()]) {
    const answer = await read(stage, key, REQUEST_TIMEOUT_MS);
    if (answer === null) fail(`progress: ${key} cannot be read`);
    if (answer.kind !== "range" || answer.response.kvs.length !== 1) fail(`keepsConfirmed: ${key} is lost`);
  }
}

function fail(text: string): never {
  throw new InvariantBroken(text);
}
