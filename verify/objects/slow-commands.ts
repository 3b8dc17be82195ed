// Commands that take long, or never return. `Cluster.onFrozen` checks that none costs more than one node.
import { demand } from "../server/checks/answers.js";
import type { Callers } from "./callers.js";
import type { Cluster } from "./cluster.js";
import { FAULTS_MS } from "./faults.js";
import { FOR_EVER, KEYS } from "./program.js";

/** Beyond the short time limit, and beyond an election. */
const SLOW_MS = [300, 1500];
/** An endless alarm would hold up its leader again and again, so it is endless only for this long. */
const ENDLESS_FOR_MS = 3000;

/** One call, alarm or message, at a random time of the faults. */
export async function injectSlowCommand(cluster: Cluster, callers: Callers): Promise<void> {
  const { log } = cluster.site;
  const dice = cluster.site.dice.fork("slow command");
  await log.sleep(dice.below(0.7 * FAULTS_MS));
  const key = dice.pick(KEYS);
  if (cluster.serving.length === 0) return;
  const slowness = dice.decide("slowCommandEnds", 0.6)
    ? { ms: dice.choose("slowMs", SLOW_MS), until: FOR_EVER }
    : { ms: FOR_EVER, until: log.time.wallNow() + ENDLESS_FOR_MS };
  const call = callers.drawSlow(key, slowness, dice.pick(["call", "alarm", "message"] as const));
  // The node may die before it answers.
  callers.send(dice.pick(cluster.serving), call, { isPatient: true }).catch(log.fail);
}

/** In a cluster at rest. */
export async function slowCallIsAnswered(cluster: Cluster, callers: Callers): Promise<void> {
  const dice = cluster.site.dice.fork("trial");
  // The usual command may have been endless a moment ago, and would then get only the short limit.
  const call = callers.drawSlow(
    dice.pick(KEYS),
    { ms: dice.choose("slowMs", SLOW_MS), until: FOR_EVER },
    "call",
    "one",
  );
  const isAnswered = await callers.send(dice.pick(cluster.serving), call, { isPatient: true });
  demand(isAnswered, () => `slowTakesEffect: action ${call.action.id} gets no answer`);
}

/** In a cluster at rest that can do without a node. That one is not restarted. */
export async function endlessCallCostsOneNode(cluster: Cluster, callers: Callers): Promise<void> {
  const { log } = cluster.site;
  const dice = cluster.site.dice.fork("trial");
  const key = dice.pick(KEYS);
  const call = callers.drawSlow(key, { ms: FOR_EVER, until: FOR_EVER }, "call");
  cluster.restartsFrozen = false;
  callers.send(dice.pick(cluster.serving), call, { isPatient: true }).catch(log.fail);
  await log.sleep(ENDLESS_FOR_MS);
  let isAnswered = false;
  const callAgain = async (): Promise<void> => {
    for (; !isAnswered; await log.sleep(1000)) {
      if (cluster.serving.length === 0) continue;
      callers.call(dice.pick(cluster.serving), "room", key).then((hasAnswer) => {
        isAnswered ||= hasAnswer;
      }, log.fail);
    }
  };
  callAgain().catch(log.fail);
  await cluster.until(
    () => isAnswered,
    () => `costsOneNode: room ${key} takes no calls after the endless action ${call.action.id}`,
  );
  cluster.model.reached.add("calls go on after an endless one");
}
