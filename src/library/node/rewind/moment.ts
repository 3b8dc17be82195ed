// The moment to which a user wants to go back, as it is typed and as it is shown. Rule: a time without its zone is
// refused, because the user's terminal, the server and its logs seldom have the same.

import type { Slot } from "../../../paxos/terms/ballot.js";

export type Moment =
  | { readonly kind: "latest" }
  /** In milliseconds since 1970. */
  | { readonly kind: "time"; readonly time: number }
  | { readonly kind: "slot"; readonly slot: Slot };

const UNIT_MS: Readonly<Record<string, number>> = { s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };
const SPAN_PART = /(\d+(?:\.\d+)?) ?([smhd]) ?/g;
const SPAN = new RegExp(`^(?:${SPAN_PART.source})+(?:ago)?$`);
const TIME =
  /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(?::(\d\d)(?:[.,](\d+))?)? ?(Z|UTC|GMT|[+-]\d\d(?::?\d\d)?)?$/i;

/** Throws a `TypeError` that names the `option`. */
export function parseMoment(given: string, option: string, now: number): Exclude<Moment, { kind: "slot" }> {
  const text = given.trim();
  if (text === "latest") return { kind: "latest" };
  const time = SPAN.test(text) ? now - spanOf(text) : timeOf(text, option);
  if (!Number.isNaN(new Date(time).getTime())) return { kind: "time", time: Math.floor(time) };
  throw new TypeError(
    `${option} must be a time with its zone such as "2027-01-05 14:02:59Z", a span before now such as 10m, or latest, not ${JSON.stringify(given)}`,
  );
}

function spanOf(text: string): number {
  return [...text.matchAll(SPAN_PART)].reduce(
    (ms, [, count, unit]) => ms + Number(count) * UNIT_MS[unit!]!,
    0,
  );
}

/** NaN if it is no time. */
function timeOf(text: string, option: string): number {
  const [, day, minute, second = "00", fraction = "", zone] = TIME.exec(text) ?? [];
  const local = `${day}T${minute}:${second}.${fraction.padEnd(3, "0").slice(0, 3)}`;
  // `Date` would take the 30th of February for a day in March.
  if (new Date(`${local}Z`).toJSON() !== `${local}Z`) return Number.NaN;
  if (zone === undefined)
    throw new TypeError(
      `${option} needs a time zone: write "${text}Z" for UTC, or add an offset such as +01:00`,
    );
  const [, hours = "+00", minutes = "00"] = /^([+-]\d\d):?(\d\d)?$/.exec(zone) ?? [];
  return Date.parse(`${local}${hours}:${minutes}`);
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
