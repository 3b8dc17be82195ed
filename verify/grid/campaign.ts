// Tries all combinations of the chosen grids, in batches on several threads.
import { runPool } from "../pool/pool.js";
import { COMBINATIONS } from "./combination.js";
import type { GridKind } from "./grid.js";
import type { Lot, Try } from "./worker.js";

const LOT = 16;
/** How many failures are reported for each grid. */
const SHOWN = 5;

export interface Tally {
  readonly grid: GridKind;
  /** How many combinations had an intact copy of every part, and how many did not. */
  recoverable: number;
  lost: number;
  /** How many of them ended as they should. */
  recovered: number;
  unavailable: number;
  wrong: number;
  readonly shown: { readonly combination: number; readonly what: string }[];
}

export class Campaign {
  readonly #workers: number;
  readonly #lots: Lot[];
  readonly tallies: readonly Tally[];

  constructor(grids: readonly GridKind[], workers: number) {
    this.#workers = workers;
    this.#lots = grids.flatMap(lotsOf);
    this.tallies = grids.map((grid) => ({
      grid,
      recoverable: 0,
      lost: 0,
      recovered: 0,
      unavailable: 0,
      wrong: 0,
      shown: [],
    }));
  }

  run(): Promise<void> {
    return runPool<Lot, readonly Try[]>({
      worker: new URL("./worker.js", import.meta.url),
      size: this.#workers,
      next: () => this.#lots.shift() ?? null,
      answered: (tries, { grid }) => this.#count(grid, tries),
    });
  }

  #count(grid: string, tries: readonly Try[]): void {
    const tally = this.tallies.find((one) => one.grid.name === grid)!;
    for (const { combination, isRecoverable, outcome } of tries) {
      if (isRecoverable) tally.recoverable += 1;
      else tally.lost += 1;
      tally[outcome.kind] += 1;
      if (outcome.kind === "wrong" && tally.shown.length < SHOWN)
        tally.shown.push({ combination, what: outcome.what });
    }
  }
}

function lotsOf({ name, every }: GridKind): Lot[] {
  const lots: Lot[] = [];
  for (let from = 0; from < COMBINATIONS; from += LOT * every) {
    const combinations: number[] = [];
    for (let at = from; at < Math.min(from + LOT * every, COMBINATIONS); at += every) combinations.push(at);
    lots.push({ grid: name, combinations });
  }
  return lots;
}
