// What a healed core must do, in this order: agree on a leader, finish what was in progress, catch up without a new
// command (F24), complete new commands and reads, agree on the state, keep its leader, and be quiet while no client
// sends anything.

import type { ReplicaId } from "../../../src/paxos/terms/ballot.js";
import type { KvAnswer } from "../../../src/server/kv/state/commands.js";
import type { HealedCore } from "./healed-core.js";
import type { Healing } from "./healing.js";

/** Limit for all of it, in virtual milliseconds. */
const PROGRESS_MS = 10_000;
/**
 * A sound core without disturbance needs less. An election takes at most 2 T after the last leader was heard, or 2.5 T
 * with slow clocks; a failed one is repeated within T, and clients' commands are sent again within T.
 */
const SOUND_MS = 4_000;
/** Five operations in each round. With a leader outside the core, behind slow links, each may take long. */
const ROUNDS = 10;
const DISTURBED_ROUNDS = 4;
/** In a working core, no operation may need a message that is sent again, so it takes less than this (P7). */
const CALM_MS = 150;
const IDLE_MS = 1_000;
/** For a minute, a witness keeps the log after a snapshot that another replica has fetched from it. */
const WITNESS_MS = 70_000;
/** The longest lease by a slow clock, with time for another leader to start it again. */
const LEASES_MS = 12_000;

/** Returns how long the core took to work again, or 0 if it never did. Reports unmet demands to `core`. */
export async function demandProgress(core: HealedCore, healing: Healing): Promise<number> {
  const { world } = core;
  const begun = world.queue.now;
  const isCalm = isLeftAlone(healing);
  const isSound = isCalm && core.hosts.every(({ isDamaged }) => !isDamaged);
  const end = begun + PROGRESS_MS;
  let soon = begun + (isSound ? SOUND_MS : PROGRESS_MS);
  core.forgetOthers();
  const meets = (isMet: () => boolean, what: () => string) => {
    return core.demand(soon, isMet, () => `${what()} after ${world.queue.now - begun} ms: ${core.levels}`);
  };
  const getsLevel = async (): Promise<boolean> => {
    if (await core.until(soon + core.patienceMs, () => core.isLevel)) return true;
    // The shorter limit is for the protocol. A new member may have learned the whole log, and still be executing it,
    // because transactions pause for long here.
    const learned = new Set(core.holders.map(({ replica }) => replica?.status().chosenUpTo));
    if (learned.size === 1) soon = end;
    return meets(
      () => core.isLevel,
      () => "not level",
    );
  };
  const isDone =
    (await meets(
      () => core.leader !== null && core.isLinked,
      () => `${core.isLinked ? "no leader" : "links missing"}`,
    )) &&
    (await endsChanges(core, end, isCalm)) &&
    (await meets(
      () => core.areClientsIdle,
      () => "operations pending",
    )) &&
    (await getsLevel()) &&
    (await covers(core, end, isCalm)) &&
    (await newOperations(core, soon, isCalm)) &&
    (await meets(
      () => core.isLevel && core.unfinished === "",
      () => `not level: ${core.unfinished}`,
    )) &&
    (await hasToldWatches(core, end));
  const took = world.queue.now - begun;
  if (!isDone) return 0;
  const equal = await sameHash(core, end);
  const since = world.queue.now;
  if (equal && (!isCalm || ((await endsLeases(core)) && (await settlesWitness(core)))))
    await keepsLeader(core, end + world.queue.now - since, isCalm);
  return took;
}

/** A8: if the others can elect a leader, that leader keeps trying until a damaged replica counts in elections again. */
async function covers(core: HealedCore, end: number, isCalm: boolean): Promise<boolean> {
  if (!isCalm || !core.isQuorum(core.hosts)) return true;
  const free = () => core.hosts.filter(({ core: one }) => one?.paxos.state.acceptor.isFreeFaulty !== false);
  const what = () => `free slots of ${free().map(({ id }) => id)} stay faulty: ${core.levels}`;
  return core.demand(end, () => free().length === 0 && core.leader !== null, what);
}

/** V5: whoever leads carries out what was asked for, as far as the replicas that have healed can. */
export async function endsChanges(core: HealedCore, end: number, isCalm: boolean): Promise<boolean> {
  if (!isCalm || !core.world.changesMembers) return true;
  const open = () => {
    const members = core.leader?.replica?.members() ?? null;
    const isHere = (id: number) => core.hosts.some((host) => host.id === id);
    return members?.filter(
      ({ id, goal, isVoter }) => goal === "gone" || (goal === "voter" && !isVoter && isHere(id)),
    );
  };
  const what = () => `changes of members stay open: ${JSON.stringify(open())}: ${core.levels}`;
  return core.demand(end, () => open()?.length === 0, what);
}

/** Replicas that are up to date tell watches at once, unless these have a long way to go (24). */
async function hasToldWatches(core: HealedCore, end: number): Promise<boolean> {
  core.settleWatches();
  return core.demand(
    end,
    () => core.lateWatches === "",
    () => core.lateWatches,
  );
}

export function isLeftAlone({ outside, slowDisk }: Healing): boolean {
  return outside !== "as it was" && slowDisk === 0;
}

async function newOperations(core: HealedCore, end: number, isCalm: boolean): Promise<boolean> {
  for (let round = 0; round < (isCalm ? ROUNDS : DISTURBED_ROUNDS); round += 1) {
    // The first round deals with what the faults left: commands that are sent again, and a leader that has just taken
    // over.
    const ms = isCalm && round > 0 ? CALM_MS : end - core.world.queue.now;
    // An operation that a disk began while it was slow may end later than everything else heals.
    if (isCalm && round === 1) await core.until(slowUntil(core) + CALM_MS, () => false);
    // A command that a leader dropped while its disk was full is sent again late, and new ones may queue behind it.
    if (isCalm && round === 1 && hasPending(core)) await core.until(end, () => !hasPending(core));
    const what = `new operations, round ${round}`;
    const isDone = isCalm
      ? await core.mustDo(core.hosts, ms, what)
      : await core.mustDoInTheEnd(core.hosts, ms, what);
    if (!isDone) return false;
  }
  return true;
}

