// Runs a member until it stops. Two things restart it in the same process, so that they work without a supervisor: a
// damaged store, which any restart replaces, and another id in the cluster after its disk was lost.

import type { Clock } from "../../base/clock.js";
import { inTime } from "../../base/wait.js";
import { MemberRemoved, StateCorrupt } from "../../library/for-products/errors.js";
import { JoinInterrupted, type Logger } from "../../library/for-products/replicas.js";
import { Ousted } from "../../library/for-products/storage.js";
import type { DiskReplacement } from "./disk-replacement.js";
import type { Member } from "./member.js";

/** After this time a graceful shutdown is abandoned. */
export const STOP_MS = 10_000;
/** If more stores are damaged within an hour, the disk is not worth another attempt. */
const MOST_REPAIRS = 3;
const REPAIRS_WITHIN_MS = 3_600_000;

/** The member had started, and has stopped by itself because of `cause`. */
export class MemberCrashed extends Error {}
export class DamagedAgain extends Error {}

export interface RestartPorts {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Resolves with the reason when the member is to stop. */
  readonly stop: Promise<string>;
  /** Null if it was stopped first. */
  start(): Promise<Member | null>;
  onReady(member: Member): void;
  /** Called after `STOP_MS` of a shutdown. */
  onStuck(): void;
  /** Without this, the loss of the disk is a crash. */
  readonly lostDisk?: DiskReplacement;
}

/**
 * Resolves after an orderly stop. Rejects with the error of a start, `MemberCrashed`, `DamagedAgain` or `CannotRejoin`.
 */
export async function keepRunning(ports: RestartPorts): Promise<void> {
  const { clock, logger } = ports;
  let repairs: number[] = [];
  for (let end = await runOnce(ports); end !== "stopped"; end = await runOnce(ports)) {
    if (!(end instanceof StateCorrupt)) {
      if (!(await ports.lostDisk!.rejoin(end))) return;
    } else {
      repairs = [...repairs.filter((at) => at > clock.now() - REPAIRS_WITHIN_MS), clock.now()];
      if (repairs.length > MOST_REPAIRS) {
        throw new DamagedAgain(
          `the store was damaged ${repairs.length} times within an hour, most recently: ${end.message}. ` +
            "Check this machine's disk and memory, then restart the member",
        );
      }
      logger.warn({ error: end }, "the store is damaged; restarting this member to rebuild it");
    }
  }
}

type End = StateCorrupt | Ousted | JoinInterrupted | "replaced" | "stopped";

async function runOnce(ports: RestartPorts): Promise<End> {
  const { clock, logger, stop, lostDisk } = ports;
  const mayBeReplaced = await lostDisk?.isPossible();
  const mendable = (error: unknown, otherwise = error): End => {
    if (error instanceof StateCorrupt || (error instanceof Ousted && lostDisk)) return error;
    if (error instanceof JoinInterrupted && lostDisk) return error;
    // Without its data, it may have started with the id of an earlier member. Then it never gets as far as a roster.
    if (error instanceof MemberRemoved && mayBeReplaced && !member?.replica.roster) return "replaced";
    throw otherwise;
  };
  let member: Member | null = null;
  try {
    member = await ports.start();
  } catch (error) {
    return mendable(error);
  }
  if (member === null) {
    logger.info({}, `stopped during startup: ${await stop}`);
    return "stopped";
  }
  const search = new AbortController();
  const stopped = Promise.race([
    stop.then(() => "stopped" as const),
    member.replica.crashed.then((cause) => mendable(cause, new MemberCrashed(cause.message, { cause }))),
  ]);
  const replaced = async () =>
    mayBeReplaced && (await lostDisk?.untilReplaced(search.signal)) ? ("replaced" as const) : stopped;
  const ended = Promise.race([stopped, replaced()]).finally(() => search.abort());
  // If the member stops before it is ready, `crashed` has the reason.
  const ready = member.ready().then(
    () => true,
    () => false,
  );
  let end: End;
  try {
    if (await Promise.race([ready, ended.then(() => false)])) {
      search.abort();
      ports.onReady(member);
    }
    end = await ended;
  } catch (error) {
    // A shutdown that hangs or fails must not hide why the member has stopped.
    await inTime(clock, STOP_MS, member.close()).catch((failure: Error) =>
      logger.warn({}, `shutdown failed: ${failure.message}`),
    );
    throw error;
  }
  if (end === "stopped") logger.info({}, `stopping: ${await stop}`);
  const deadline = clock.at(clock.now() + STOP_MS, () => ports.onStuck());
  await member.close();
  clock.cancel(deadline);
  return end;
}
