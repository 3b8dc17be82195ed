// The settings of `synod sql serve`. Those that `synod serve` has too have the same names and variables.

import { type Command, Option } from "commander";
import { joinRecipients } from "../../daemon/backup-settings.js";
import { type AllSettings, type Given, type Setting, setting, variablesOf } from "../../daemon/settings.js";
import { SHARED_SETTINGS, type SharedName } from "../../daemon/shared-settings.js";

export const STANDARD_DATA_DIR = "sql.synod";

function shared(name: SharedName): Setting {
  const found = SHARED_SETTINGS.find((one) => one.name === name)!;
  return { ...found, description: found.description.replaceAll("member", "replica") };
}

export const SQL_SETTINGS: readonly Setting[] = [
  setting("data-dir", "dir", "data directory", STANDARD_DATA_DIR),
  setting(
    "stand-in",
    "dir",
    "instead of --data-dir: run a stopped application's replica from its data directory",
  ),
  setting("token-file", "file", "file with the client tokens, one per line; reloaded when it changes"),
  setting("admin-token-file", "file", "file with the token for synod admin, instead of SYNOD_ADMIN_TOKEN"),
  setting("listen-client-urls", "url", "URL to listen on for clients", "http://localhost:8080"),
  setting(
    "advertise-client-urls",
    "url",
    "behind a load balancer: the URL at which clients reach this replica directly, for interactive transactions",
  ),
  setting("listen-metrics-urls", "url", "URL that serves health checks, metrics and status, without a token"),
  shared("cert-file"),
  shared("key-file"),
  setting(
    "discover",
    "hosts",
    "a DNS name or addresses at which the replicas find each other; the default port is 2380",
  ),
  shared("cluster-size"),
  shared("replace-after"),
  setting("name", "name", "with --discover: name of this replica (default: the host name)"),
  setting(
    "initial-advertise-peer-urls",
    "url",
    "URL that other replicas use to reach this replica (default: its listen URL)",
  ),
  setting(
    "listen-peer-urls",
    "url",
    "URL to listen on for the other replicas (default: the advertised one, or all addresses)",
  ),
  shared("peer-secret-file"),
  shared("peer-secret"),
  setting(
    "peer-cert-file",
    "file",
    "certificate for connections between replicas, instead of a shared secret",
  ),
  shared("peer-key-file"),
  shared("peer-trusted-ca-file"),
  shared("backup-dir"),
  shared("backup-interval"),
  shared("backup-keep"),
  shared("backup-log-interval"),
  shared("backup-recipient"),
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
  shared("log-level"),
  shared("log-format"),
];

export function optionOf({ name, placeholder, description, standard }: Setting): Option {
  const suffix = standard === "" ? "" : ` (default: ${standard})`;
  const option = new Option(`--${name} <${placeholder}>`, description + suffix);
  return name === "backup-recipient" ? option.argParser<string>(joinRecipients) : option;
}

/** The command's flags, and the variables for those that are missing. */
export function givenSettings(command: Command): AllSettings {
  const settings = variablesOf(
    process.env,
    "SYNOD_",
    command.options.map((option) => option.name()),
  );
  // Commander gives a flag to `sql` if its subcommand has the same.
  const flags = command.optsWithGlobals<Record<string, unknown>>();
  for (const option of command.options) {
    const text = flags[option.attributeName()];
    if (typeof text === "string") settings.set(option.name(), { text, source: option.long! });
  }
  return settings;
}

export function orStandard(settings: AllSettings, name: string, known = SQL_SETTINGS): Given {
  return (
    settings.get(name) ?? {
      text: known.find((one) => one.name === name)!.standard,
      source: `--${name}`,
    }
  );
}
