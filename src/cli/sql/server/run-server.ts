// `synod sql serve`: runs one replica in this process until it stops, and says why it has.

import { statSync } from "node:fs";
import { hostname } from "node:os";
import type { Logger } from "pino";
import { isForeseen } from "../../../base/thrown.js";
import { openServedDatabase, type ServedDatabase } from "../../../database/open-database.js";
import { NodeClock } from "../../../library/node/node-clock.js";
import { MemberRemoved } from "../../../library/replica/members/member-error.js";
import type { PortToken } from "../../../sql/api/listen-options.js";
import type { Port } from "../../../sql/api/port.js";
import { CertificateError } from "../../../transport/tls/certificate-error.js";
import { addCertificateMetrics } from "../../../transport/tls/certificate-metrics.js";
import { makeExitCertain } from "../../daemon/certain-exit.js";
import { ExpiryWatch } from "../../daemon/certificate-expiry.js";
import { isJsonLog, logFormatOf, logLevelOf, printReady } from "../../daemon/log-output.js";
import { logFailure, openLogger } from "../../daemon/logger.js";
import { listenForMonitors } from "../../daemon/monitor-port.js";
import { openTls } from "../../daemon/open-tls.js";
import { processRegistry } from "../../daemon/process-registry.js";
import type { AllSettings } from "../../daemon/settings.js";
import { stopAsked } from "../../daemon/signals.js";
import { Systemd } from "../../daemon/systemd.js";
import { CommandFailed, explained, REMOVED_STATUS, UsageError } from "../../failures.js";
import { clientTokens, parseTokens, tokensIn } from "../token.js";
import { planServer, type SqlPlan } from "./plan.js";
import { listenForClients, type Tokens } from "./ports.js";
import { orStandard } from "./settings.js";
import { readStandIn } from "./stand-in.js";
import { followTokenFile } from "./token-file.js";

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

interface GivenTokens extends Tokens {
  readonly clientFile: string | undefined;
  readonly clientText: string;
}

function readTokens(settings: AllSettings): GivenTokens {
  const clientFile = settings.get("token-file")?.text;
  const given = tokensIn(settings.get("admin-token-file")?.text, "SYNOD_ADMIN_TOKEN");
  if (given.some(({ isReadOnly }) => isReadOnly))
    throw new UsageError("an admin token cannot be read-only: list read-only tokens with the client tokens");
  const admins = given.map(({ token }) => token);
  const { tokens, text } = clientTokens(clientFile);
  return { clientFile, clientText: text, admins, clients: apartFrom(admins, tokens) };
}

function apartFrom(admins: readonly string[], clients: PortToken[]): PortToken[] {
  if (!clients.some(({ token }) => admins.includes(token))) return clients;
  throw new UsageError(
    'the admin token must differ from the client tokens, or clients could remove replicas: generate another with "openssl rand -hex 16"',
  );
}

function followTokens(
  { clientFile: path, clientText, admins }: GivenTokens,
  port: Port,
  { setAlarm }: ServedDatabase,
  logger: Logger,
): void {
  // A pipe can be read only once.
  if (path === undefined || statSync(path, { throwIfNoEntry: false })?.isFile() === false) return;
  void followTokenFile({
    path,
    text: clientText,
    parse: (text) => apartFrom(admins, parseTokens(text, path)),
    async onChange(tokens) {
      await port.setTokens(tokens);
      logger.info({ tokens: tokens.length }, "the tokens of clients have changed");
    },
    setAlarm,
  });
}

async function serve(plan: SqlPlan, tokens: GivenTokens, logger: Logger): Promise<void> {
  const stop = stopAsked();
  await makeExitCertain().catch((error) => logger.debug({ error }, "cannot exit without Node.js's cleanup"));
  const systemd = new Systemd(process.env.NOTIFY_SOCKET, (text) => logger.warn({}, text));
  const { clients, peers } = await openTls(plan.tls, logger);
  const metrics = processRegistry();
  const expiry = await ExpiryWatch.start({ clients, peers }, logger).catch((error: unknown) => {
    throw error instanceof CertificateError ? new CommandFailed(error.message) : error;
  });
  addCertificateMetrics(metrics, () => expiry.check());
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
    let isStopping = false;
    const administered = { ...(await database.administered()), isStopping: () => isStopping };
    const { listener, port } = await listenForClients(
      database,
      administered,
      plan,
      tokens,
      clients?.credentials,
    );
    if (plan.metricsUrl) await listenForMonitors(administered, plan.metricsUrl, clients?.credentials);
    followTokens(tokens, port, database, logger);
    const reason = await Promise.race([stop, run()]);
    logger.info({ reason }, "shutting down");
    void systemd.stopping();
    isStopping = true;
    if (!(await port.drain(new NodeClock(), plan.drain)))
      logger.warn(
        {},
        "some clients have not finished within --shutdown-timeout, and their transactions are rolled back",
      );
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
