// Probes a working core, one after the other: a transfer or an orderly shutdown moves leadership without an outage
// (F25), broken connections and restarts do not move it (F31, F33), and a crash moves it quickly. Only voters with a
// state are expected to lead, only replicas with a state to serve clients, and only voters to make a quorum.
//
// Other probes cut links, lose the tail of a log, and damage records. They also run after membership changes, and with
// witnesses, which get 15 s to catch up before relaying (E5). A probe is skipped if the cluster lacks the members for
// it.
import type { Dice } from "../../dice.js";
import { crash } from "./crash-probes.js";
import { damageRecords } from "./damaged-records.js";
import type { HealedCore } from "./healed-core.js";
import { hideEnd } from "./hidden-end.js";
import { anotherWay } from "./other-way.js";
import { cutPartly } from "./partial-cuts.js";
import { leaveVotesBehind } from "./stale-votes.js";
import { awaitSteadyMembers } from "./steady-members.js";

/** T and 2 T, measured by a clock that is slow by a fifth. */
const T_MS = 625;
/** Neither a transfer nor a closed connection waits for an election timeout. */
const AT_ONCE_MS = 250;
const RESET_MS = 300;
/** Time to fetch missing values, reconnect, and replace a leader that turned out to be unable to lead. */
const SETTLED_MS = 3 * T_MS;

/** Share of the runs that also cut links, which takes longest. */
const CUT_CHANCE = 0.5;
const HIDDEN_CHANCE = 0.3;
const DAMAGE_CHANCE = 0.3;

/** The probes that end the processes of replicas other than the leader. */
const ENDING_FOLLOWERS: readonly unknown[] = [anotherWay, hideEnd, damageRecords];

/** The probes that must not wait for a leader lease (R5). */
const HANDING_OVER: readonly unknown[] = [transfer, orderlyStop];

export async function probe(core: HealedCore, random: Dice): Promise<void> {
  const steps = [transfer, resetConnections, orderlyStop, crash, crash, anotherWay, leaveVotesBehind];
  if (random.decide("cutsPartly", CUT_CHANCE)) steps.push(cutPartly);
  if (random.decide("hidesEnd", HIDDEN_CHANCE)) steps.push(hideEnd);
  // Last, because after it disks are known to be damaged, which is an excuse.
  if (random.decide("damagesRecords", DAMAGE_CHANCE)) steps.push(damageRecords);
  await awaitSteadyMembers(core);
  // A witness writes so little that a write which its disk has dropped may still be among its last. Then it is lost if
  // its process ends.
  const isFragile = core.hosts.some(({ isWitness, disk }) => isWitness && disk.hasLiedOfLate);
  for (const step of steps) {
    core.patienceMs = HANDING_OVER.includes(step) ? 0 : core.world.longestGrantMs;
    if (!core.isOver && !(isFragile && ENDING_FOLLOWERS.includes(step))) await step(core, random);
  }
  if (core.holders.length < core.hosts.length) core.world.reach("probes with a witness");
  if (core.votersAmong(core.hosts).length < core.hosts.length) core.world.reach("probes with a learner");
  if (core.world.ghost.memberships.changes > 0) core.world.reach("probes with other voters");
}

/**
 * F25: leadership moves on request, also to a given replica, in less than T; requests sent meanwhile complete as
 * quickly.
 */
async function transfer(core: HealedCore, random: Dice): Promise<void> {
  const { world } = core;
  const leader = core.leader!;
  const others = core.candidatesAmong(core.othersThan(leader));
  if (others.length === 0) return;
  const to = random.next() < 0.3 ? 0 : others[random.below(others.length)]!.id;
  core.begin("transfer");
  let told = "no answer";
  core.follow(leader, leader.replica!.transferLeadership(to), (error) => {
    told = error;
  });
  if (!(await core.mustDo(core.hosts, AT_ONCE_MS, `transfer to ${to}`))) return;
  const isMoved = () => told === "" && core.leader !== null && core.leader !== leader;
  const end = world.queue.now + AT_ONCE_MS;
  if (!(await core.demand(end, isMoved, () => `transfer to ${to}: ${told}; ${core.levels}`))) return;
  if (to !== 0 && core.leader!.id !== to) core.fail(`transfer to ${to}: ${core.leader!.id} leads`);
  await core.levelAgain("transfer", SETTLED_MS);
}

/** F31: connections that break and are made again at once do not change the leader. */
async function resetConnections(core: HealedCore): Promise<void> {
  const { world, ids } = core;
  const ballot = core.leader!.core!.ballot;
  core.begin("connections reset");
  for (const a of ids) for (const b of ids) if (a < b) world.network.blink(a, b);
  if (!(await core.mustDo(core.hosts, T_MS, "connections reset"))) return;
  await core.until(world.queue.now + RESET_MS, () => false);
  core.keeps(ballot, "connections that are had again at once");
}

/** A leader that shuts down hands over first; when it returns, it leaves the new leader alone (F33). */
async function orderlyStop(core: HealedCore): Promise<void> {
  const { world } = core;
  const leader = core.leader!;
  const others = core.othersThan(leader);
  core.begin("orderly stop of the leader");
  leader.close(() => {});
  if (core.isQuorum(others)) {
    if (!(await core.mustDo(others, AT_ONCE_MS, "orderly stop"))) return;
  }
  const end = world.queue.now + 2 * T_MS;
  if (
    !(await core.demand(
      end,
      () => !leader.isUp,
      () => `replica ${leader.id} does not stop`,
    ))
  )
    return;
  const ballot = core.candidatesAmong(others)[0]?.core?.ballot ?? 0;
  leader.start();
  if (!(await core.levelAgain("restart", SETTLED_MS))) return;
  await core.until(world.queue.now + RESET_MS, () => false);
  if (core.isQuorum(others)) core.keeps(ballot, "a restart");
}
