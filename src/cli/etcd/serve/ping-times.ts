// Settings for pings between clients and a member: when the member sends them, and how often clients may.

import type { Given } from "../../daemon/settings.js";
import { UsageError } from "../../failures.js";
import { parseDuration } from "../../format/go-duration.js";
import { SETTINGS, type SettingName } from "./settings.js";

/** In milliseconds. */
export interface PingTimes {
  readonly minPingIntervalMs: number;
  readonly pingIntervalMs: number;
  readonly pingTimeoutMs: number;
}

export function pingTimesOf(get: (name: SettingName) => Given): PingTimes {
  const read = (name: SettingName): number => durationOf(get(name), name);
  return {
    minPingIntervalMs: read("grpc-keepalive-min-time"),
    pingIntervalMs: read("grpc-keepalive-interval"),
    pingTimeoutMs: read("grpc-keepalive-timeout"),
  };
}

/** As in etcd, 0 leaves the choice to the server. Less than a millisecond is a number whose unit was forgotten. */
export function durationOf({ text, source }: Given, name: SettingName): number {
  const ms = parseDuration(text);
  if (ms === 0) return parseDuration(SETTINGS.find((setting) => setting.name === name)!.standard)!;
  if (ms !== null && ms >= 1) return ms;
  throw new UsageError(
    `${source} is ${JSON.stringify(text)}; use a positive duration, such as 20s or 2h${ms !== null && ms > 0 ? ", of at least 1ms" : ""}`,
  );
}
