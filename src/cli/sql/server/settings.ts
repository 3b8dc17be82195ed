// The settings of `synod sql serve`.
import {
  ADMIN_TOKEN_SETTING,
  CLUSTER_SETTINGS,
  LOG_SETTINGS,
  METRICS_SETTING,
  shared,
} from "../../daemon/replica/settings.js";
import { type Setting, setting } from "../../daemon/settings.js";

export const STANDARD_DATA_DIR = "sql.synod";

export const SQL_SETTINGS: readonly Setting[] = [
  setting("data-dir", "dir", "data directory", STANDARD_DATA_DIR),
  setting(
    "stand-in",
    "dir",
    "instead of --data-dir: run a stopped application's replica from its data directory",
  ),
  setting("token-file", "file", "file with the client tokens, one per line; reloaded when it changes"),
  ADMIN_TOKEN_SETTING,
  setting("listen-client-urls", "url", "URL to listen on for clients", "http://localhost:8080"),
  setting(
    "advertise-client-urls",
    "url",
    "behind a load balancer: the URL at which clients reach this replica directly, for interactive transactions",
  ),
  METRICS_SETTING,
  shared("cert-file"),
  shared("key-file"),
  ...CLUSTER_SETTINGS,
  setting("busy-timeout", "duration", "how long a writer waits for the write lock", "15s"),
  setting("idle-transaction-timeout", "duration", "how long a read-write transaction may be idle", "5s"),
  setting("statement-timeout", "duration", "how long a statement may run, including in a migration", "30s"),
  setting("slow-statement-time", "duration", "log statements that take at least this long", "1s"),
  setting(
    "double-quoted-text",
    "boolean",
    "treat a double-quoted word as a string literal if it matches no column",
    "false",
  ),
  setting("max-streams", "number", "maximum number of open requests and transactions per token", "1000"),
  setting(
    "shutdown-delay",
    "duration",
    "how long to keep serving requests after SIGTERM, while /readyz fails (default: 2s with --discover, otherwise 0s)",
  ),
  setting(
    "shutdown-timeout",
    "duration",
    "how long open transactions have to finish after --shutdown-delay",
    "10s",
  ),
  ...LOG_SETTINGS,
];
