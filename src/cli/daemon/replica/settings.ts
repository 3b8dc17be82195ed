// The settings that `synod sql serve` and `synod run` share, and how such a command reads its own. Those that
// `synod serve` has too have the same names and variables.

import { type Command, Option } from "commander";
import { joinRecipients } from "../backup-settings.js";
import { type AllSettings, type Given, type Setting, setting, variablesOf } from "../settings.js";
import { SHARED_SETTINGS, type SharedName } from "../shared-settings.js";

export function shared(name: SharedName): Setting {
  const found = SHARED_SETTINGS.find((one) => one.name === name)!;
  return { ...found, description: found.description.replaceAll("member", "replica") };
}

export const ADMIN_TOKEN_SETTING = setting(
  "admin-token-file",
  "file",
  "file with the token for synod admin, instead of SYNOD_ADMIN_TOKEN",
);
export const METRICS_SETTING = setting(
  "listen-metrics-urls",
  "url",
  "URL that serves health checks, metrics and status, without a token",
);
/** How the replicas find and trust each other, and their backups. */
export const CLUSTER_SETTINGS: readonly Setting[] = [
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
];
export const LOG_SETTINGS: readonly Setting[] = [shared("log-level"), shared("log-format")];
export const REPLICA_SETTINGS = [ADMIN_TOKEN_SETTING, METRICS_SETTING, ...CLUSTER_SETTINGS, ...LOG_SETTINGS];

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

export function orStandard(
  settings: AllSettings,
  name: string,
  known: readonly Setting[] = REPLICA_SETTINGS,
): Given {
  return (
    settings.get(name) ?? {
      text: known.find((one) => one.name === name)!.standard,
      source: `--${name}`,
    }
  );
}
