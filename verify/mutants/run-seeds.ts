// Runs seeds of one search in a scratch copy. The argument is an `Order` as JSON, and each result is added to a file at
// once, so that it is there even if a later seed never ends.
import { appendFileSync } from "node:fs";
import { type SeededName, seeded } from "../search/searches.js";
import { trySeed } from "../search/try-seed.js";
import { type BySearch, isViolationOf } from "./mutant.js";

export interface Run {
  readonly scenario: string;
  readonly seed: number;
}

export interface RunResult extends Run {
  readonly violation: string | null;
}

export interface Order {
  readonly search: SeededName;
  readonly runs: readonly Run[];
  /** It stops when so many runs have failed: that check, or any if there is none. */
  readonly until?: { readonly failures: number; readonly check?: BySearch["check"] };
}

const order = JSON.parse(process.argv[2]!) as Order;
const resultsFile = process.argv[3]!;
const search = await seeded(order.search).load();
const check = order.until?.check;
let failures = 0;
for (const { scenario, seed } of order.runs) {
  const { violation } = await trySeed(search, seed, { scenario });
  appendFileSync(resultsFile, `${JSON.stringify({ scenario, seed, violation } satisfies RunResult)}\n`);
  if (violation !== null && (check === undefined || isViolationOf(check, violation))) failures += 1;
  if (failures === order.until?.failures) break;
}
// A run that has failed may leave work behind that never ends.
process.exit(0);
