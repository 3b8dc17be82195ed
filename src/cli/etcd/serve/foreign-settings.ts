// Handles settings that Synod does not have. They are accepted if they request nothing, logged if the member runs
// without the feature, or refused, all in one error.
import type { Note } from "../../daemon/logger.js";
import type { Given } from "../../daemon/settings.js";
import { UsageError } from "../../failures.js";
import { parseBoolean } from "../../format/go-boolean.js";
import { splitList } from "../../format/lists.js";
import { similarName } from "../../format/similar.js";
import { ETCD_SETTINGS, type EtcdSetting, isSwitch } from "./etcd-settings.js";
import { SETTINGS, settingName } from "./settings.js";
import { TLS_SECTIONS } from "./settings-file.js";

/** A setting that cannot be accepted. */
export interface Refusal {
  readonly source: string;
  readonly reason: string;
}

export interface Judgement {
  readonly refusals: readonly Refusal[];
  readonly notes: readonly Note[];
}

/** `given` contains all settings by name. */
export function judgeForeign(given: ReadonlyMap<string, Given>): Judgement {
  const refusals: Refusal[] = [];
  const notes: Note[] = [];
  for (const [name, { text, source }] of given) {
    const setting = ETCD_SETTINGS.get(name);
    if (settingName(name) !== undefined) continue;
    if (setting === undefined) {
      refusals.push({ source, reason: unknownReason(name) });
    } else if (!asksForNothing(setting, text)) {
      const { outcome, reason } = setting;
      if (outcome === "refused") refusals.push({ source, reason });
      if (outcome === "missing") notes.push({ level: "warn", text: `${source} is not supported: ${reason}` });
      if (outcome === "noEffect") notes.push({ level: "info", text: `${source} has no effect: ${reason}` });
    }
  }
  return { refusals, notes };
}

function asksForNothing(setting: EtcdSetting, text: string): boolean {
  const isIdle = (value: string): boolean => value === "" || setting.idle.includes(value);
  if (isSwitch(setting)) return isIdle(String(parseBoolean(text.trim()) ?? text));
  return splitList(text).every(isIdle);
}

function unknownReason(name: string): string {
  const [section, part] = name.split(".", 2) as [string, string?];
  const known =
    part === undefined
      ? [...SETTINGS.map((setting) => setting.name), ...ETCD_SETTINGS.keys()]
      : Object.keys(TLS_SECTIONS.get(section) ?? {});
  const similar = similarName((part ?? name).toLowerCase(), known);
  return `unknown setting; ${similar === null ? "see `synod serve --help`" : `did you mean ${similar}?`}`;
}

/** Throws one `UsageError` for all of them, grouped by reason. */
export function throwRefusals(refusals: readonly Refusal[]): void {
  const sources = new Map<string, string[]>();
  for (const { source, reason } of refusals) sources.set(reason, [...(sources.get(reason) ?? []), source]);
  const lines = [...sources].map(([reason, names]) => `${names.join(", ")}: ${reason}`);
  if (lines.length === 0) return;
  if (lines.length === 1) throw new UsageError(lines[0]);
  throw new UsageError(["Cannot start with these settings:", ...lines].join("\n  "));
}
