// `synod sql serve`: runs one replica in this process until it stops, and says why it has.

import { hostname } from "node:os";
import type { Logger } from "pino";
import { isForeseen } from "../../../base/thrown.js";
import { openServedDatabase } from "../../../database/open-database.js";
import { MemberRemoved } from "../../../library/replica/members/member-error.js";
import { processRegistry } from "../../../server/etcd/metrics/process-registry.js";
import { CommandFailed, explained, REMOVED_STATUS, UsageError } from "../../failures.js";
import { makeExitCertain } from "../../serve/certain-exit.js";
import { isJsonLog, printReady } from "../../serve/log-output.js";
import { logFailure, openLogger } from "../../serve/logger.js";
import { openTls } from "../../serve/open-tls.js";
import { logFormatOf, logLevelOf } from "../../serve/serve-plan.js";
import type { AllSettings } from "../../serve/settings-sources.js";
import { stopAsked } from "../../serve/signals.js";
import { Systemd } from "../../serve/systemd.js";
import { optionalToken, readToken } from "../token.js";
import { planServer, type SqlPlan } from "./plan.js";
import { listenForClients, listenForMonitors, type Tokens } from "./ports.js";
import { orStandard } from "./settings.js";
import { readStandIn } from "./stand-in.js";

export async function runServer(settings: AllSettings): Promise<void> {
  const name = settings.get("name")?.text ?? hostname();
  const logFormat = logFormatOf(settings.get("log-format"));
  try {
    const plan = planServer(settings, process.env, await readStandIn(settings));
    const tokens = readTokens(settings);
    const logger = await openLogger({
      name,
      logFormat,
      logLevel: logLevelOf(orStandard(settings, "log-level")),
    });
    for (const text of plan.warnings) logger.warn({}, text);
    await serve(plan, tokens, logger);
    logger.info({}, "stopped");
  } catch (error) {
    const failure = failureOf(explained(error));
    if (!isJsonLog(logFormat)) throw failure;
    process.exitCode = logFailure(name, [], failure);
  }
}

function readTokens(settings: AllSettings): Tokens {
  const client = readToken(settings.get("token-file")?.text);
  const admin = optionalToken(settings.get("admin-token-file")?.text, "SYNOD_ADMIN_TOKEN");
  if (admin !== client) return { client, admin };
  throw new UsageError(
    'the admin token must differ from that of clients, or each of them could remove replicas: make another with "openssl rand -hex 16"',
  );
}

async function serve(plan: SqlPlan, tokens: Tokens, logger: Logger): Promise<void> {
  const stop = stopAsked();
  await makeExitCertain().catch((error) => logger.debug({ error }, "cannot exit without Node.js's cleanup"));
  const systemd = new Systemd(process.env.NOTIFY_SOCKET, (text) => logger.warn({}, text));
  const { clients, peers } = await openTls(plan.tls, logger);
  const metrics = processRegistry();
  const database = openServedDatabase({ ...plan.database, tls: peers, logger, metrics });
  const run = async (): Promise<never> => {
    await database.ready();
    logger.info({}, "ready to serve client requests");
    printReady(`the database is served at ${plan.clientUrl.text}`);
    void systemd.ready();
    throw await database.crashed;
  };
  try {
    // The ports open first, so that probes get answers while the replica waits for the others.
    const listener = await listenForClients(database, plan, tokens, clients?.credentials);
    if (plan.metricsUrl) await listenForMonitors(database, plan.metricsUrl, clients?.credentials);
    const reason = await Promise.race([stop, run()]);
    logger.info({ reason }, "shutting down");
    void systemd.stopping();
    await listener.close();
  } finally {
    await database.close();
  }
}

function failureOf(error: unknown): unknown {
  if (error instanceof MemberRemoved)
    return new CommandFailed(
      "this replica was removed from the cluster: to bring it back, start it with an empty data directory",
      REMOVED_STATUS,
    );
  return isForeseen(error) ? new CommandFailed(error.message) : error;
}
