// Which revisions are compacted, and when.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { type CompactionRule, scheduleOf } from "../../../server/member/compaction-schedule.js";
import { compactionRuleOf } from "./compaction-settings.js";

const given = (text: string) => ({ text, source: "--flag" });
const ruleOf = (mode: string, retention: string) => compactionRuleOf(given(mode), given(retention));

/** Starts at revision 100 and adds one per tick. Returns `tick: revision` for each compaction. */
function run(rule: CompactionRule, ticks: number, leads: (tick: number) => boolean = () => true): string[] {
  const schedule = scheduleOf(rule);
  const compacted: string[] = [];
  for (let tick = 0; tick <= ticks; tick += 1) {
    const revision = schedule.due(100 + tick, leads(tick));
    if (revision === null) continue;
    schedule.done(revision);
    compacted.push(`${tick}: ${revision}`);
  }
  return compacted;
}

describe("automatic compaction", () => {
  test("the retention can be hours, a duration, or a number of revisions", () => {
    assert.deepEqual(ruleOf("periodic", "2"), { mode: "periodic", periodMs: 7_200_000 });
    assert.deepEqual(ruleOf("periodic", "1h30m"), { mode: "periodic", periodMs: 5_400_000 });
    assert.deepEqual(ruleOf("revision", "1000"), { mode: "revision", kept: 1000 });
    for (const off of ["0", "0s", "00"]) assert.equal(ruleOf("periodic", off), null);
    assert.equal(ruleOf("revision", "0"), null);
    for (const wrong of ["-1h", "1 h", "5ms", "", "daily"]) {
      assert.throws(() => ruleOf("periodic", wrong), /is not a valid duration/);
    }
    assert.throws(() => ruleOf("revision", "1h"), /is not a number of revisions/);
    assert.throws(() => ruleOf("hourly", "1"), /"hourly" is not a valid mode; use periodic or revision/);
  });

  test("periodic: after the first period, and once per period, everything older is compacted", () => {
    const rule: CompactionRule = { mode: "periodic", periodMs: 1_800_000 };
    assert.equal(scheduleOf(rule).intervalMs, 180_000);
    assert.deepEqual(run(rule, 35), ["10: 100", "20: 109", "30: 119"]);
  });

  test("periodic: with periods over an hour, compaction runs every hour", () => {
    const rule: CompactionRule = { mode: "periodic", periodMs: 3 * 3_600_000 };
    assert.equal(scheduleOf(rule).intervalMs, 360_000);
    assert.deepEqual(run(rule, 55), ["30: 100", "40: 109", "50: 119"]);
  });

  test("by revision: every five minutes, all but the newest ones are compacted", () => {
    const rule: CompactionRule = { mode: "revision", kept: 101 };
    assert.equal(scheduleOf(rule).intervalMs, 300_000);
    assert.deepEqual(run(rule, 4), ["2: 1", "3: 2", "4: 3"]);
  });

  test("only the leader compacts; a new one uses what it has recorded as a follower", () => {
    const rule: CompactionRule = { mode: "periodic", periodMs: 3_600_000 };
    assert.deepEqual(
      run(rule, 30, () => false),
      [],
    );
    assert.deepEqual(
      run(rule, 30, (tick) => tick >= 15),
      ["15: 104", "25: 114"],
    );
  });

  test("a failed compaction is due again at the next tick", () => {
    const schedule = scheduleOf({ mode: "periodic", periodMs: 3_600_000 });
    const due = Array.from({ length: 13 }, (_, tick) => schedule.due(100 + tick, true));
    assert.deepEqual(due.slice(9), [null, 100, 100, 101]);
  });
});
