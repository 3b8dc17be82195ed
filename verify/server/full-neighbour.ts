// An operator restarts the leader again and again, and overlooks that another member's disk is full. While a majority
// has room, writes must go on.

import type { Machine } from "../world/machine.js";
import { demand } from "./checks/answers.js";
import { Client, ifRefused } from "./clients/client.js";
import type { Ground } from "./clients/ground.js";
import { put } from "./clients/writes.js";

const RESTARTS = 3;
const LOOK_MS = 50;
/** After a restart, when all are connected again. A leader lease may add its length. */
const RESUMED_MS = 1000;
const PATIENCE_MS = 20_000;
const MOST_PUTS_TO_FILL = 400;

/** Leaves the cluster whole. A put that the quota refuses would look the same, so this is for clusters without one. */
export async function restartBesideFullDisk(ground: Ground): Promise<void> {
  const { site } = ground;
  // A client that others use too might be waiting for a login at the full member.
  const client = new Client(site, "root");
  const { log, dice, settings } = site;
  const servers = site.machines.filter(({ name }) => name !== settings.witness);
  const full = dice.pick([...servers, ...site.leaders]);
  const roomy = servers.filter((machine) => machine !== full);
  const until = async (what: string, isSo: () => boolean): Promise<void> => {
    for (const end = log.now + PATIENCE_MS; !isSo(); await log.sleep(LOOK_MS))
      demand(log.now < end, () => `progress: ${what} beside the full disk of ${full.name}`);
  };
  const isWritten = (at: Machine): Promise<boolean> =>
    put(ground, client, { at }).then(
      () => true,
      (error) => ifRefused(error) ?? false,
    );
  const isFull = (): boolean => full.member!.replica.status().isOutOfSpace;

  full.tell("* has a full disk");
  full.setFull(true);
  for (let puts = 0; !isFull() && puts < MOST_PUTS_TO_FILL; puts += 1) await isWritten(dice.pick(roomy));
  for (let restarts = 0; restarts < RESTARTS && isFull(); restarts += 1) {
    await until("no member with room leads", () => roomy.includes(site.leaders[0]!));
    const leader = site.leaders[0]!;
    const { id } = leader.member!.replica.options;
    // A member beyond the cluster's size is removed if its restart takes longer than `replaceAfterMs`.
    const isRemoved = (): boolean =>
      settings.replaceAfterMs !== undefined &&
      site.machines.length > settings.size &&
      site.leaders.some(({ member }) =>
        member!.replica.members().every((one) => one.id !== id || one.goal === "gone"),
      );
    if (dice.chance(0.7)) leader.process!.askToStop("SIGTERM");
    else leader.stop(false);
    await until(`${leader.name} does not stop`, () => leader.process === null);
    await log.sleep(dice.below(dice.pick([100, 3000])));
    leader.start();
    await until(`${leader.name} is not ready`, () => leader.process?.isReady === true || isRemoved());
    if (leader.process?.isReady !== true) break;
    const since = log.now;
    for (; !(await isWritten(dice.pick(roomy))); await log.sleep(LOOK_MS)) {
      demand(
        log.now < since + RESUMED_MS + 2 * settings.leaderLeaseMs,
        () => `writesGoOn: ${leader.name} is back, but no put succeeds while ${full.name} has a full disk`,
      );
    }
    log.reach("the leader restarts beside a full disk");
  }

  full.setFull(false);
  await until("the disk stays full", () => !isFull());
}
