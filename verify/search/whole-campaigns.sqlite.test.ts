// CI's campaigns are whole: a shorter one would skip the check of situations without a word, and miss scenarios.
// Some searches load only with SQLite, and this file's name tells the test runner so.
import assert from "node:assert/strict";
import { test } from "node:test";
import { scenarioOfSeed } from "../scenario.js";
import { readOptions } from "./options.js";
import { isSeeded, runsOf, SEARCHES, seeded } from "./searches.js";

// `sessions` is a part of `sqlite`, which has its scenarios.
const NAMES = [...SEARCHES.keys()].filter(isSeeded).filter((name) => name !== "sessions");

for (const name of NAMES)
  test(`CI checks the situations of ${name}, and takes all its scenarios`, async () => {
    const { fullCampaign, scenarios = {} } = await seeded(name).load();
    const [run] = runsOf("ci", [name]);
    const { seeds, scenario } = readOptions(run?.split(" ") ?? assert.fail("CI does not run it"));
    const [first, last] = seeds ?? assert.fail("its seeds are not fixed");
    const count = last - first + 1;
    assert.ok(count >= fullCampaign && scenario === undefined, `a whole campaign has ${fullCampaign} seeds`);
    const taken = Array.from({ length: count }, (_, i) => scenarioOfSeed(scenarios, first + i));
    assert.deepEqual(
      Object.keys(scenarios).filter((each) => !taken.includes(each)),
      [],
    );
  });
