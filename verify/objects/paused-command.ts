// The leader's machine is paused while it runs a slow command, for longer than the time limit. That proves nothing
// about the command (O12): the work takes effect when it is tried again, and later runs get their full time.
import { demand } from "../server/checks/answers.js";
import type { Callers } from "./callers.js";
import type { Cluster } from "./cluster.js";
import { FOR_EVER, KEYS } from "./program.js";
import { PAUSED_RUNS } from "./thread.js";

/** It is beyond an election, so the next leader runs the command with a time limit. */
const SLOWNESS = { ms: 1500, until: FOR_EVER };
/** Endless commands of the faults are forgotten after this time. */
const FORGOTTEN_MS = 150_000;

/** In a cluster at rest. */
export async function pauseProvesNothing(cluster: Cluster, callers: Callers): Promise<void> {
  const { site, model } = cluster;
  const { log } = site;
  const dice = site.dice.fork("trial");
  const key = dice.pick(KEYS);
  if (model.reached.has("an endless command freezes a node")) await log.sleep(FORGOTTEN_MS);
  PAUSED_RUNS.add(log);
  const kind = dice.pick(["alarm", "message", "call"] as const);
  const first = callers.drawSlow(key, SLOWNESS, kind, "two", kind === "call" ? "paused" : undefined);
  const isDone = async (): Promise<boolean> =>
    cluster.serving.length > 0 &&
    (first.isAnswered || (await callers.send(dice.pick(cluster.serving), first, { isPatient: true }))) &&
    model.pending.length === 0;
  await cluster.until(isDone, () => `survivesPause: the ${kind} of action ${first.action.id} never runs`);
  demand(
    first.executions.every(({ failure }) => failure === null),
    () => `survivesPause: one pause has refused action ${first.action.id} for good`,
  );
  // Without another leader, no run has had a time limit.
  if (PAUSED_RUNS.delete(log)) return;
  await cluster.whole();
  const next = callers.drawSlow(key, SLOWNESS, "call");
  await callers.send(dice.pick(cluster.serving), next, { isPatient: true });
  demand(next.attempts > 0, () => `survivesPause: after one pause, action ${next.action.id} is turned away`);
  model.reached.add("a command survives a pause of its machine");
}
