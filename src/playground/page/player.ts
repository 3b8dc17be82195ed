// Shows a run like a film: which step is shown, how time passes between steps, and what happens when the person at the
// page changes something in the middle.
import { batch, computed, signal } from "@preact/signals";
import { DEFAULT_SETUP, type SharedRun } from "../model/link.js";
import type { Move } from "../model/moves.js";
import { MAX_STEPS, Run, type Step, type TimedMove } from "../model/run.js";
import { tell } from "../model/story.js";
import type { Story } from "../model/wording.js";
import type { Setup } from "../model/world.js";

/** At normal speed, a millisecond of the cluster takes this many real ones, */
const SLOW_MOTION = 90;
/** but there is time to see each step, and a long silence is cut short. */
const SHORTEST_MS = 320;
const LONGEST_MS = 900;
/** If nothing happens for this long, in the cluster's time, nothing will happen by itself. */
const IDLE_MS = 2500;
const SET_ASIDE = "Your own run is set aside.";

interface Undo {
  /** Says what has been replaced. */
  readonly text: string;
  readonly setup: Setup;
  readonly moves: readonly TimedMove[];
  readonly at: number;
  readonly seen: number;
}

/** The way to the next step that is worth stopping at. */
interface Leg {
  readonly to: number;
  readonly startsAt: number;
  readonly ms: number;
  passed: number;
}

/** A run, or the record of one that cannot be changed. */
interface Film {
  readonly steps: readonly Step[];
  readonly last: number;
  advance(): boolean;
}

let run = new Run(DEFAULT_SETUP);
/** What is shown. */
let film: Film = run;
let leg: Leg | null = null;
let frame = 0;
let lastFrame = 0;
/** Playing ends at this step, if it is not the end of the film. */
let curtain = Number.POSITIVE_INFINITY;
/** Whether the run goes on when there is something to see again. Pausing and single steps end that. */
let goesOn = true;

/** The number of the step that is shown. */
export const at = signal(0);
/** The highest step that has been shown; the run may be computed further ahead. */
export const seen = signal(0);
/** The time of the cluster that is shown, between step `at` and the next one. */
export const time = signal(0);
export const isPlaying = signal(false);
export const speed = signal(1);
/** Whether heartbeats and pre-votes are shown, and stopped at. */
export const showsAll = signal(false);
/** Nobody can change what is shown. */
export const isRecorded = signal(false);
/** Nothing more happens by itself. */
export const isIdle = signal(false);
/** Nothing more happens because the run cannot become longer. */
export const isFull = computed(() => isIdle.value && film.last >= MAX_STEPS);
export const undo = signal<Undo | null>(null);
/** Changes whenever the steps before `seen` do. */
const version = signal(0);

export const step = computed<Step>(() => {
  version.value;
  return film.steps[at.value]!;
});
/** All steps up to the one that is shown. */
export const past = computed<readonly Step[]>(() => {
  version.value;
  return film.steps.slice(0, at.value + 1);
});
export const view = computed(() => step.value.view);

/** The latest step that is worth telling; what is quiet does not push it away. */
export const told = computed(() => {
  version.value;
  let number = at.value;
  while (number > 0 && !isStop(number)) number -= 1;
  return number;
});
export const story = computed<Story>(() => {
  version.value;
  return tellStep(told.value);
});
export const toldStep = computed<Step>(() => {
  version.value;
  return film.steps[told.value]!;
});

function tellStep(number: number): Story {
  return tell(film.steps[Math.max(0, number - 1)]!.view, film.steps[number]!);
}

const isStop = (number: number): boolean => showsAll.value || !film.steps[number]!.isQuiet;

/** The steps worth stopping at, for the slider. */
export const stops = computed<readonly number[]>(() => {
  version.value;
  const found: number[] = [];
  for (let number = 0; number <= seen.value; number += 1) if (isStop(number)) found.push(number);
  return found;
});

/** The next step after `number` that is worth stopping at, computed ahead if need be; -1 if nothing will happen. */
function nextStop(number: number): number {
  const until = film.steps[number]!.view.now + IDLE_MS;
  for (let next = number + 1; ; next += 1) {
    if (next > film.last && !film.advance()) return -1;
    if (isStop(next)) return next;
    if (film.steps[next]!.view.now > until) return -1;
  }
}

function show(number: number): void {
  batch(() => {
    at.value = number;
    seen.value = Math.max(seen.value, number);
    time.value = film.steps[number]!.view.now;
  });
}

function legTo(to: number, ms: number): Leg {
  return { to, startsAt: time.value, ms, passed: 0 };
}

/** The next leg of a run that is being played; null if nothing more happens by itself. */
function nextLeg(): Leg | null {
  const stop = nextStop(at.value);
  const to = stop < 0 ? curtain : Math.min(stop, curtain);
  if (to > film.last) return null;
  const ms = (film.steps[to]!.view.now - time.value) * SLOW_MOTION;
  return legTo(to, Math.min(Math.max(ms, SHORTEST_MS), LONGEST_MS) / speed.value);
}