function hasPending({ hosts }: HealedCore): boolean {
  return hosts.some(({ core }) => (core?.paxos.state.forwarding.pending.size ?? 0) > 0);
}

function slowUntil({ hosts }: HealedCore): number {
  return Math.max(...hosts.map(({ disk }) => disk.slowUntil));
}

/** The complete logical state is the same on all replicas (13). */
async function sameHash(core: HealedCore, end: number): Promise<boolean> {
  // A lease may have expired while the watches were catching up.
  if (!core.isLevel && !(await core.levelAgain("before the hash", end - core.world.queue.now))) return false;
  const hashes = new Map<ReplicaId, string>();
  for (const host of core.holders) {
    const note = (answer: KvAnswer) =>
      hashes.set(host.id, answer.kind === "hash" ? answer.hash : answer.kind);
    const answer = host.replica!.read({ kind: "hash" }, { local: true }).then(note);
    core.follow(host, answer, (error) => {
      if (error !== "") hashes.set(host.id, error);
    });
  }
  const size = core.holders.length;
  if (
    !(await core.demand(
      end,
      () => hashes.size === size,
      () => "no hash of the state",
    ))
  )
    return false;
  if (new Set(hashes.values()).size === 1) return true;
  core.fail(`states differ: ${[...hashes].map(([id, hash]) => `${id}: ${hash}`).join(", ")}`);
  return false;
}

/** Nobody renews leases any more, so all of them expire. */
function endsLeases(core: HealedCore): Promise<boolean> {
  const left = () => core.hosts.reduce((sum, { leases }) => sum + (leases?.size ?? 0), 0);
  return core.demand(
    core.world.queue.now + LEASES_MS,
    () => left() === 0,
    () => `${left()} leases do not expire`,
  );
}

/**
 * A witness fetches what it needs around its votes (W3), and its log stays about as short as a snapshot, even if
 * another replica is away for ever (W4).
 */
async function settlesWitness(core: HealedCore): Promise<boolean> {
  const { world } = core;
  const witness = core.hosts.find(({ isWitness }) => isWitness);
  if (witness === undefined) return true;
  const most = () => 4 * Math.max(world.tailBytes, witness.snapshotBytes);
  const size = () => witness.replica?.status().logBytes ?? 0;
  const hasHole = () => (witness.core?.paxos.state.learner.above.size ?? 0) > 0;
  return core.demand(
    world.queue.now + WITNESS_MS,
    () => size() <= most() && !hasHole(),
    () => {
      const log = `a log of ${size()} bytes${hasHole() ? " with a hole" : ""}`;
      return `witness ${witness.id} has ${log}, and a snapshot of ${witness.snapshotBytes}`;
    },
  );
}

/**
 * The leader stays the same for 20 heartbeats. In a core without disturbance, it is also the one from before, and there
 * are no messages besides heartbeats.
 */
async function keepsLeader(core: HealedCore, end: number, isCalm: boolean): Promise<boolean> {
  const { world } = core;
  if (isCalm) return isQuiet(core);
  let ballot = -1;
  let since = world.queue.now;
  const isStable = () => {
    const now = core.leader?.core?.ballot ?? -1;
    if (now !== ballot || now === -1) since = world.queue.now;
    ballot = now;
    return world.queue.now - since >= IDLE_MS;
  };
  return core.demand(end + IDLE_MS, isStable, () => `no leader keeps it: ${core.levels}`);
}

/** A witness whose log has outgrown its snapshot fetches a new one (W4), but only once: then the next second counts. */
async function isQuiet(core: HealedCore, mayWitnessFetch = true): Promise<boolean> {
  const { world } = core;
  // Someone who has asked for other members may send the request again only now.
  const isAsked = world.openMemberRequests > 0;
  const ballot = core.leader?.core?.ballot;
  const kinds = new Map<string, number>();
  let hasWitnessFetched = false;
  world.onDelivered = (_from, to, kind) => {
    kinds.set(kind, (kinds.get(kind) ?? 0) + 1);
    hasWitnessFetched ||= kind === "snapshotChunk" && world.hosts.get(to)!.isWitness;
  };
  const isKept = () => core.leader?.core?.ballot === ballot;
  await core.until(world.queue.now + IDLE_MS, () => !isKept());
  world.onDelivered = () => {};
  if (!isKept()) core.fail(`the leader of a core at work changes: ${core.levels}`);
  const all = [...kinds.values()].reduce((sum, times) => sum + times, 0);
  // A heartbeat every 50 ms and its answer, by a clock that is fast by a fifth, and a few watermarks.
  // A member that has started for the first time since the healing gets them, too.
  const running = [...world.hosts.values()].filter(({ isUp, isLost }) => isUp && !isLost);
  // Replicas tell each other their histories now and then (G12), which may all fall into this second.
  const histories = Math.min(kinds.get("history") ?? 0, running.length * (running.length - 1));
  const most = 50 * (running.length - 1) + 20 + histories;
  if (all <= most || isAsked || core.isOver) return !core.isOver;
  if (hasWitnessFetched && mayWitnessFetch) return isQuiet(core, false);
  core.fail(`${all} messages in an idle second: ${JSON.stringify([...kinds])}`);
  return false;
}
