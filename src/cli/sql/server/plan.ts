// Checks the settings of `synod sql serve`, and turns them into options.

import { isLoopback } from "../../../base/host-port.js";
import { CONFIRMED_FOR_MS } from "../../../database/client/router.js";
import type { DatabaseOptions } from "../../../database/program/api.js";
import type { DrainTimes } from "../../../sql/api/port.js";
import {
  millisecondsIn,
  optionalUrl,
  replicaOptions,
  strayWarnings,
  tlsOf,
  urlIn,
} from "../../daemon/replica/plan.js";
import { orStandard } from "../../daemon/replica/settings.js";
import type { AllSettings, Given } from "../../daemon/settings.js";
import type { TlsPlan } from "../../daemon/tls-plan.js";
import { type HostUrl, refuseWildcard } from "../../daemon/urls.js";
import { UsageError } from "../../failures.js";
import type { Environment } from "../../variables.js";
import { SQL_SETTINGS } from "./settings.js";
import { type StoredReplica, standInOptions } from "./stand-in.js";

export interface SqlPlan {
  readonly database: DatabaseOptions;
  readonly clientUrl: HostUrl;
  readonly advertisedUrl: string | undefined;
  readonly metricsUrl: HostUrl | undefined;
  readonly maxStreams: number;
  readonly drain: DrainTimes;
  readonly tls: TlsPlan;
  readonly warnings: readonly string[];
}

/** By then, `connectDatabase` sends this replica no further write. */
const SHUTDOWN_DELAY_MS = 2 * CONFIRMED_FOR_MS;

/** Throws `UsageError`. */
export function planServer(
  settings: AllSettings,
  environment: Environment,
  standIn?: StoredReplica,
): SqlPlan {
  const get = (name: string): Given => orStandard(settings, name, SQL_SETTINGS);
  const warnings = strayWarnings(environment, "synod sql serve", SQL_SETTINGS);
  const clientUrl = urlIn(get("listen-client-urls"));
  if (!clientUrl.isSecure && !isLoopback(clientUrl))
    warnings.push(
      `${clientUrl.text} has no TLS: anyone who can read the network traffic can see the token and the data`,
    );
  const metricsUrl = optionalUrl(settings, "listen-metrics-urls");
  const database: DatabaseOptions = {
    ...replicaOptions(
      settings,
      settings.get("stand-in") ?? get("data-dir"),
      standIn && standInOptions(settings, standIn),
    ),
    busyTimeoutMs: millisecondsIn(get("busy-timeout")),
    idleTransactionMs: millisecondsIn(get("idle-transaction-timeout")),
    slowStatementMs: millisecondsIn(get("slow-statement-time")),
    doubleQuotedText: booleanIn(get("double-quoted-text")),
    statementTimeoutMs: millisecondsIn(get("statement-timeout")),
  };
  return {
    database,
    clientUrl,
    advertisedUrl: advertisedUrl(settings, clientUrl),
    metricsUrl,
    maxStreams: streamsIn(get("max-streams")),
    drain: drainOf(settings),
    tls: tlsOf(settings, clientUrl, "--listen-client-urls"),
    warnings,
  };
}

function advertisedUrl(settings: AllSettings, clientUrl: HostUrl): string | undefined {
  const url = optionalUrl(settings, "advertise-client-urls");
  if (url === undefined) return undefined;
  refuseWildcard(url, "--advertise-client-urls", "use a name or an address of this machine");
  if (clientUrl.isSecure && !url.isSecure)
    throw new UsageError("--advertise-client-urls must use https://, as --listen-client-urls does");
  return url.text;
}

function drainOf(settings: AllSettings): DrainTimes {
  const delay = settings.get("shutdown-delay");
  // The clients of a single replica have nowhere to go.
  const standardMs = settings.has("discover") ? SHUTDOWN_DELAY_MS : 0;
  return {
    delayMs: delay === undefined ? standardMs : millisecondsIn(delay, 0),
    timeoutMs: millisecondsIn(orStandard(settings, "shutdown-timeout", SQL_SETTINGS), 0),
  };
}

function streamsIn({ text, source }: Given): number {
  if (/^[1-9]\d{0,5}$/.test(text)) return Number(text);
  throw new UsageError(`${source} is "${text}"; use a number from 1 to 999999`);
}

function booleanIn({ text, source }: Given): boolean {
  if (text !== "true" && text !== "false")
    throw new UsageError(`${source} must be true or false, not "${text}"`);
  return text === "true";
}
