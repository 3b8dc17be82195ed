// Combines settings from all sources. Flags take precedence over SYNOD_ variables, then come the file, ETCD_ variables
// and the defaults. etcd ignores its variables if there is a file; here they provide what the file lacks.
import { type AllSettings, type Given, variablesOf } from "../../daemon/settings.js";
import { parseBoolean } from "../../format/go-boolean.js";
import { formatDuration } from "../../format/go-duration.js";
import { splitList } from "../../format/lists.js";
import type { Environment } from "../../variables.js";
import { ETCD_SETTINGS, RENAMED } from "./etcd-settings.js";
import { SETTINGS } from "./settings.js";
import { type FileValue, readSettingsFile } from "./settings-file.js";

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
  const etcd = variablesOf(environment, "ETCD_", SERVER_SETTINGS);
  const own = variablesOf(environment, "SYNOD_", SERVER_SETTINGS);
  for (const [name, text] of flags) own.set(name, { text, source: `--${name}` });
  const ownPath = own.get(CONFIG_FILE)?.text;
  const path = ownPath ?? etcd.get(CONFIG_FILE)?.text;
  const values = path ? readSettingsFile(path) : new Map<string, FileValue>();
  const file = new Map<string, Given>();
  const fileBefore = new Map<string, Given>();
  for (const [name, { text, asNumber, place }] of values) {
    const source = `${place} in ${path}`;
    // Go writes durations as numbers of nanoseconds.
    const duration = isDuration(name) && /^\d+$/.test(asNumber) ? formatDuration(BigInt(asNumber)) : null;
    file.set(name, { text: duration ?? (isNumber(name) ? asNumber : text), source });
    if (ownPath !== undefined) fileBefore.set(name, { text: duration ?? asNumber, source });
  }
  for (const variables of [etcd, own]) variables.delete(CONFIG_FILE);
  const what = path ? `${path} contains no settings` : "is empty";
  const warning = `--config-file ${what}, so only flags, environment variables and defaults apply`;
  return {
    now: new Map([etcd, file, own].flatMap(withCurrentNames)),
    before: new Map([fileBefore, own].flatMap(withCurrentNames)),
    warning: path !== undefined && values.size === 0 ? warning : null,
  };
}

/** Adds what was given under old names. The current name wins, but `debug` overrides the level, as in etcd. */
function withCurrentNames(settings: AllSettings): [string, Given][] {
  const renamed = [...RENAMED].flatMap(([old, name]): [string, Given][] => {
    const given = settings.get(old);
    return given === undefined ? [] : [[name, given]];
  });
  const debug = settings.get("debug");
  const isDebug = debug !== undefined && parseBoolean(debug.text.trim()) === true;
  const all = [...renamed, ...gatedBy(settings.get("feature-gates")), ...settings];
  return isDebug ? [...all, ["log-level", { ...debug, text: "debug" }]] : all;
}

/** The settings that etcd's feature gates stand for. `AllAlpha` applies to gates that are not named themselves. */
function gatedBy(gates: Given | undefined): [string, Given][] {
  if (gates === undefined) return [];
  const pairs = splitList(gates.text).map((gate) => gate.split("=").map((part) => part.trim()));
  const values = new Map(pairs.map(([name, value = ""]) => [name, value]));
  const text = values.get("LeaseCheckpoint") ?? values.get("AllAlpha");
  return text === undefined ? [] : [["enable-lease-checkpoint", { ...gates, text }]];
}

function isDuration(name: string): boolean {
  const own = SETTINGS.find((setting) => setting.name === (RENAMED.get(name) ?? name));
  if (own !== undefined) return own.placeholder === "duration";
  return ETCD_SETTINGS.get(name)?.idle.some((value) => /^\d+m?s$|^\d+m$/.test(value)) === true;
}

function isNumber(name: string): boolean {
  return SETTINGS.some((setting) => setting.name === name && "isNumber" in setting);
}
