// `synod sql serve`: runs one replica in this process until it stops, and says why it has.

import { statSync } from "node:fs";
import type { Logger } from "pino";
import { openServedDatabase, type ServedDatabase } from "../../../database/open-database.js";
import { NodeClock } from "../../../library/node/node-clock.js";
import type { PortToken } from "../../../sql/api/listen-options.js";
import type { Port } from "../../../sql/api/port.js";
import { VOLUME_APPLICATION_ID } from "../../../volume/store/schema.js";
import { printReady } from "../../daemon/log-output.js";
import { listenForMonitors } from "../../daemon/monitor-port.js";
import { type Daemon, runDaemon } from "../../daemon/replica/run-daemon.js";
import { adminTokens, clientTokens, parseTokens } from "../../daemon/replica/token.js";
import type { AllSettings } from "../../daemon/settings.js";
import { CommandFailed, UsageError } from "../../failures.js";
import { planServer, type SqlPlan } from "./plan.js";
import { listenForClients, type Tokens } from "./ports.js";
import { readStandIn } from "./stand-in.js";
import { followTokenFile } from "./token-file.js";

export function runServer(settings: AllSettings): Promise<void> {
  return runDaemon(
    settings,
    async () => ({
      ...planServer(settings, process.env, await readStandIn(settings)),
      tokens: readTokens(settings),
    }),
    (plan, daemon) => serve(plan, plan.tokens, daemon),
  );
}

interface GivenTokens extends Tokens {
  readonly clientFile: string | undefined;
  readonly clientText: string;
}

function readTokens(settings: AllSettings): GivenTokens {
  const clientFile = settings.get("token-file")?.text;
  const admins = adminTokens(settings.get("admin-token-file")?.text);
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

async function serve(plan: SqlPlan, tokens: GivenTokens, daemon: Daemon): Promise<void> {
  const { logger, stop, systemd, clients, peers, metrics } = daemon;
  const database = openServedDatabase({ ...plan.database, tls: peers, logger, metrics });
  const run = async (): Promise<never> => {
    await database.ready();
    if ((await database.applicationId()) === VOLUME_APPLICATION_ID)
      throw new CommandFailed(
        "this database is a volume, which SQL must not change: start it with synod run, or use another data directory and secret",
      );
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
    void systemd.stopping(plan.drain.delayMs + plan.drain.timeoutMs);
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
