// Runs one member in this process until it stops, and says why it has.

import type { Logger } from "pino";
import { fileErrorIn } from "../../../library/node/directory/file-errors.js";
import { ListenError } from "../../../library/node/network/listen-error.js";
import { NODE_PLATFORM } from "../../../library/node/platform.js";
import { Unavailable } from "../../../library/replica/calls/errors.js";
import { MemberRemoved } from "../../../library/replica/members/member-error.js";
import { UnknownStoreFormat } from "../../../server/kv/records/record-store.js";
import { CannotRejoin, DiskReplacement } from "../../../server/member/disk-replacement.js";
import type { Member } from "../../../server/member/member.js";
import { DamagedAgain, keepRunning, MemberCrashed, STOP_MS } from "../../../server/member/restarts.js";
import { CertificateError } from "../../../transport/tls/certificate-error.js";
import { makeExitCertain } from "../../daemon/certain-exit.js";
import { useFastChecksums } from "../../daemon/fast-checksums.js";
import { isJsonLog, printReady, relayNativeText } from "../../daemon/log-output.js";
import type { Note } from "../../daemon/logger.js";
import { stopAsked } from "../../daemon/signals.js";
import { Systemd } from "../../daemon/systemd.js";
import { compileEarly, keepHeapSmall, memoryLimit } from "../../daemon/v8-tuning.js";
import { CommandFailed, REMOVED_STATUS } from "../../failures.js";
import { dataDirFailure } from "../../stored/data-dir-failure.js";
import { keepReturningFreedMemory } from "./freed-memory.js";
import { placeOf, planAfter, replacementHostOf } from "./lost-disk.js";
import type { ServePlan } from "./serve-plan.js";
import { startMember } from "./start-member.js";

/** Sent to the parent process, if there is a channel to it. */
export interface ReadyMessage {
  readonly kind: "ready";
}

/** `notes` about the settings are logged. */
export async function runMember(plan: ServePlan, logger: Logger, notes: readonly Note[]): Promise<void> {
  keepHeapSmall(memoryLimit());
  compileEarly();
  for (const { level, text } of notes) logger[level]({}, text);
  const stop = stopAsked();
  // Before there are sockets: ffi-rs creates a diagnostic report when it loads, which would look up their host names.
  await makeExitCertain().catch((error) => logger.debug({ error }, "cannot exit without Node.js's cleanup"));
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
  const lostDisk = new DiskReplacement(placeOf(plan), replacementHostOf(plan), logger, stop);
  await keepRunning({
    clock: NODE_PLATFORM.clock,
    logger,
    stop,
    onReady: announcement(plan, logger, systemd),
    start: () => startMember(planAfter(plan, lostDisk.rejoining), logger, stop),
    onStuck: () => {
      logger.error({}, `shutdown took more than ${STOP_MS / 1000} s; exiting without finishing it`);
      process.exit(1);
    },
    lostDisk,
  }).catch((error: unknown) => {
    throw failureOf(error, plan);
  });
  logger.info({}, "stopped");
}

function announcement(plan: ServePlan, logger: Logger, systemd: Systemd): (member: Member) => void {
  let isDone = false;
  return ({ store }) => {
    if (isDone) return;
    isDone = true;
    const isWitness = store === undefined;
    const urls = plan.advertiseClientUrls.map((url) => url.text).join(", ");
    logger.info({}, isWitness ? "ready to vote" : "ready to serve client requests");
    printReady(
      `${plan.name} ${isWitness ? "is a witness, and serves no clients" : `serves clients at ${urls}`}`,
    );
    void systemd.ready();
    if (process.connected) process.send?.({ kind: "ready" } satisfies ReadyMessage);
  };
}

/** Returns `CommandFailed` if an operator must act, and other errors unchanged. */
function failureOf(error: unknown, { dataDir, discover }: ServePlan): unknown {
  const cause = error instanceof MemberCrashed ? error.cause : error;
  if (cause instanceof MemberRemoved) {
    const text =
      discover === undefined
        ? `${cause.message} and --initial-cluster-state existing`
        : "this member was removed from the cluster: to bring it back, start it with an empty data directory";
    // It need not be started again, so it has its own exit status.
    return new CommandFailed(text, REMOVED_STATUS);
  }
  if (error instanceof MemberCrashed)
    return fileErrorIn(cause) === null ? new CommandFailed(error.message) : dataDirFailure(cause, dataDir);
  if (error instanceof ListenError || error instanceof CertificateError || error instanceof Unavailable)
    return new CommandFailed(error.message);
  if (error instanceof CannotRejoin) return new CommandFailed(error.message);
  if (error instanceof DamagedAgain) return new CommandFailed(`--data-dir ${dataDir}: ${error.message}`);
  if (error instanceof UnknownStoreFormat)
    return new CommandFailed(`--data-dir ${dataDir}, store: ${error.message}`);
  return dataDirFailure(error, dataDir);
}
