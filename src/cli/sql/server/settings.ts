// The settings of `synod sql serve`. Those that `synod serve` has too have the same names and variables.
import type { Command } from "commander";
import { type Given, SETTINGS, type Setting, type SettingName } from "../../serve/settings.js";
import { type AllSettings, variablesOf } from "../../serve/settings-sources.js";

export const STANDARD_DATA_DIR = "sql.synod";

function own(name: string, placeholder: string, description: string, standard = ""): Setting {
  return { name, placeholder, description, standard };
}

function shared(name: SettingName): Setting {
  const setting = SETTINGS.find((one) => one.name === name)!;
  return { ...setting, description: setting.description.replaceAll("member", "replica") };
}

export const SQL_SETTINGS: readonly Setting[] = [
  own("data-dir", "dir", "data directory", STANDARD_DATA_DIR),
  own(
    "stand-in",
    "dir",
    "in place of --data-dir: that of a stopped application, whose replica this then runs",
  ),
  own("token-file", "file", "file with the tokens of clients, one on each line; read again when it changes"),
  own("admin-token-file", "file", "file with the token for synod admin, in place of SYNOD_ADMIN_TOKEN"),
  own("listen-client-urls", "url", "URL to listen on for clients", "http://localhost:8080"),
  own(
    "advertise-client-urls",
    "url",
    "behind a load balancer: the URL at which clients reach this very replica, for their transactions",
  ),
  own(
    "listen-metrics-urls",
    "url",
    "URL that serves the probes, the metrics and the status, without a token",
  ),
  shared("cert-file"),
  shared("key-file"),
  own(
    "discover",
    "hosts",
    "a DNS name or addresses at which the replicas find each other; the default port is 2380",
  ),
  shared("cluster-size"),
  shared("replace-after"),
  own("name", "name", "with --discover: name of this replica (default: the host name)"),
  own(
    "initial-advertise-peer-urls",
    "url",
    "URL that other replicas use to reach this replica (default: its listen URL)",
  ),
  own(
    "listen-peer-urls",
    "url",
    "URL to listen on for the other replicas (default: the advertised one, or all addresses)",
  ),
  shared("peer-secret-file"),
  shared("peer-secret"),
  own("peer-cert-file", "file", "in place of a secret: certificate for connections between replicas"),
  shared("peer-key-file"),
  shared("peer-trusted-ca-file"),
  shared("backup-dir"),
  shared("backup-interval"),
  shared("backup-keep"),
  shared("backup-log-interval"),
  shared("backup-recipient"),
  own("busy-timeout", "duration", "how long a writer waits for the others", "15s"),
  own("idle-transaction-timeout", "duration", "how long a transaction that may write can be silent", "5s"),
  own("statement-timeout", "duration", "how long a statement may run, also in a migration", "30s"),
  own("slow-statement-time", "duration", "how long a statement must take to be logged", "1s"),
  own(
    "double-quoted-text",
    "boolean",
    "take a word in double quotes for a text if it names no column",
    "false",
  ),
  own(
    "max-streams",
    "number",
    "how many calls and transactions may be open at a time for each token",
    "1000",
  ),
  own(
    "shutdown-delay",
    "duration",
    "how long all calls are still served after SIGTERM, while /readyz fails (default: 2s with --discover, otherwise 0s)",
  ),
  own("shutdown-timeout", "duration", "how long open transactions then get to finish", "10s"),
  shared("log-level"),
  shared("log-format"),
];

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

export function orStandard(settings: AllSettings, name: string): Given {
  return (
    settings.get(name) ?? {
      text: SQL_SETTINGS.find((one) => one.name === name)!.standard,
      source: `--${name}`,
    }
  );
}
