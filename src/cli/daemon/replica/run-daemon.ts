// What a process that runs one replica of a database does around that: its log, its signals, its certificates, and
// saying why it has ended.

import { hostname } from "node:os";
import type { Logger } from "pino";
import { isForeseen } from "../../../base/thrown.js";
import { MemberRemoved } from "../../../library/replica/members/member-error.js";
import { CertificateError } from "../../../transport/tls/certificate-error.js";
import { addCertificateMetrics } from "../../../transport/tls/certificate-metrics.js";
import { CommandFailed, explained, REMOVED_STATUS } from "../../failures.js";
import { makeExitCertain } from "../certain-exit.js";
import { ExpiryWatch } from "../certificate-expiry.js";
import { isJsonLog, logFormatOf, logLevelOf } from "../log-output.js";
import { logFailure, openLogger } from "../logger.js";
import { type OpenTls, openTls } from "../open-tls.js";
import { processRegistry } from "../process-registry.js";
import type { AllSettings } from "../settings.js";
import { stopAsked } from "../signals.js";
import { Systemd } from "../systemd.js";
import type { TlsPlan } from "../tls-plan.js";
import { orStandard } from "./settings.js";

export interface Daemon extends OpenTls {
  readonly logger: Logger;
  /** Resolves with the reason for a graceful shutdown. */
  readonly stop: Promise<string>;
  readonly systemd: Systemd;
  readonly metrics: ReturnType<typeof processRegistry>;
}

export async function runDaemon<Plan extends { readonly tls: TlsPlan; readonly warnings: readonly string[] }>(
  settings: AllSettings,
  makePlan: () => Promise<Plan>,
  run: (plan: Plan, daemon: Daemon) => Promise<void>,
  loopSampleMs?: number,
): Promise<void> {
  const name = settings.get("name")?.text ?? hostname();
  const logFormat = logFormatOf(settings.get("log-format"));
  try {
    const plan = await makePlan();
    const logger = await openLogger({
      name,
      logFormat,
      logLevel: logLevelOf(orStandard(settings, "log-level")),
    });
    for (const text of plan.warnings) logger.warn({}, text);
    await run(plan, await startDaemon(plan.tls, logger, loopSampleMs));
    logger.info({}, "stopped");
  } catch (error) {
    const failure = failureOf(explained(error));
    if (!isJsonLog(logFormat)) throw failure;
    process.exitCode = logFailure(name, [], failure);
  }
}

async function startDaemon(tlsPlan: TlsPlan, logger: Logger, loopSampleMs?: number): Promise<Daemon> {
  const stop = stopAsked();
  await makeExitCertain().catch((error) => logger.debug({ error }, "cannot exit without Node.js's cleanup"));
  const systemd = new Systemd(process.env.NOTIFY_SOCKET, (text) => logger.warn({}, text));
  const tls = await openTls(tlsPlan, logger);
  const metrics = processRegistry(loopSampleMs);
  const expiry = await ExpiryWatch.start(tls, logger).catch((error: unknown) => {
    throw error instanceof CertificateError ? new CommandFailed(error.message) : error;
  });
  addCertificateMetrics(metrics, () => expiry.check());
  return { ...tls, logger, stop, systemd, metrics };
}

function failureOf(error: unknown): unknown {
  if (error instanceof MemberRemoved)
    return new CommandFailed(
      "this replica was removed from the cluster: to bring it back, start it with an empty data directory",
      REMOVED_STATUS,
    );
  return isForeseen(error) ? new CommandFailed(error.message) : error;
}
