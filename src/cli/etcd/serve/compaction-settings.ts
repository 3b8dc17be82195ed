// The settings of automatic compaction, as in etcd.
import type { CompactionRule } from "../../../server/member/compaction-schedule.js";
import type { Given } from "../../daemon/settings.js";
import { UsageError } from "../../failures.js";
import { parseDuration } from "../../format/go-duration.js";

const HOUR_MS = 3_600_000;
const SHORTEST_MS = 1_000;

/** Returns null if automatic compaction is off. Throws `UsageError`. */
export function compactionRuleOf(mode: Given, retention: Given): CompactionRule | null {
  const count = /^\d+$/.test(retention.text) ? Number(retention.text) : null;
  switch (mode.text) {
    case "periodic": {
      const periodMs = count === null ? parseDuration(retention.text) : count * HOUR_MS;
      if (periodMs === 0) return null;
      if (periodMs === null || periodMs < SHORTEST_MS || !Number.isSafeInteger(Math.ceil(periodMs))) {
        throw new UsageError(
          `${retention.source}: "${retention.text}" is not a valid duration; use a number of hours or a duration such as 30m, at least 1s`,
        );
      }
      return { mode: "periodic", periodMs };
    }
    case "revision":
      if (count === null || !Number.isSafeInteger(count)) {
        throw new UsageError(
          `${retention.source}: "${retention.text}" is not a number of revisions, which ${mode.source} revision requires`,
        );
      }
      return count === 0 ? null : { mode: "revision", kept: count };
    default:
      throw new UsageError(`${mode.source}: "${mode.text}" is not a valid mode; use periodic or revision`);
  }
}
