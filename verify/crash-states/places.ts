// Where chance decides what a power failure leaves, and which outcomes are tried: all if there are few, otherwise the
// extreme ones and a random sample of the rest, without repetition.
import type { Random } from "../../src/base/random.js";

/**
 * Outcomes count from 0, which means that nothing has happened since the last sync. The last one means that everything
 * has.
 */
export type Place = { readonly outcomes: number } & (
  | { readonly kind: "name"; readonly step: number }
  | { readonly kind: "store" }
  | { readonly kind: "sector"; readonly file: number; readonly sector: number }
  | { readonly kind: "length"; readonly file: number }
);

/** One outcome for each place. */
export type Choice = readonly number[];

/** After this many random choices in a row that were already tried, no more are drawn. */
const MOST_REPEATS = 50;

/** The number of possible choices. */
export function choicesAt(places: readonly Place[]): number {
  return places.reduce((product, { outcomes }) => product * outcomes, 1);
}

/** Returns at most `most` of the possible choices, or all if there are no more than that. */
export function* choicesOf(places: readonly Place[], most: number, random: Random): Generator<Choice> {
  const all = choicesAt(places);
  if (all <= most) {
    for (let number = 0; number < all; number += 1) yield choiceOf(places, number);
    return;
  }
  const seen = new Set<string>();
  const isNew = (choice: Choice) => {
    const { size } = seen;
    return seen.add(choice.join()).size > size;
  };
  for (const choice of outstanding(places)) {
    if (seen.size >= most) return;
    if (isNew(choice)) yield choice;
  }
  for (let misses = 0; seen.size < most && misses < MOST_REPEATS;) {
    const choice = drawChoice(places, random);
    if (isNew(choice)) {
      misses = 0;
      yield choice;
    } else misses += 1;
  }
}

function choiceOf(places: readonly Place[], number: number): Choice {
  let rest = number;
  return places.map(({ outcomes }) => {
    const outcome = rest % outcomes;
    rest = (rest - outcome) / outcomes;
    return outcome;
  });
}

/** Nothing, everything, each thing alone, and everything but one thing. */
function* outstanding(places: readonly Place[]): Generator<Choice> {
  const nothing = places.map(() => 0);
  const everything = places.map(({ outcomes }) => outcomes - 1);
  yield nothing;
  yield everything;
  for (const [at, { outcomes }] of places.entries()) {
    yield everything.with(at, 0);
    for (let outcome = 1; outcome < outcomes; outcome += 1) yield nothing.with(at, outcome);
  }
}

export function drawChoice(places: readonly Place[], random: Random): Choice {
  const kept = [0.15, 0.5, 0.85][random.below(3)]!;
  return places.map(({ outcomes }) => (random.next() < kept ? 1 + random.below(outcomes - 1) : 0));
}
