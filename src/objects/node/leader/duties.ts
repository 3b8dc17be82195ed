// What the leader does on its own: it runs the alarms, effects and messages that are due, takes messages to other
// shards, and tidies up.

import { setMaxListeners } from "node:events";
import { untilCanceled } from "../../../base/cancel.js";
import { lead, waitUntil } from "../../../library/for-products/replicas.js";
import type { Cluster } from "../backend.js";
import { keepLeaderFitting } from "../deploys/fitting-leader.js";
import { stopOnMismatch } from "../deploys/program-check.js";
import type { Group } from "../group.js";
import { alarmWork } from "./alarms.js";
import { limitDeadLetters } from "./dead-letters.js";
import { type DueWork, DueWorker } from "./due-work.js";
import { effectWork } from "./effects.js";
import { keepHouse } from "./housekeeping.js";
import { channelWork, inboxWork, watchFullInboxes } from "./messages.js";

/** How long a new program waits after its start to come into force. In a rolling upgrade, it waits in vain. */
const PROGRAM_WAIT_MS = 5000;

/** Does them whenever this node leads the group, and sees to it that it does so only with a program that fits. */
export function takeDuties(group: Group, cluster: Cluster): void {
  const { replica, objects } = group;
  const hasJoined = (): boolean =>
    replica.isReadable &&
    replica.isTimeReady &&
    replica.leader !== 0 &&
    objects.catalog.generation > 0 &&
    replica.takesCommands;
  const mayBegin = waitUntil(replica, hasJoined).then(() => group.untilOwnInForce(PROGRAM_WAIT_MS));
  void stopOnMismatch(group);
  void keepLeaderFitting(group);
  lead(replica, async ({ signal }) => {
    await untilCanceled(mayBegin, signal);
    setMaxListeners(0, signal);
    const workOff = (work: DueWork): Promise<void> => new DueWorker(group, work, signal).workOff();
    const duties = [
      workOff(alarmWork(group)),
      workOff(effectWork(group, cluster, signal)),
      workOff(inboxWork(group)),
      keepHouse(group, cluster, signal),
      limitDeadLetters(group, signal),
    ];
    if (cluster.shards > 1)
      duties.push(workOff(channelWork(group, cluster)), watchFullInboxes(group, cluster, signal));
    await Promise.all(duties);
  });
}
