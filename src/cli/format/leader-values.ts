// Reads the length of a leader lease, the bound on drift and a priority, for the flags of `serve` and for `leader`.
// Each function throws a `UsageError` that begins with `source`.
import {
  isDrift,
  isLeaseLength,
  isPriority,
  LEASE_MS,
  MAX_DRIFT,
  MAX_PRIORITY,
} from "../../library/replica/members/leader-settings.js";
import { UsageError } from "../failures.js";
import { parseDuration } from "./go-duration.js";

/** A number without a unit means milliseconds, as with `--election-timeout`. */
export function leaseMsOf(text: string, source: string): number {
  const ms = text === "off" ? 0 : /^\d+$/.test(text) ? Number(text) : parseDuration(text);
  if (ms !== null && isLeaseLength(ms)) return ms;
  const range = `from ${LEASE_MS.least}ms to ${LEASE_MS.most / 1000}s`;
  throw new UsageError(`${source}: "${text}" is not a valid length; use one ${range}, such as 500ms, or off`);
}

export function driftOf(text: string, source: string): number {
  const drift = text.endsWith("%") ? Number(text.slice(0, -1)) / 100 : Number(text);
  if (isDrift(drift)) return drift;
  throw new UsageError(
    `${source}: "${text}" is not a valid drift; use one above 0 and up to ${100 * MAX_DRIFT}%, such as 10% or 0.1`,
  );
}

export function priorityOf(text: string, source: string): number {
  if (/^\d+$/.test(text) && isPriority(Number(text))) return Number(text);
  throw new UsageError(`${source}: "${text}" is not a valid priority; use one from 0 to ${MAX_PRIORITY}`);
}
