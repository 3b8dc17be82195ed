// Where the person at the page is in a guided tour.
import { batch, computed, signal } from "@preact/signals";
import { Run } from "../model/run.js";
import { arriveAt, perform, type Tour } from "../model/tour.js";
import { TOURS } from "../model/tours/all.js";
import { resetPanel } from "./panel.js";
import { begin, open, playPart } from "./player.js";

export const tour = signal<Tour | null>(null);
export const stopNumber = signal(0);
/** The answer that was picked at this stop; -1 if none was. */
export const picked = signal(-1);
/** Whether what happens at this stop has been started. */
export const isShown = signal(false);
/** The step at which this stop begins. */
export const firstStep = signal(0);
/** The step at which it ends, once it has been started. */
export const lastStep = signal(0);
/** Whether the person has picked something in the ring at this stop. */
export const isHandsOn = signal(false);

export const stop = computed(() => tour.value?.stops[stopNumber.value]);

/** Goes to a stop, with the cluster in the state in which the one before it ends. */
export function visit(chosen: Tour, number: number): void {
  const run = arriveAt(chosen, number);
  batch(() => {
    tour.value = chosen;
    stopNumber.value = number;
    picked.value = -1;
    isShown.value = false;
    firstStep.value = run.last;
    isHandsOn.value = false;
    open(run, run.last);
  });
}

/** Plays what happens at this stop. */
export function showStop(): void {
  const { run, from } = perform(tour.value!, stopNumber.value + 1);
  isShown.value = true;
  lastStep.value = run.last;
  playPart(run, from, run.last);
}

export function next(): void {
  const { stops } = tour.value!;
  if (stopNumber.value + 1 < stops.length) visit(tour.value!, stopNumber.value + 1);
  else leave();
}

export const following = computed(() => TOURS[TOURS.indexOf(tour.value!) + 1]);

/** Ends the tour. The run stays as it is, to go on by hand. */
export function leave(): void {
  tour.value = null;
}

export function startAgain(seed: number, replicas = 5): void {
  leave();
  resetPanel();
  begin(new Run({ replicas, seed, filled: 0 }));
}
