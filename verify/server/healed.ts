// What a cluster must do once its faults are over and it is whole: every member serves and has the same history, and
// the work in the background goes on.
import { RangeRequest } from "../../src/transport/proto/gen/rpc.js";
import { demand } from "./checks/answers.js";
import { ifRefused, isRefusal, KV, LEADER, LIMITS, MAINTENANCE } from "./clients/client.js";
import { allOf, type Ground, PREFIXES } from "./clients/ground.js";
import { judged } from "./clients/reads.js";
import type { Workload } from "./clients/workload.js";
import { deleteRange, put } from "./clients/writes.js";

const AGAIN_MS = 200;
const SOON_MS = 20_000;
/** A member that has often lost the leadership has to wait for up to five minutes. */
const PRIORITY_MS = 330_000;

export async function checkHealed(ground: Ground, { root, admin, watcher }: Workload): Promise<void> {
  const { site, truth, backups } = ground;
  const { log, settings } = site;
  const since = log.now;
  const servers = site.machines.filter(({ name }) => name !== settings.witness);
  /** Tries until it resolves with something other than false. */
  const soon = async (what: string, attempt: () => unknown, ms = SOON_MS): Promise<void> => {
    let last = "";
    const failed = (error: Error): false => {
      last = `: ${error.message}`;
      return ifRefused(error) ?? false;
    };
    for (
      const end = log.now + ms;
      (await (async () => attempt())().catch(failed)) === false;
      await log.sleep(AGAIN_MS)
    )
      demand(log.now < end, () => `progress: ${what}${last}`);
  };

  await soon("leases that nobody renews do not end", () => truth.leases === 0);
  let wasFull = false;
  for (const at of servers) {
    await soon(`${at.name} takes no write`, () =>
      put(ground, root, { at }).catch(async (error: unknown) => {
        if (!isRefusal(error, "noSpace")) throw error;
        wasFull = true;
        for (const prefix of PREFIXES) await deleteRange(ground, root, allOf(prefix));
        await admin.compact(truth.floor().revision);
        return false;
      }),
    );
  }
  if (wasFull) log.reach("a full store takes writes again");
  for (const at of servers) {
    for (const request of PREFIXES.map((prefix) => RangeRequest.fromPartial(allOf(prefix))))
      await soon(`${at.name} answers no read`, () =>
        judged(ground, root, request, () => root.call(KV.range, request, { at })),
      );
  }
  await soon("a watch does not get all events", () => watcher.guarantees.isUpToDate);
  if (settings.retentionMs > 0)
    await soon(
      "the history is not compacted",
      () => truth.history.compactRevision === truth.history.revision,
    );
  await soon("the members' histories differ", async () => {
    const hashes = await Promise.all(servers.map((at) => root.call(MAINTENANCE.hashKV, {}, { at })));
    return hashes.every(({ hash }) => hash === hashes[0]!.hash);
  });
  await soon("the live bytes are counted wrongly", async () => {
    const { limits, liveBytes } = await root.call(LIMITS.get, {});
    if (limits[0]!.value === 0) return true;
    log.reach("the live bytes are counted");
    return liveBytes === truth.liveBytes;
  });
  const wasOut = backups.isOutForGood;
  if (wasOut) {
    await soon(
      "no member has an alarm about backups",
      async () => {
        const all = await Promise.all(servers.map((at) => root.call(MAINTENANCE.status, {}, { at })));
        return all.some(({ alarms }) => alarms.some((text) => text.includes("backup")));
      },
      2 * SOON_MS,
    );
    log.reach("a cluster serves with an alarm while it cannot save backups");
  }
  backups.mend();
  const dueSince = wasOut ? log.now : since;
  if (settings.backupMs > 0) await soon("no backup is saved", () => backups.savedAt > dueSince);
  if (!settings.hasPriorities) return;
  let hasWaited = false;
  const isPreferred = async (): Promise<boolean> => {
    const members = (await root.call(LEADER.get, {})).members.filter(({ name }) => name !== settings.witness);
    const leader = members.find(({ isLeader }) => isLeader);
    const isBest = members.every(({ priority }) => priority <= (leader?.priority ?? -1));
    hasWaited ||= !isBest;
    return isBest;
  };
  await soon("the member with the highest priority does not lead", isPreferred, PRIORITY_MS);
  if (hasWaited) log.reach("the member with the highest priority takes over");
}
