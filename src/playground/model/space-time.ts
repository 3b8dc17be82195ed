// A run as lectures draw it: a line for each replica, an arrow for each message, and marks for what happens on a line.
// Distances follow the time, but steps never share a place, and long silences are cut short.
import type { ReplicaId } from "../../paxos/terms/ballot.js";
import type { Message } from "../../paxos/terms/message.js";
import { isRoutine, type Step } from "./run.js";
import { type Flight, holdsLease, type ReplicaView } from "./view.js";
import { FEW, slotsText } from "./wording.js";

const PER_MS = 7;
const LEAST_ADVANCE = 9;
const MOST_ADVANCE = 70;
/** Room for the messages that have not arrived. */
const AHEAD = 88;
/** A shorter silence is cut without a word. */
const SILENCE_MS = 30;
/** Of a longer run, only the end is drawn. */
const MOST_COLUMNS = 300;
/** Between the writes that a replica makes in one step. */
const WRITE_GAP = 14;

export type Phase = "phase1" | "phase2" | "other";
export type Counts = Record<Phase | "writes", number>;

export interface Arrow {
  readonly flight: Flight;
  readonly fate: "arrived" | "lost" | "flying";
  readonly start: number;
  /** For one that is still flying, a guess. */
  readonly end: number;
  /** The step at which it has arrived or was lost; -1 while it flies. */
  readonly endStep: number;
}

export interface Mark {
  readonly kind: "write" | "client" | "crash" | "chosen" | "broken" | "read" | "stale";
  readonly at: ReplicaId;
  readonly x: number;
  readonly step: number;
  /** Among the marks of its step. The writes come first, in their order. */
  readonly index: number;
  readonly text: string;
}

/** A part of a replica's line in which it does not simply follow. */
export interface Stretch {
  readonly kind: "leader" | "lease" | "down" | "paused";
  readonly at: ReplicaId;
  readonly start: number;
  end: number;
}

export interface SpaceTime {
  readonly replicas: number;
  readonly arrows: readonly Arrow[];
  readonly marks: readonly Mark[];
  readonly stretches: readonly Stretch[];
  readonly silences: readonly { readonly x: number; readonly ms: number }[];
  /** The beginning of the run is not drawn. */
  readonly isCut: boolean;
  /** The place and the time of the last step that is drawn. */
  readonly x: number;
  readonly now: number;
  readonly width: number;
  readonly scale: number;
}

export function phaseOf({ kind }: Message): Phase {
  if (kind === "prepare" || kind === "promise") return "phase1";
  return kind === "accept" || kind === "accepted" ? "phase2" : "other";
}

/** How far the diagram advances in this time. */
export const distanceOf = (ms: number): number => Math.min(ms * PER_MS, MOST_ADVANCE);

/** The message that arrives or is lost in this step. */
const endingIn = ({ cause }: Step): Flight | undefined =>
  cause.kind === "message" || cause.kind === "lost" ? cause.flight : undefined;

/** Routine messages are drawn only on request, except for a heartbeat that has had an effect. */
function filterOf(steps: readonly Step[], showsAll: boolean): (flight: Flight) => boolean {
  const effective = new Set(
    steps.map(({ isQuiet, cause }) => (!isQuiet && cause.kind === "message" ? cause.flight.id : 0)),
  );
  return (flight) =>
    showsAll || !isRoutine(flight) || (flight.message.kind === "heartbeat" && effective.has(flight.id));
}

/** The arrows and disk writes of the steps from `first` on. */
export function countsOf(steps: readonly Step[], showsAll: boolean, first = 0): Counts {
  const isDrawn = filterOf(steps, showsAll);
  const counts = { phase1: 0, phase2: 0, other: 0, writes: 0 };
  for (const { sent, writes } of steps.slice(first)) {
    for (const { message } of sent.filter(isDrawn)) counts[phaseOf(message)] += 1;
    counts.writes += writes.length;
  }
  return counts;
}

