// The shortest runs in which a planted bug gives a slot two values.
import assert from "node:assert/strict";
import { test } from "node:test";
import { actionsAgainst, counterexample } from "./counterexample.js";
import { BUGS } from "./moves.js";
import { tell } from "./story.js";
import { runOf } from "./tour.js";

const RULES = { ignoresVotes: "P3", breaksPromises: "A2", answersEarly: "A7" };

for (const bug of BUGS) {
  test(`${bug}: the last step breaks agreement, and names the rule that the bug ignores`, () => {
    const { steps } = counterexample(bug);
    assert.deepEqual(steps.at(-1)!.view.contradiction?.texts.toSorted(), ["x", "y"]);
    const { tone, rules } = tell(steps.at(-2)!.view, steps.at(-1)!);
    assert.deepEqual({ tone, rules }, { tone: "broken", rules: [RULES[bug]] });
  });

  test(`${bug}: every step is needed, including the one that plants the bug`, () => {
    const { setup, last } = counterexample(bug);
    const actions = actionsAgainst(bug);
    assert.equal(last, actions.length);
    for (const i of actions.keys()) {
      assert.equal(
        runOf(setup, actions.toSpliced(i, 1)).steps.at(-1)!.view.contradiction,
        null,
        `step ${i + 1}`,
      );
    }
  });
}
