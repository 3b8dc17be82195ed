// Compacts the key history automatically. Every member keeps track of the schedule, but only the leader proposes.

import type { Timers } from "../../base/clock.js";
import { every } from "../../base/wait.js";
import type { Logger } from "../../library/for-products/replicas.js";
import type { KvReplica } from "../etcd/calls/kv-replica.js";
import type { Access } from "../kv/requests/authorize.js";
import { type CompactionRule, type CompactionSchedule, scheduleOf } from "./compaction-schedule.js";

type Replica = Pick<KvReplica, "propose" | "read" | "status">;

/** Returns a function that stops it. */
export function startAutoCompaction(
  rule: CompactionRule,
  replica: Replica,
  clock: Timers,
  logger: Pick<Logger, "info" | "warn">,
  access?: Pick<Access, "member">,
): () => void {
  const schedule = scheduleOf(rule);
  let isBusy = false;
  let isStopped = false;
  const tick = async (): Promise<void> => {
    if (isBusy) return;
    isBusy = true;
    try {
      await compactIfDue(schedule, replica, logger, access?.member);
    } catch (error) {
      // A member that is stopping rejects the requests in flight, and will not try again.
      if (!isStopped) logger.warn({ error }, "could not compact the key history; will retry");
    }
    isBusy = false;
  };
  void tick();
  const stop = every(clock, schedule.intervalMs, () => void tick());
  return () => {
    isStopped = true;
    stop();
  };
}

async function compactIfDue(
  schedule: CompactionSchedule,
  replica: Replica,
  logger: Pick<Logger, "info">,
  caller: Access["member"],
): Promise<void> {
  const { role, isServing } = replica.status();
  const current = isServing ? (await replica.read({ kind: "status" }, { local: true })).revision : 0;
  const revision = schedule.due(current, role === "leader");
  if (revision === null) return;
  const result = await replica.propose({ kind: "compact", request: { revision, physical: false }, caller });
  // A migration repeats the compactions of etcd instead.
  if (result.kind === "refused" && result.refusal === "migrating") return;
  // "compacted" means that somebody else has already done it.
  if (result.kind === "refused" && result.refusal !== "compacted") {
    throw new Error(`revision ${revision} was refused: ${result.refusal}`);
  }
  schedule.done(revision);
  logger.info({ revision }, "compacted the key history");
}
