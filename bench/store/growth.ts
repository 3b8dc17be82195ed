// Shows whether time, memory and disk space grow faster than the number of keys.
import { amount, markdownTable, ratio } from "../markdown.js";
import type { StoreFigures } from "./measure.js";
import { SIZE_ROWS } from "./report.js";

interface Size {
  readonly keys: number;
  readonly figures: StoreFigures;
}

export function growthTable(small: Size, large: Size): string[] {
  const limit = large.keys / small.keys;
  const sizes = [amount(small.keys, "keys"), amount(large.keys, "keys")];
  const rows = SIZE_ROWS.map(([name, unit, read]) => {
    const from = read(small.figures);
    const to = read(large.figures);
    return [
      name,
      amount(from, unit),
      amount(to, unit),
      ratio(to / from),
      to <= from * limit ? "yes" : "**no**",
    ];
  });
  return markdownTable(["", ...sizes, "factor", `at most ${amount(limit)}`], rows);
}
