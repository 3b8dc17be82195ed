// Tries the combinations that the campaign sends, batch after batch, and returns the results.
import { answerOrders } from "../pool/answer-orders.js";
import { lostParts } from "./combination.js";
import { type Grid, gridNamed } from "./grid.js";
import type { Outcome } from "./trial.js";

export interface Lot {
  readonly grid: string;
  readonly combinations: readonly number[];
}

export interface Try {
  readonly combination: number;
  /** Each part has an intact copy somewhere. */
  readonly isRecoverable: boolean;
  readonly outcome: Outcome;
}

const grids = new Map<string, Promise<Grid>>();

/** An error of a replica that no promise catches is a failure too. */
let escaped: string | null = null;
process.on("uncaughtException", (error) => {
  escaped = `${error.name}: ${error.message}`;
});

answerOrders(async ({ grid: name, combinations }: Lot) => {
  if (!grids.has(name)) grids.set(name, gridNamed(name)!.make());
  const grid = await grids.get(name)!;
  const tries: Try[] = [];
  for (const combination of combinations) {
    escaped = null;
    const found = await grid.try(combination);
    const outcome: Outcome = escaped === null ? found : { kind: "wrong", what: escaped };
    const isRecoverable = lostParts(grid.effect(combination)).length === 0;
    tries.push({ combination, isRecoverable, outcome });
  }
  return tries;
});
