// Where things are in the drawing: the replicas in a ring, and the messages between them.
import { signal } from "@preact/signals";

interface Shape {
  readonly width: number;
  readonly height: number;
  /** How far the ring reaches to each side. */
  readonly across: number;
  /** Below 1, the ring resembles a rectangle, which leaves more room between neighbours. */
  readonly roundness: number;
}

export interface Point {
  readonly x: number;
  readonly y: number;
}

const WIDE: Shape = { width: 680, height: 560, across: 256, roundness: 0.85 };
/** On a phone, text keeps its size. */
const NARROW: Shape = { width: 470, height: 480, across: 155, roundness: 0.25 };

const phone = matchMedia("(max-width: 600px)");
export const shape = signal(phone.matches ? NARROW : WIDE);
phone.addEventListener("change", () => {
  shape.value = phone.matches ? NARROW : WIDE;
});

export const CARD = { width: 152, height: 92 } as const;
/** Above and below the ring. */
const MARGIN = 9;
export const PILL_HEIGHT = 24;
/** Between a card and a message. */
const GAP = 4;
/** Messages of both directions pass each other this far above and below a line; less if that is too far beside it. */
const ASIDE = 13;
const MOST_ASIDE = 18;
/**
 * Messages start and end at least this far from the middle of a card. Those to or from neighbours keep different
 * distances, and so do those on long and on short ways. So a broadcast does not cover itself.
 */
const DISTANCE = 116;
const FARTHER = 29;
const LONG_WAY = 350;
/** Even between close cards, a message moves a little. */
const LEAST_WAY = 24;
/** More messages than this do not lie beside each other, but on top. */
const MOST_BESIDE = 4;

/** Replica 1 is at the top, and the others follow clockwise. */
export function placeOf(id: number, replicas: number): Point {
  const { width, height, across, roundness } = shape.value;
  if (replicas === 1) return { x: width / 2, y: height / 2 };
  const angle = ((id - 1) / replicas) * 2 * Math.PI;
  const side = Math.sin(angle);
  const top = CARD.height / 2 + MARGIN;
  // In a ring with an odd number, nobody stands opposite to replica 1.
  const lowest = replicas % 2 === 1 ? Math.cos(Math.PI / replicas) : 1;
  const radius = (height - 2 * top) / (1 + lowest);
  return {
    x: width / 2 + across * Math.sign(side) * Math.abs(side) ** roundness,
    y: top + radius * (1 - Math.cos(angle)),
  };
}

/** A message between two replicas: `passed` is the part of its way that lies behind it. */
export interface Trip {
  readonly from: number;
  readonly to: number;
  readonly replicas: number;
  readonly passed: number;
  /** How many messages beside it take the same way at the same time. */
  readonly rank?: number;
}

export interface Labelled {
  readonly trip: Trip;
  readonly label: string;
}

export function pillWidth(label: string): number {
  return label.length * 7.4 + 18;
}

/**
 * The trip with the lowest rank at which the message covers none of the `others` that go the same way. Messages on
 * different ways cross only for a moment, and would jump around if they avoided each other.
 */
export function besideOthers({ trip, label }: Labelled, others: readonly Labelled[]): Trip {
  const companions = others.filter((other) => other.trip.from === trip.from && other.trip.to === trip.to);
  for (let rank = 0; ; rank += 1) {
    const tried = { trip: { ...trip, rank }, label };
    if (rank === MOST_BESIDE - 1 || !companions.some((other) => overlap(tried, other))) return tried.trip;
  }
}

function overlap(one: Labelled, other: Labelled): boolean {
  const widths = [pillWidth(one.label), pillWidth(other.label)] as const;
  const a = placeOnWay(one.trip, widths[0]);
  const b = placeOnWay(other.trip, widths[1]);
  return Math.abs(a.x - b.x) < (widths[0] + widths[1]) / 2 && Math.abs(a.y - b.y) < PILL_HEIGHT;
}

/** Where the middle of a message is. It never covers the cards at both ends, if there is room between them. */
export function placeOnWay({ from, to, replicas, passed, rank = 0 }: Trip, width: number): Point {
  const a = placeOf(from, replicas);
  const b = placeOf(to, replicas);
  const length = Math.hypot(b.x - a.x, b.y - a.y);
  const way = { x: (b.x - a.x) / length, y: (b.y - a.y) / length };
  // Messages are much wider than high, so on a steep way they queue up instead of travelling side by side.
  const isSteep = Math.abs(way.y) > Math.abs(way.x);
  const apart = (rank * (PILL_HEIGHT + 2)) / Math.abs(isSteep ? way.y : way.x);
  const aside = Math.min(ASIDE / Math.abs(way.x), MOST_ASIDE) + (isSteep ? 0 : apart);
  const shift = { x: -way.y * aside, y: way.x * aside };
  const middle = length / 2;
  const back = { x: -way.x, y: -way.y };
  const least = DISTANCE + (length > LONG_WAY ? FARTHER : 0);
  const start = Math.max(distanceFromCard(way, shift, width), least + (to % 2) * FARTHER);
  const end = length - Math.max(distanceFromCard(back, shift, width), least + (from % 2) * FARTHER);
  const first = Math.min(start, middle - LEAST_WAY / 2);
  const last = Math.max(end, middle + LEAST_WAY / 2);
  const at = first + (last - first) * passed - (isSteep ? apart : 0);
  return { x: a.x + way.x * at + shift.x, y: a.y + way.y * at + shift.y };
}

/** How far a message of this width must be from the middle of a card in this direction, so as not to cover it. */
function distanceFromCard(direction: Point, shift: Point, width: number): number {
  const along = (size: number, toward: number, aside: number): number =>
    toward === 0 ? Number.POSITIVE_INFINITY : (size / 2 + GAP - Math.sign(toward) * aside) / Math.abs(toward);
  return Math.min(
    along(CARD.width + width, direction.x, shift.x),
    along(CARD.height + PILL_HEIGHT, direction.y, shift.y),
  );
}
