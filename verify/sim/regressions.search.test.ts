// The scenarios in regressions/: shrunk versions of seeds that once failed, with a planted bug or a real one. All of
// them must pass, and be written exactly as the simulator would write them.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../../test/support/checkout.js";
import { runSchedule } from "./cli/seed-outcome.js";
import { parseScenario, scenarioText } from "./runs/scenario-text.js";

const FOLDER = join(ROOT, "verify/sim/regressions");

for (const name of readdirSync(FOLDER).sort()) {
  test(`simulated ${name}`, async () => {
    const text = readFileSync(join(FOLDER, name), "utf8");
    const scenario = parseScenario(text);
    const { breaks, schedule } = scenario;
    assert.notEqual(breaks, null, "it says what it broke");
    assert.ok(text.endsWith(scenarioText(scenario)), "it is written as it is read");
    assert.match(text, /^# Found with .+ planted: .+\.$|^# Found by seed .+: .+\.$/m);
    const { violation } = await runSchedule(schedule);
    assert.equal(violation, null);
  });
}
