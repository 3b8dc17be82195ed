// The releases of a run go forwards and backwards, node by node. The last one may wait until the cluster has shown that
// the work which the one before blocks delays no other.
import type { Site } from "../world/site.js";
import type { Callers } from "./callers.js";
import type { Causes } from "./causes.js";
import type { Cluster } from "./cluster.js";
import { FAULTS_MS } from "./faults.js";
import { describeWork, type Work } from "./model.js";
import type { NodeMachine } from "./node-machine.js";
import { cancelOne, checkPendingWork } from "./pending-work.js";
import { type Address, hasCommand, KEYS, nameOf, Release, UNLUCKY_KEY } from "./program.js";
import { Readers } from "./readers.js";

export interface Releases {
  readonly first: number;
  /** Those that are rolled out during the faults. */
  readonly during: readonly number[];
  /** If it is not the last of those, it comes after the faults. */
  readonly last: number;
}

/** The clients of a cluster, who outlive it. */
export interface Clients {
  readonly callers: Callers;
  readonly causes: Causes;
}

/** Enough for the others to elect a leader. */
const ELECTION_MS = 1500;

/** To which release each can be rolled back. No migration is in between. */
const EARLIER = new Map<number, number>([
  [Release.withCarts, Release.first],
  [Release.corrected, Release.badMigration],
]);

export function drawFirstRelease({ dice }: Site): number {
  return dice.fork("first release").choose("firstRelease", [Release.first, Release.withCarts]);
}

export function drawReleases(site: Site, first: number): Releases {
  const dice = site.dice.fork("releases");
  const forwards = Object.entries<number>(Release).flatMap(([name, release]) =>
    release > first && dice.decide(`deploys ${name}`, 0.35) ? release : [],
  );
  if (forwards.at(-1) === Release.badMigration) forwards.push(Release.corrected);
  if (first === Release.first && forwards.length === 0) return { first, during: [], last: Release.withCarts };
  const all = [first, ...forwards].flatMap((release) => {
    const earlier = EARLIER.get(release);
    return earlier !== undefined && dice.decide("rollsBack", 0.6) ? [release, earlier, release] : release;
  });
  const [last, before = last] = all.toReversed() as [number, number?];
  const blocks = before === Release.badMigration || (before === Release.first && last === Release.withCarts);
  return {
    first,
    during: all.slice(1, blocks && dice.decide("lastReleaseWaits", 0.6) ? -1 : undefined),
    last,
  };
}

/** A release need not be in force when the next one comes. */
export async function rollOut(cluster: Cluster, { during }: Releases): Promise<void> {
  const { log } = cluster.site;
  const dice = cluster.site.dice.fork("rollout");
  // A new cluster takes its first leader's program, which would stop the nodes with an older one.
  await cluster.until(
    () => cluster.hasCatalog,
    () => "progress: no program comes into force",
  );
  for (const release of during) {
    await log.sleep(((0.3 + dice.next() / 2) * FAULTS_MS) / during.length);
    await deploy(cluster, release);
  }
}

/** To all machines but `spared`. */
async function deploy(cluster: Cluster, release: number, spared?: NodeMachine): Promise<void> {
  const { log } = cluster.site;
  const dice = cluster.site.dice.fork("deploy");
  const others = (): NodeMachine[] =>
    cluster.machines.filter((machine) => machine.release !== release && machine !== spared);
  const isRollback = others().some((machine) => machine.release > release);
  if (isRollback) cluster.model.reached.add("a release is rolled back");
  for (let done = 0; others().length > 0; done += 1) {
    // One that is rolled back may then lead, while others still call what it lacks.
    const leader = isRollback && done > 0 ? others().find(({ isLeader }) => isLeader) : undefined;
    const machine = others().find(({ isUpgradedFirst }) => isUpgradedFirst) ?? leader ?? dice.pick(others());
    machine.release = release;
    if (dice.chance(0.7) && !machine.isUpgradedFirst) machine.close();
    else machine.stop(false);
    // The release may come into force without any of those that are left.
    if (others().length > 0 && others().every(({ isUpgradedFirst }) => isUpgradedFirst)) continue;
    await log.sleep(dice.below(isRollback ? 1500 : 600));
  }
}

/** No command changes the objects meanwhile, so only the release itself can wake their watches. */
export async function deployUnderWatches(cluster: Cluster, release: number): Promise<void> {
  const readers = new Readers(cluster);
  await deploy(cluster, release, cluster.site.dice.fork("trial").pick(cluster.withState));
  await cluster.whole();
  readers.watchAll();
  await cluster.site.log.sleep(ELECTION_MS);
  await deploy(cluster, release);
  await cluster.whole();
  await readers.checkAtRest();
}

/** Call this after the faults. */
export async function finishReleases(cluster: Cluster, releases: Releases, clients: Clients): Promise<void> {
  const { model, site } = cluster;
  const release = releases.during.at(-1) ?? releases.first;
  if (release === releases.last) return;
  await cluster.whole();
  if (release === Release.first) await abortDeploy(cluster, clients.callers);
  site.log.tell("-", `release ${release} may block some work`);
  await cluster.withAnyNode((running) => clients.callers.sendToAll(running));
  const late = (): Work[] => unblocked(model.pending, release, clients.causes);
  await cluster.until(
    () => late().length === 0,
    () => `delaysNoOther: never run: ${late().map(describeWork).join(", ")}`,
  );
  await checkPendingWork(cluster, (work) => unblocked([work], release, clients.causes).length === 0);
  if (model.mail.pending.size > 0)
    model.reached.add(`messages wait for ${release === Release.first ? "a command" : "a migration"}`);
  await cluster.withAnyNode((running) => cancelOne(cluster, running));
  await deploy(cluster, releases.last);
}

/** Carts never come into force, but messages are sent to them before the deploy is rolled back. */
async function abortDeploy(cluster: Cluster, callers: Callers): Promise<void> {
  const { log } = cluster.site;
  const dice = cluster.site.dice.fork("aborted deploy");
  const spared = dice.pick(cluster.withState);
  await deploy(cluster, Release.withCarts, spared);
  // As the only one that has not restarted, it would be the leader.
  spared.stop(false);
  spared.downUntil = log.now + ELECTION_MS;
  await cluster.whole();
  await cluster.withAnyNode(async (running) => {
    await callers.sendToAll(running);
    if (running.release === Release.withCarts) await callers.call(running, "cart", dice.pick(KEYS));
  });
  await deploy(cluster, Release.first);
  await cluster.whole();
}

/** What `release` must get done. */
function unblocked(pending: readonly Work[], release: number, { relays }: Causes): Work[] {
  const mayFail = (work: Address & { readonly command: string }): boolean =>
    !hasCommand(release, work) || (release === Release.badMigration && work.key === UNLUCKY_KEY);
  const blockedInboxes = pending.filter((work) => work.kind === "message" && mayFail(work)).map(nameOf);
  return pending.filter((work) => {
    if (work.kind === "alarm") return !mayFail(work);
    if (work.kind === "message") return !blockedInboxes.includes(nameOf(work));
    const call = relays.get(work.name);
    return hasCommand(release, { type: work.type, command: "one" }) && !(call && mayFail(call));
  });
}