/** `steps`: a run from its beginning up to the step that is shown. `scale` stretches the time. */
export function spaceTimeOf(steps: readonly Step[], showsAll: boolean, scale = 1): SpaceTime {
  const isDrawn = filterOf(steps, showsAll);
  const matters = (step: Step): boolean => {
    const ending = endingIn(step);
    return !step.isQuiet || step.sent.some(isDrawn) || (ending !== undefined && isDrawn(ending));
  };
  const all = [...steps.keys()].filter((number) => matters(steps[number]!));
  const columns = all.slice(-MOST_COLUMNS);
  const arrows = new Map<number, Arrow>();
  const marks: Mark[] = [];
  const stretches: Stretch[] = [];
  const current = new Map<ReplicaId, Stretch>();
  const silences: { x: number; ms: number }[] = [];
  let x = 0;
  let { now } = steps[columns[0]!]!.view;
  for (const number of columns) {
    const step = steps[number]!;
    const ms = step.view.now - now;
    if (ms >= SILENCE_MS) silences.push({ x: x + (scale * MOST_ADVANCE) / 2, ms });
    x += scale * Math.max(distanceOf(ms), leastAdvanceOf(step));
    now = step.view.now;
    const ending = arrows.get(endingIn(step)?.id ?? 0);
    if (ending !== undefined) {
      const fate = step.cause.kind === "lost" ? "lost" : "arrived";
      arrows.set(ending.flight.id, { ...ending, fate, end: x, endStep: number });
    }
    for (const flight of step.sent.filter(isDrawn)) {
      arrows.set(flight.id, { flight, fate: "flying", start: x, end: x, endStep: -1 });
    }
    for (const [index, mark] of marksOf(steps[number - 1] ?? step, step).entries()) {
      const later = step.writes.slice(index + 1).filter(({ at }) => at === mark.at);
      marks.push({ ...mark, x: x - later.length * WRITE_GAP, step: number, index });
    }
    for (const replica of step.view.replicas) {
      const stretch = current.get(replica.id);
      if (stretch !== undefined) stretch.end = x;
      const kind = stretchOf(replica, step.view.now);
      if (kind === stretch?.kind) continue;
      current.delete(replica.id);
      if (kind === undefined) continue;
      stretches.push({ kind, at: replica.id, start: x, end: x });
      current.set(replica.id, stretches.at(-1)!);
    }
    // A crash also ends the messages that waited for the replica to wake up.
    if (step.cause.kind !== "move" || step.cause.move.kind !== "crash") continue;
    for (const [id, arrow] of arrows) {
      const isGone = arrow.fate === "flying" && !step.view.flights.some((flight) => flight.id === id);
      if (isGone) arrows.set(id, { ...arrow, fate: "lost", end: x, endStep: number });
    }
  }
  const guessed = [...arrows.values()].map((arrow) => {
    if (arrow.fate !== "flying") return arrow;
    const left = Math.max(0, arrow.flight.arrivesAt - now) * PER_MS;
    return { ...arrow, end: x + scale * Math.max(Math.min(left, AHEAD), LEAST_ADVANCE) };
  });
  const width = x + scale * AHEAD;
  // A crash, a freeze and a lease last beyond the present.
  for (const stretch of current.values()) if (stretch.kind !== "leader") stretch.end = width;
  return {
    replicas: steps[0]!.view.replicas.length,
    arrows: guessed,
    marks,
    stretches,
    silences,
    isCut: all.length > columns.length,
    x,
    now,
    width,
    scale,
  };
}

/** What happens to a replica from outside needs room for its mark, and a replica that is alone has all the room. */
function leastAdvanceOf({ cause, view }: Step): number {
  if (view.replicas.length === 1) return MOST_ADVANCE;
  const isMarked =
    cause.kind === "move" && ["propose", "read", "crash", "restart", "lead"].includes(cause.move.kind);
  return isMarked ? 2 * LEAST_ADVANCE : LEAST_ADVANCE;
}

function stretchOf(replica: ReplicaView, now: number): Stretch["kind"] | undefined {
  const { life, role } = replica;
  if (life !== "up") return life;
  if (holdsLease(replica, now)) return "lease";
  return role === "leader" ? role : undefined;
}

type Unplaced = Omit<Mark, "x" | "step" | "index">;

function marksOf({ view: before }: Step, { cause, writes, readings, view }: Step): Unplaced[] {
  const marks: Unplaced[] = writes.map(({ at }) => ({ kind: "write", at, text: "" }));
  const move = cause.kind === "move" ? cause.move : undefined;
  if (move?.kind === "propose") marks.push({ kind: "client", at: move.at, text: move.text });
  if (move?.kind === "read" && readings.length === 0)
    marks.push({ kind: "client", at: move.at, text: "read?" });
  for (const { at, register, isStale } of readings)
    marks.push({ kind: isStale ? "stale" : "read", at, text: register });
  if (move?.kind === "crash") marks.push({ kind: "crash", at: move.at, text: "" });
  // The last vote that was needed is cast by the replica whose view has changed.
  const at = view.replicas.find((replica, i) => replica !== before.replicas[i])?.id;
  if (at === undefined) return marks;
  if (view.decisions !== before.decisions) {
    const fresh = [...view.decisions].filter(([slot]) => !before.decisions.has(slot));
    // If the vote was also for a slot that was chosen before, a value alone would not say which one is meant.
    const isPart = fresh.length < (view.replicas[at - 1]!.vote?.slots.length ?? 0);
    const text =
      isPart || fresh.length > FEW
        ? slotsText(fresh[0]![0], fresh.at(-1)![0])
        : fresh.map(([, { text }]) => text).join(", ");
    marks.push({ kind: "chosen", at, text });
  }
  if (view.contradiction !== before.contradiction)
    marks.push({ kind: "broken", at, text: view.contradiction!.texts[1] });
  return marks;
}
