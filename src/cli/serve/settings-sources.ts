// Combines settings from all sources. Flags take precedence over SYNOD_ variables, then come the file, ETCD_ variables
// and the defaults. etcd ignores its variables if there is a file; here they provide what the file lacks.
import { type Environment, type Prefix, variableName } from "../variables.js";
import { ETCD_SETTINGS } from "./etcd-settings.js";
import { type Given, SETTINGS } from "./settings.js";
import { type FileValue, readSettingsFile } from "./settings-file.js";

/** All settings by name: Synod's own, etcd's, and unknown ones. */
export type AllSettings = ReadonlyMap<string, Given>;

export interface GatheredSettings {
  readonly now: AllSettings;
  /** How version 0.1.0 read the same input: it ignored ETCD_ variables and read texts like 1e3 as numbers. */
  readonly before: AllSettings;
  /** Set if a file was asked for, but gives no setting. */
  readonly warning: string | null;
}

const CONFIG_FILE = "config-file";

/** All settings that can be given as variables. */
export const SERVER_SETTINGS: readonly string[] = [
  ...SETTINGS.map(({ name }) => name),
  ...ETCD_SETTINGS.keys(),
  CONFIG_FILE,
];

/** `flags` are by name, without dashes. Throws `CommandFailed` or `UsageError` if the file cannot be read. */
export function gatherSettings(
  flags: ReadonlyMap<string, string>,
  environment: Environment,
): GatheredSettings {
  const etcd = variablesOf(environment, "ETCD_");
  const own = variablesOf(environment, "SYNOD_");
  for (const [name, text] of flags) own.set(name, { text, source: `--${name}` });
  const ownPath = own.get(CONFIG_FILE)?.text;
  const path = ownPath ?? etcd.get(CONFIG_FILE)?.text;
  const values = path ? readSettingsFile(path) : new Map<string, FileValue>();
  const file = new Map<string, Given>();
  const fileBefore = new Map<string, Given>();
  for (const [name, { text, asNumber, place }] of values) {
    const source = `${place} in ${path}`;
    file.set(name, { text: isNumber(name) ? asNumber : text, source });
    if (ownPath !== undefined) fileBefore.set(name, { text: asNumber, source });
  }
  for (const variables of [etcd, own]) variables.delete(CONFIG_FILE);
  const what = path ? `${path} contains no settings` : "is empty";
  const warning = `--config-file ${what}, so only flags, environment variables and defaults apply`;
  return {
    now: new Map([...etcd, ...file, ...own]),
    before: new Map([...fileBefore, ...own]),
    warning: path !== undefined && values.size === 0 ? warning : null,
  };
}

/** As in etcd, an empty variable counts as not set. */
function variablesOf(environment: Environment, prefix: Prefix): Map<string, Given> {
  const found = new Map<string, Given>();
  for (const name of SERVER_SETTINGS) {
    const source = variableName(prefix, name);
    // Docker keeps the carriage returns of environment files saved on Windows.
    const text = environment[source]?.replace(/\r$/, "");
    if (text) found.set(name, { text, source });
  }
  return found;
}

function isNumber(name: string): boolean {
  return SETTINGS.some((setting) => setting.name === name && "isNumber" in setting);
}
