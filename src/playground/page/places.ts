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

/** A rectangle around a point. */
export interface Box extends Point {
  readonly width: number;
  readonly height: number;
}

export function overlap(a: Box, b: Box): boolean {
  return Math.abs(a.x - b.x) < (a.width + b.width) / 2 && Math.abs(a.y - b.y) < (a.height + b.height) / 2;
}

const WIDE: Shape = { width: 600, height: 440, across: 207, roundness: 0.5 };
/** On a phone, text keeps its size. */
const NARROW: Shape = { width: 500, height: 560, across: 156, roundness: 0.25 };

const phone = matchMedia("(max-width: 600px)");
export const shape = signal(phone.matches ? NARROW : WIDE);
phone.addEventListener("change", () => {
  shape.value = phone.matches ? NARROW : WIDE;
});

export const CARD = { width: 176, height: 88 } as const;
/** Above and below the ring. */
const MARGIN = 14;
export const PILL_HEIGHT = 21;
/** Around a message. */
const GAP = 4;
/** Messages keep to the right of a line, so that both directions pass each other. */
const ASIDE = 14;
/** A message begins and ends its way this far from the middle of a card, at least, and at most this part of the way. */
const CLEARANCE = 135;
const MOST_CLEARANCE = 0.42;
/** More messages than this find no room with their labels. */
const MOST_LABELS = 20;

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
interface Trip {
  readonly from: number;
  readonly to: number;
  readonly replicas: number;
  readonly passed: number;
}

export interface Labelled {
  readonly trip: Trip;
  readonly label: string;
}

export interface Placed extends Point {
  readonly label: string;
}

export function pillWidth(label: string): number {
  return label.length * 7 + 12;
}

/** Where a message may go instead, nearest first. */
const DETOURS: readonly Point[] = Array.from({ length: 41 * 61 }, (_, i) => ({
  x: ((i % 41) - 20) * 12,
  y: (Math.floor(i / 41) - 30) * 7,
})).sort((a, b) => Math.hypot(a.x, a.y) - Math.hypot(b.x, b.y));

/**
 * The middle of each message: as near to its way as it can be without covering a replica or another message. Earlier
 * ones keep their places. In a crowd, the older ones only say from where to where they go.
 */
export function placeAll(messages: readonly Labelled[]): Placed[] {
  const wayOf = ({ trip }: Labelled): string => `${trip.from}→${trip.to}`;
  for (let full = Math.min(messages.length, MOST_LABELS); ; full = Math.floor(full * 0.7)) {
    const labelled = messages.map((each, i) => ({
      ...each,
      label: i >= messages.length - full ? `${wayOf(each)} ${each.label}` : wayOf(each),
    }));
    const { places, isApart } = placeApart(labelled);
    if (isApart || full === 0) return places;
  }
}

function placeApart(messages: readonly Labelled[]): { places: Placed[]; isApart: boolean } {
  let isApart = true;
  const replicas = messages[0]?.trip.replicas ?? 0;
  const taken: Box[] = Array.from({ length: replicas }, (_, i) => {
    return { ...placeOf(i + 1, replicas), width: CARD.width + GAP, height: CARD.height + 4 * GAP };
  });
  const places = messages.map(({ trip, label }) => {
    const wanted = placeOnWay(trip);
    const size = { width: pillWidth(label) + GAP, height: PILL_HEIGHT + GAP };
    const moved = ({ x, y }: Point): Box => ({ x: wanted.x + x, y: wanted.y + y, ...size });
    const isFree = (box: Box): boolean => isInside(box) && !taken.some((other) => overlap(box, other));
    const detour = isApart ? DETOURS.find((each) => isFree(moved(each))) : undefined;
    isApart = detour !== undefined;
    taken.push(moved(detour ?? DETOURS[0]!));
    return { ...taken.at(-1)!, label };
  });
  return { places, isApart };
}

function isInside({ x, y, width, height }: Box): boolean {
  const all = shape.value;
  return x >= width / 2 && x <= all.width - width / 2 && y >= height / 2 && y <= all.height - height / 2;
}

function placeOnWay({ from, to, replicas, passed }: Trip): Point {
  const a = placeOf(from, replicas);
  const b = placeOf(to, replicas);
  const length = Math.hypot(b.x - a.x, b.y - a.y);
  const way = { x: (b.x - a.x) / length, y: (b.y - a.y) / length };
  const clearance = Math.min(CLEARANCE, length * MOST_CLEARANCE);
  const at = clearance + (length - 2 * clearance) * passed;
  return { x: a.x + way.x * at - way.y * ASIDE, y: a.y + way.y * at + way.x * ASIDE };
}