function tick(now: number): void {
  frame = 0;
  if (leg === null && !isPlaying.value) return;
  leg ??= nextLeg();
  if (leg === null) {
    isIdle.value = true;
    isPlaying.value = false;
    return;
  }
  leg.passed += Math.min(now - lastFrame, 100);
  lastFrame = now;
  if (leg.passed >= leg.ms) arrive();
  else travel(leg);
  if (isPlaying.value || leg !== null) request();
}

function travel({ to, startsAt, ms, passed }: Leg): void {
  const shown = startsAt + ((film.steps[to]!.view.now - startsAt) * passed) / ms;
  batch(() => {
    time.value = shown;
    let number = at.value;
    while (number + 1 < to && film.steps[number + 1]!.view.now <= shown) number += 1;
    at.value = number;
  });
}

/** What is still moving arrives at once. */
function arrive(): void {
  if (leg === null) return;
  const { to } = leg;
  leg = null;
  show(to);
  // In free play, the step that breaks safety must not fly by.
  if (curtain === Number.POSITIVE_INFINITY && story.value.tone === "broken") pause();
  if (to < curtain) return;
  curtain = Number.POSITIVE_INFINITY;
  pause();
}

function request(): void {
  if (frame !== 0) return;
  frame = requestAnimationFrame(tick);
}

function start(): void {
  if (frame === 0) lastFrame = performance.now();
  request();
}

export function play(): void {
  arrive();
  goesOn = true;
  isIdle.value = false;
  isPlaying.value = true;
  start();
}

export function pause(): void {
  goesOn = false;
  isPlaying.value = false;
  leg = null;
}

const prefersStillness = matchMedia("(prefers-reduced-motion: reduce)");

export function stepForward(): void {
  arrive();
  pause();
  const stop = nextStop(at.value);
  isIdle.value = stop < 0;
  if (stop < 0) return;
  if (prefersStillness.matches) {
    show(stop);
    return;
  }
  leg = legTo(stop, SHORTEST_MS);
  start();
}

export function stepBack(): void {
  pause();
  isIdle.value = false;
  const before = stops.value.filter((number) => number < at.value).at(-1);
  if (before !== undefined) show(before);
}

export function jump(number: number): void {
  pause();
  isIdle.value = false;
  show(Math.max(0, Math.min(number, seen.value)));
}

/** Does something to the cluster now. If a later part of the run has been seen, it is replaced, and can be restored. */
export function act(...moves: readonly Move[]): void {
  if (isPlaying.value) leg = null;
  else arrive();
  curtain = Number.POSITIVE_INFINITY;
  if (undo.value?.text !== SET_ASIDE) {
    undo.value = at.value < seen.value ? undoFor("What came after this step is replaced.") : null;
  }
  take(run.until(at.value));
  for (const move of moves) run.apply(move);
  seen.value = 0;
  version.value += 1;
  isIdle.value = false;
  show(run.last);
  if (story.value.tone === "broken") pause();
  else if (goesOn) play();
}

function undoFor(text: string): Undo {
  return { text, setup: run.setup, moves: [...run.moves], at: at.value, seen: seen.value };
}

/** Plays all of another run. The person's own can be restored, even after several of these. */
export function demonstrate(other: Run): void {
  const own = undo.value?.text === SET_ASIDE ? undo.value : undoFor(SET_ASIDE);
  playPart(other, 0, other.last);
  undo.value = own;
}

export function takeBack(): void {
  const before = undo.value;
  if (before === null) return;
  open(Run.replay(before.setup, before.moves, before.seen), before.seen);
  show(before.at);
}

function take(other: Run): void {
  run = other;
  film = other;
  isRecorded.value = false;
}

/** Shows the end of a recorded run. */
export function openRecorded(steps: readonly Step[]): void {
  pause();
  film = { steps, last: steps.length - 1, advance: () => false };
  isRecorded.value = true;
  undo.value = null;
  version.value += 1;
  show(film.last);
}

/** Shows another run, at its beginning or at `number`. */
export function open(other: Run, number = 0): void {
  batch(() => {
    pause();
    curtain = Number.POSITIVE_INFINITY;
    take(other);
    undo.value = null;
    isIdle.value = false;
    seen.value = 0;
    version.value += 1;
    show(Math.min(number, run.last));
  });
}

/** Shows another run, which goes on as soon as there is something to see. */
export function begin(other: Run): void {
  open(other);
  goesOn = true;
}

/** Plays a run from one step to another, and stops there. Without motion, it shows the end at once. */
export function playPart(other: Run, from: number, to: number): void {
  open(other, prefersStillness.matches ? to : from);
  if (at.value >= to) return;
  curtain = to;
  play();
}

export function openShared({ setup, moves, at: last }: SharedRun): void {
  const shared = Run.replay(setup, moves, last);
  open(shared, shared.last);
}

export function shared(): SharedRun {
  return { setup: run.setup, moves: run.moves, at: at.value };
}
