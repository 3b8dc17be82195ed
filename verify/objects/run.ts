// One seeded run: a cluster with drawn features serves clients under faults. After those, every alarm, effect and
// message must run, and every node must show the states of the model.

import { ArchiveCheck } from "../archive/archive-check.js";
import { Dice } from "../dice.js";
import { checkArchive } from "./archive.js";
import { Callers } from "./callers.js";
import { developCarelessly } from "./careless/developer.js";
import { Causes } from "./causes.js";
import { Cluster } from "./cluster.js";
import { FAULTS_MS, injectFault, replaceNode, setWrongYear, upgradeSynod } from "./faults.js";
import { describeWork } from "./model.js";
import { pauseProvesNothing } from "./paused-command.js";
import { cancelSome, checkPendingWork, retrySetAside } from "./pending-work.js";
import { KEYS, typesIn } from "./program.js";
import { Readers } from "./readers.js";
import { drawFirstRelease, drawReleases, finishReleases, rollOut } from "./releases.js";
import { minorityStaysSick } from "./sick-nodes.js";
import type { Situation } from "./situations.js";
import { endlessCallCostsOneNode, injectSlowCommand, slowCallIsAnswered } from "./slow-commands.js";

const RUN_MS = 600_000;

export interface Outcome {
  readonly failure: Error | null;
  readonly reached: Set<Situation>;
}

export async function runObjects(seed: number): Promise<Outcome> {
  const cluster = new Cluster(new Dice(seed));
  const archive = new ArchiveCheck(seed);
  cluster.archive = archive;
  const { failure, reached } = await runIn(cluster, play);
  if (failure !== null) return { failure, reached };
  return checkArchive(archive).then(
    (situations) => ({ failure: null, reached: new Set([...reached, ...situations]) }),
    (error: Error) => ({ failure: error, reached }),
  );
}

export async function runIn<Kind extends Cluster>(
  cluster: Kind,
  scenario: (cluster: Kind) => Promise<void>,
): Promise<Outcome> {
  const {
    time,
    model,
    site: { log },
  } = cluster;
  let isOver = false;
  process.on("unhandledRejection", log.fail);
  scenario(cluster).then(() => {
    isOver = true;
  }, log.fail);
  await time.until(() => isOver || log.violation !== null, RUN_MS).catch(log.fail);
  for (const machine of cluster.machines) machine.stop(false);
  await time.workDone();
  process.off("unhandledRejection", log.fail);
  return { failure: log.violation === null ? null : new Error(log.violation), reached: model.reached };
}

async function play(cluster: Cluster): Promise<void> {
  const { site, model } = cluster;
  const { log, settings } = site;
  const dice = site.dice.fork("plan");
  const { size, discovers, witness, leaderLeaseMs, versions } = settings;
  const releases = drawReleases(site, drawFirstRelease(site));
  log.tell("-", JSON.stringify({ size, discovers, witness, leaderLeaseMs, versions, releases }));
  if (discovers && witness && leaderLeaseMs)
    model.reached.add("a cluster has discovery, a witness and a leader lease");
  for (let i = 0; i < size; i += 1) cluster.add(releases.first);
  cluster.supervise().catch(log.fail);
  if (dice.decide("startsWhole", 0.8)) await cluster.whole();

  const comparesClocks = size > 1;
  const readers = new Readers(cluster);
  const callers = new Callers(cluster);
  const causes = new Causes(cluster, callers);
  await Promise.all([
    sendRequests(cluster, readers, callers),
    rollOut(cluster, releases),
    upgradeSynod(cluster),
    dice.decide("replacesNode", 0.4) && replaceNode(cluster),
    dice.decide("cancelsWork", 0.4) && cancelSome(cluster),
    dice.decide("hasSlowCommand", 0.3) && injectSlowCommand(cluster, callers),
    comparesClocks && dice.decide("hasWrongYear", 0.3) && setWrongYear(cluster),
    ...Array.from({ length: dice.choose("faults", [1, 2, 3, 4, 5, 6, 7]) }, () => injectFault(cluster)),
  ]);
  log.tell("-", "the faults end");
  retrySetAside(cluster).catch(log.fail);
  await finishReleases(cluster, releases, { callers, causes });
  await checkAtRest(cluster, readers);
  if (dice.decide("hasStory", 0.5)) await developCarelessly(cluster);
  const trial = dice.chooseWeighted("trial", {
    none: size >= 3 ? 2 : 8,
    sick: size >= 3 ? 6 : 0,
    slow: 1,
    endless: size >= 3 ? 1 : 0,
    paused: size >= 3 ? 1 : 0,
  });
  if (trial === "none") return;
  log.tell("-", `trial: ${trial}`);
  const trials = {
    sick: minorityStaysSick,
    slow: slowCallIsAnswered,
    endless: endlessCallCostsOneNode,
    paused: pauseProvesNothing,
  };
  await trials[trial](cluster, callers);
}

export async function checkAtRest(cluster: Cluster, readers: Readers): Promise<void> {
  const { model } = cluster;
  await cluster.whole();
  await cluster.until(
    () => model.pending.length === 0,
    () => `runsAtLast: never run: ${model.pending.map(describeWork).join(", ")}`,
  );
  await readers.checkAtRest();
  await readers.checkOwnPrograms();
  await checkPendingWork(cluster);
}

/** Nobody waits for an answer before the next request, and requests come in bursts, so that they overlap. */
export async function sendRequests(cluster: Cluster, readers: Readers, callers: Callers): Promise<void> {
  const { log } = cluster.site;
  const dice = cluster.site.dice.fork("requests");
  for (
    const end = log.now + FAULTS_MS;
    log.now < end;
    await log.sleep(dice.next() * dice.pick([1, 1, 1, 300]))
  ) {
    if (cluster.serving.length === 0) continue;
    const running = dice.pick(cluster.serving);
    const type = dice.pick(typesIn(running.release));
    const key = dice.pick(KEYS);
    const requests = {
      call: () => callers.call(running),
      repeat: () => callers.repeat(running),
      query: () => readers.query(running, type, key),
      list: () => readers.list(running, type),
      watch: () => readers.watch(running, type, key),
    };
    requests[dice.weighted({ call: 8, repeat: 3, query: 5, list: 1, watch: 2 })]().catch(log.fail);
  }
}
