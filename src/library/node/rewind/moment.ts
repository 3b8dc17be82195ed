// The moment to which a user wants to go back, as it is typed and as it is shown. Rule: a time without its zone is
// refused, because the user's terminal, the server and its logs seldom have the same.

import { basename } from "node:path";
import type { Slot } from "../../../paxos/terms/ballot.js";
import { parseBackupName } from "../backup/names.js";

export type Moment =
  | { readonly kind: "latest" }
  /** In milliseconds since 1970. */
  | { readonly kind: "time"; readonly time: number }
  | { readonly kind: "slot"; readonly slot: Slot };

/** By the first letter of the unit. */
const UNIT_MS: Readonly<Record<string, number>> = {
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000,
};
const SPAN_PART = /(\d+(?:\.\d+)?) ?((?:second|sec|minute|min|hour|hr|day|week)s?|[smhdw]) ?/g;
const SPAN = new RegExp(`^(?:${SPAN_PART.source})+(?:ago)?$`);
/** From 2001 on. A shorter number is more likely a slot, a date, or a span without its unit. */
const EPOCH_SECONDS = /^@?([1-9]\d{9})(?:\.(\d+))?$/;
const COMPACT_TIME = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)/i;
const TIME =
  /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(?::(\d\d)(?:[.,](\d+))?)? ?(Z|UTC|GMT|[+-]\d\d(?::?\d\d)?)?$/i;

/** Throws a `TypeError` that names the `option`. */
export function parseMoment(given: string, option: string, now: number): Exclude<Moment, { kind: "slot" }> {
  const text = given
    .trim()
    .replace(/\s+/g, " ")
    // Not a single letter, because M may mean months.
    .replace(/[a-z]{2,}/gi, (word) => word.toLowerCase());
  if (text === "latest") return { kind: "latest" };
  const time = SPAN.test(text) ? now - spanOf(text) : timeOf(text, option);
  if (!Number.isNaN(new Date(time).getTime())) return { kind: "time", time: Math.floor(time) };
  throw new TypeError(
    `${option} must be a time with its zone such as "2027-01-05 14:02:59Z", a span before now such as 10m or "10 minutes ago", seconds since 1970, or latest, not ${JSON.stringify(given)}`,
  );
}

function spanOf(text: string): number {
  return [...text.matchAll(SPAN_PART)].reduce(
    (ms, [, count, unit]) => ms + Number(count) * UNIT_MS[unit![0]!]!,
    0,
  );
}

/** NaN if it is no time. */
function timeOf(text: string, option: string): number {
  const [, seconds, decimals = ""] = EPOCH_SECONDS.exec(text) ?? [];
  if (seconds !== undefined) return Number(seconds + millisecondsOf(decimals));
  const backup = parseBackupName(basename(text));
  if (backup !== null) return backup.at;
  const [, day, minute, second = "00", fraction = "", zone] =
    TIME.exec(text.replace(COMPACT_TIME, "$1-$2-$3T$4:$5:$6")) ?? [];
  const local = `${day}T${minute}:${second}.${millisecondsOf(fraction)}`;
  // `Date` would take the 30th of February for a day in March.
  if (new Date(`${local}Z`).toJSON() !== `${local}Z`) return Number.NaN;
  if (zone === undefined)
    throw new TypeError(
      `${option} needs a time zone: write "${text}Z" for UTC, or add an offset such as +01:00`,
    );
  const [, hours = "+00", minutes = "00"] = /^([+-]\d\d):?(\d\d)?$/.exec(zone) ?? [];
  return Date.parse(`${local}${hours}:${minutes}`);
}

function millisecondsOf(decimals: string): string {
  return decimals.padEnd(3, "0").slice(0, 3);
}

/** In a form that `parseMoment` reads. */
export function timeText(time: number): string {
  return new Date(time).toISOString().replace("T", " ");
}

export function momentText(moment: Moment): string {
  if (moment.kind === "latest") return "the latest state";
  return moment.kind === "slot" ? `slot ${moment.slot}` : timeText(moment.time);
}

export function pointText({
  slot,
  time,
}: {
  readonly slot: Slot;
  readonly time: number | undefined;
}): string {
  return time === undefined ? `slot ${slot}` : `${timeText(time)} (slot ${slot})`;
}
