// An operator who looks at the work that waits and cancels some, and the checks of that work in a cluster at rest.
import { isDeepStrictEqual } from "node:util";
import { SINCE } from "../../src/base/protocol-versions.js";
import type { PendingOptions, PendingWork } from "../../src/objects/index.js";
import { KilledLeaders } from "../../src/objects/machine/run/failures.js";
import { demand } from "../server/checks/answers.js";
import { tolerate } from "./callers.js";
import type { Cluster } from "./cluster.js";
import { FAULTS_MS } from "./faults.js";
import { describeWork, type Work } from "./model.js";
import type { Running } from "./node-machine.js";
import { actionIn, addressesIn, nameOf, type State, type TypeName } from "./program.js";

function workOf({ kind, type, key, name: command, argument }: PendingWork): Work {
  const address = { type: type as TypeName, key };
  if (kind === "effect") return { ...address, kind, command: "", name: argument as string };
  const { id, message } = actionIn(command, argument);
  return { ...address, kind, command, name: kind === "alarm" ? String(id) : message! };
}

export async function listed({ node }: Running, options: PendingOptions): Promise<PendingWork[]> {
  const items: PendingWork[] = [];
  for await (const item of node.pending(options)) items.push(item);
  return items;
}

/** Cancels one of those that a node lists, if there are any. */
export async function cancelOne(cluster: Cluster, running: Running): Promise<void> {
  const { model, site } = cluster;
  const dice = site.dice.fork("canceled work");
  try {
    const items = await listed(running, { kind: dice.pick(["alarm", "effect", "message", "message"]) });
    if (items.length === 0) return;
    const item = dice.pick(items);
    const { kind, id } = item;
    const before = model.canceled.length;
    if (kind !== "alarm") model.names.set(id, workOf(item).name);
    running.machine.tell(`* cancels ${describeWork(workOf(item))}`);
    const wasFound = await running.node.cancel(item);
    demand(
      !wasFound || model.canceled.includes(`${kind} ${nameOf(item)} ${id}`, before),
      () => `toldTheTruth: ${describeWork(workOf(item))} is not canceled`,
    );
  } catch (error) {
    tolerate(cluster, running, "", error);
  }
}

/** Goes on until the faults end. */
export async function cancelSome(cluster: Cluster): Promise<void> {
  const { log } = cluster.site;
  const dice = cluster.site.dice.fork("cancellations");
  for (const end = log.now + FAULTS_MS - 1000; log.now < end; await log.sleep(dice.below(1000)))
    if (cluster.serving.length > 0) cancelOne(cluster, dice.pick(cluster.serving)).catch(log.fail);
}

/** A command may be set aside if it is slow, or if a leader has crashed during its reservation (O12). */
function mayBeSetAside({ runs }: Cluster, work: PendingWork): boolean {
  if (work.kind === "effect") return false;
  if (actionIn(work.name, work.argument).slowness !== undefined) return true;
  return work.error === new KilledLeaders().message && runs.lostReservations.wasFor(workOf(work));
}

/** Retries the work that may be set aside, for ever. All other work of rooms and carts must finish unaided. */
export async function retrySetAside(cluster: Cluster): Promise<void> {
  const retryAll = async (running: Running): Promise<void> => {
    for (const work of await listed(running, { failing: true })) {
      if (!work.isSetAside || work.type === "account") continue;
      demand(
        mayBeSetAside(cluster, work),
        () => `innocentFinishes: ${describeWork(workOf(work))} is set aside: ${work.error}`,
      );
      await running.node.retry(work);
    }
  };
  for (const { log } = cluster.site; ; await log.sleep(3000))
    await cluster.withAnyNode((running) =>
      retryAll(running).catch((error) => tolerate(cluster, running, "", error)),
    );
}

/** Whether the release that the nodes run may be unable to finish this work. */
type IsBlocked = (work: Work) => boolean;

/** Once nothing changes any more, `pending()` and `inspect()` must show what the model has. */
export async function checkPendingWork(cluster: Cluster, isBlocked: IsBlocked = () => false): Promise<void> {
  let flaw: string | null = "no node answers";
  const look = async (running: Running): Promise<void> => {
    try {
      flaw = (await flawOfLists(cluster, running, isBlocked)) ?? (await flawOfObjects(cluster, running));
    } catch (error) {
      tolerate(cluster, running, "", error);
    }
  };
  const isFlawless = async (): Promise<boolean> => {
    await cluster.withAnyNode(look);
    return flaw === null;
  };
  await cluster.until(isFlawless, () => flaw!);
}

async function flawOfLists(
  { model, site }: Cluster,
  running: Running,
  isBlocked: IsBlocked,
): Promise<string | null> {
  const names = (work: readonly Work[]): string[] => work.map(describeWork).sort();
  const all = await listed(running, {});
  // An effect may have succeeded without that being recorded. After a rollback, no node may be able to run it again.
  const isLeftOver = (work: Work): boolean =>
    work.kind === "effect" &&
    model.effects.get(work.name)?.isDone === true &&
    (!(work.type in running.node.objects) || isBlocked(work));
  const found = names(all.map(workOf).filter((work) => !isLeftOver(work)));
  if (!isDeepStrictEqual(found, names(model.pending)))
    return `showsWork: pending() has [${found}], not [${names(model.pending)}]`;
  const failing = names((await listed(running, { failing: true })).map(workOf));
  const withError = names(all.filter(({ error }) => error !== null).map(workOf));
  if (!isDeepStrictEqual(failing, withError))
    return `showsWork: [${failing}] are listed as failing, but [${withError}] have an error`;
  const dead = (await listed(running, { dead: true })).map((letter) => workOf(letter).name);
  const lost = [...model.mail.dead].filter((name) => !dead.includes(name));
  if (lost.length > 0 && site.settings.versions[0] >= SINCE.safeDeploys)
    return `keepsDeadLetters: [${lost}] are not listed`;
  if (failing.length > 0) model.reached.add("work that fails is listed");
  return null;
}

async function flawOfObjects({ model }: Cluster, { node, release }: Running): Promise<string | null> {
  let cents = 0;
  for (const { type, key } of addressesIn(release)) {
    const found = await node.objects[type]!.get(key).inspect();
    const { history, alarms } = model.object(type, key);
    const inbox = [...model.mail.pending].filter(({ to }) => nameOf(to) === history.name);
    const isRight =
      found.exists === (history.state !== null) &&
      history.has(history.last, found.state as State) &&
      found.messages === inbox.length &&
      isDeepStrictEqual(
        new Map(found.alarms.map(({ name, argument }) => [name, actionIn(name, argument).id])),
        new Map(Array.from(alarms, ([command, { id }]) => [command, id])),
      );
    if (!isRight) return `showsWork: inspect() of ${history.name} gives ${JSON.stringify(found)}`;
    cents += (found.state as State).cents;
  }
  const expected = model.centsAt(model.instant);
  // While work is blocked, some of the money is in messages, or in objects that this release does not know.
  const hasAll = model.mail.pending.size === 0 && model.existing.every(({ type }) => type in node.objects);
  return !hasAll || cents === expected ? null : `conservesMoney: there are ${cents} cents, not ${expected}`;
}
