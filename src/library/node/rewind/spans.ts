// What an archive covers, from its listing alone.

import type { Mark } from "../../replica/state/timeline.js";
import type { Chain } from "../backup/archive/chains.js";
import { byProgress } from "../backup/archive/chains.js";
import { seriesOf } from "../backup/archive/piece-names.js";
import type { Archive } from "./archive.js";

/** Every slot from `start` to `end` can be reached. */
export interface Span {
  readonly series: string | undefined;
  readonly start: Mark;
  end: Mark;
  /** In the order in which they begin. They may overlap. */
  readonly chains: Chain[];
}

/** By the time at which they begin. Between two spans of one series, there is a gap. */
export function spansOf(archive: Archive): Span[] {
  const spans: Span[] = [];
  for (const chain of archive.chains()) {
    const series = seriesOf(chain);
    const { start, end } = chain;
    const span = spans.findLast(
      (each) => each.series === series && each.start.slot <= start.slot && start.slot <= each.end.slot,
    );
    if (span === undefined) spans.push({ series, start, end, chains: [chain] });
    else {
      span.chains.push(chain);
      if (byProgress(end, span.end) > 0) span.end = end;
    }
  }
  return spans;
}
