// Every guided tour comes to its end, keeps its promises, and covers the lecture.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { ROOT } from "../../../test/support/checkout.js";
import { readLink, writeLink } from "./link.js";
import { Run } from "./run.js";
import { tell } from "./story.js";
import { arriveAt, perform } from "./tour.js";
import { TOURS } from "./tours/all.js";

const protocol = readFileSync(join(ROOT, "docs/internals/protocol.md"), "utf8");

const code = JSON.parse(readFileSync(join(ROOT, "src/playground/page/rule-code.json"), "utf8")) as object;

describe("guided tours", () => {
  for (const tour of TOURS) {
    test(`${tour.name}: ${tour.title}`, () => {
      for (const [i, { newCluster }] of tour.stops.entries()) {
        const { run, from } = perform(tour, i + 1);
        const arrival = arriveAt(tour, i);
        assert.equal(arrival.last, from, `stop ${i + 1} begins where the one before ends`);
        assert.deepEqual(arrival.steps[from], run.steps[from]);
        assert.equal(from === 0, i === 0 || newCluster !== undefined);
        const next = tour.stops[i + 1];
        if (next === undefined || next.newCluster !== undefined) checkRun(run);
      }
    });
  }

  /** Checks a run whose cluster is not used any further. */
  function checkRun(run: Run): void {
    const { contradiction, bugs } = run.steps[run.last]!.view;
    assert.equal(contradiction !== null, bugs.length > 0, "only a planted bug leads to two values");
    for (const [i, step] of run.steps.entries()) {
      if (i === 0) continue;
      const { what, rules } = tell(run.steps[i - 1]!.view, step);
      assert.match(what, /^[A-Z].*\.$/);
      for (const rule of rules) {
        assert.ok(protocol.includes(`**${rule}**`), `${rule} is in protocol.md`);
        assert.ok(Object.hasOwn(code, rule), `src/playground/page/rule-code.json has the code of ${rule}`);
      }
    }
    const link = readLink(writeLink({ setup: run.setup, moves: run.moves, at: run.last }));
    assert.ok(typeof link === "object", String(link));
    const again = Run.replay(link.setup, link.moves, link.at);
    assert.equal(again.last, run.last);
    assert.deepEqual(again.steps[run.last], run.steps[run.last], "the link leads to the same end");
  }

  test("each has five to ten stops", () => {
    for (const { name, stops } of TOURS) assert.ok(stops.length >= 5 && stops.length <= 10, name);
  });

  test("each question has one right answer, and a reply to every other", () => {
    for (const { name, stops } of TOURS) {
      assert.ok(
        stops.some(({ question }) => question !== undefined),
        name,
      );
      for (const { question, answers = [] } of stops) {
        assert.equal(
          answers.filter(({ isRight }) => isRight).length,
          question === undefined ? 0 : 1,
          question,
        );
        assert.ok(
          answers.every(({ reply }) => reply !== ""),
          question,
        );
      }
    }
  });

  test("they cover all claims of the lecture", () => {
    const claims = new Set(TOURS.flatMap((tour) => tour.claims));
    for (let number = 1; number <= 13; number += 1) assert.ok(claims.has(`S${number}`), `S${number}`);
  });
});
