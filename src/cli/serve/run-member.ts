// Runs one member in this process until it stops. Two things restart it in the same process, so that they work without
// a supervisor: a damaged store, which any restart replaces, and another id in the cluster after its disk was lost.
import type { Logger } from "pino";
import { StateCorrupt } from "../../library/machine/machine.js";
import { fileErrorIn } from "../../library/node/directory/file-errors.js";
import { Ousted } from "../../library/replica/health/ousted-file.js";
import { MemberRemoved } from "../../library/replica/members/member-error.js";
import { CommandFailed } from "../failures.js";
import { dataDirFailure } from "./data-dir-failure.js";
import { useFastChecksums } from "./fast-checksums.js";
import type { Note } from "./foreign-settings.js";
import { keepReturningFreedMemory } from "./freed-memory.js";
import { isJsonLog, relayNativeText } from "./log-output.js";
import { mayHaveLostDisk, untilReplaced } from "./lost-disk.js";
import { memoryLimit } from "./memory-limit.js";
import { outlastOusting } from "./ousted-member.js";
import type { ServePlan } from "./serve-plan.js";
import { stopAsked } from "./signals.js";
import { type RunningMember, removalOf, startMember } from "./start-member.js";
import { Systemd } from "./systemd.js";
import { compileEarly, keepHeapSmall } from "./v8-tuning.js";

/** Sent to the parent process, if there is a channel to it. */
export interface ReadyMessage {
  readonly kind: "ready";
}

/** After this time a graceful shutdown is abandoned. */
const STOP_MS = 10_000;
/** If more stores are damaged within an hour, the disk is not worth another attempt. */
const MOST_REPAIRS = 3;
const REPAIRS_WITHIN_MS = 3_600_000;

/** `notes` about the settings are logged. */
export async function runMember(plan: ServePlan, logger: Logger, notes: readonly Note[]): Promise<void> {
  keepHeapSmall(memoryLimit());
  compileEarly();
  for (const { level, text } of notes) logger[level]({}, text);
  const stop = stopAsked();
  // Before there are sockets: ffi-rs creates a diagnostic report when it loads, which would look up their host names.
  await keepReturningFreedMemory().catch((error) =>
    logger.debug({ error }, "cannot return freed memory to the system"),
  );
  await useFastChecksums().catch((error) =>
    logger.debug({ error }, "using zlib for checksums, which is slower"),
  );
  if (isJsonLog(plan.logFormat)) {
    await relayNativeText(plan.name).catch((error) =>
      logger.debug({ error }, "cannot log text of native code"),
    );
  }
  const systemd = new Systemd(process.env.NOTIFY_SOCKET, (text) => logger.warn({}, text));
  void stop.then(() => systemd.stopping());
  const repairs: number[] = [];
  const announceOnce = announcement(plan, logger, systemd);
  for (let current: ServePlan | null = plan; current !== null; ) {
    const damage = await runOnce(current, logger, stop, announceOnce);
    if (damage === "stopped") break;
    if (damage instanceof Ousted) {
      current = await outlastOusting(damage, current, logger, stop);
      continue;
    }
    if (damage === "lost disk") {
      logger.info({}, "this member has lost its data directory: it joins its cluster as a new member");
      current = { ...current, isExisting: true };
      continue;
    }
    const since = performance.now() - REPAIRS_WITHIN_MS;
    if (repairs.filter((at) => at > since).length >= MOST_REPAIRS) {
      throw new CommandFailed(
        `--data-dir ${plan.dataDir}: the store was damaged ${MOST_REPAIRS + 1} times within an hour, most recently: ` +
          `${damage.message}. Check this machine's disk and memory, then restart the member`,
      );
    }
    repairs.push(performance.now());
    logger.warn({ error: damage }, "the store is damaged; restarting this member to rebuild it");
  }
  logger.info({}, "stopped");
}

function announcement(plan: ServePlan, logger: Logger, systemd: Systemd): (member: RunningMember) => void {
  let isDone = false;
  return ({ isWitness }) => {
    if (isDone) return;
    isDone = true;
    const urls = plan.advertiseClientUrls.map((url) => url.text).join(", ");
    logger.info({}, isWitness ? "ready to vote" : "ready to serve client requests");
    // Not a part of the log: programs wait for this line on standard output.
    console.log(
      `ready: ${plan.name} ${isWitness ? "is a witness, and serves no clients" : `serves clients at ${urls}`}`,
    );
    void systemd.ready();
    if (process.connected) process.send?.({ kind: "ready" } satisfies ReadyMessage);
  };
}

/** Runs the member once. Resolves with the damage if that ended it. */
async function runOnce(
  plan: ServePlan,
  logger: Logger,
  stop: Promise<string>,
  onReady: (member: RunningMember) => void,
): Promise<StateCorrupt | Ousted | "lost disk" | "stopped"> {
  const mayBeReplaced = await mayHaveLostDisk(plan);
  let member: RunningMember | null;
  try {
    member = await startMember(plan, logger, stop);
  } catch (error) {
    if (error instanceof StateCorrupt || error instanceof Ousted) return error;
    if (error instanceof MemberRemoved && mayBeReplaced) return "lost disk";
    throw removalOf(error, plan) ?? error;
  }
  if (member === null) {
    logger.info({}, `stopped during startup: ${await stop}`);
    return "stopped";
  }
  const search = new AbortController();
  const ended = Promise.race([
    stop.then(() => "stopped" as const),
    member.crashed,
    ...(mayBeReplaced ? [untilReplaced(plan, search.signal).then(() => "lost disk" as const)] : []),
  ]);
  // If the member stops before it is ready, `crashed` has the reason.
  const ready = member.ready().then(
    () => true,
    () => false,
  );
  const isReady = await Promise.race([ready, ended.then(() => false)]);
  if (isReady) {
    search.abort();
    onReady(member);
  }
  let end = await ended;
  search.abort();
  // Without its data, it may have started with the id of an earlier member.
  if (end instanceof MemberRemoved && mayBeReplaced) end = "lost disk";
  if (end === "stopped") logger.info({}, `stopping: ${await stop}`);
  if (end instanceof Error && !(end instanceof StateCorrupt || end instanceof Ousted)) {
    if (fileErrorIn(end) !== null) throw dataDirFailure(end, plan.dataDir);
    throw removalOf(end, plan) ?? new CommandFailed(end.message);
  }
  const deadline = setTimeout(() => {
    logger.error({}, `shutdown took more than ${STOP_MS / 1000} s; exiting without finishing it`);
    process.exit(1);
  }, STOP_MS);
  await member.close();
  clearTimeout(deadline);
  return end;
}
