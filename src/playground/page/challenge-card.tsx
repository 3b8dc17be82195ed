// "Try to break it": what to attempt, how far one has come, and bugs that make it possible.

import { counterexample } from "../model/counterexample.js";
import { BUG_NAMES } from "../model/move-story.js";
import { BUGS } from "../model/moves.js";
import type { Contradiction } from "../model/view.js";
import { quoted } from "../model/wording.js";
import { act, demonstrate, step } from "./player.js";

export function ChallengeCard() {
  const { view, delay } = step.value;
  return (
    <section class="tour" aria-labelledby="challenge-title">
      <h2 id="challenge-title">Try to break it: make two replicas decide differently</h2>
      {view.contradiction === null ? <Task delay={delay} /> : <Broken {...view.contradiction} />}
      <p>With one of these bugs it can be done:</p>
      {BUGS.map((bug) => (
        <div key={bug} class="bug">
          <label>
            <input
              type="checkbox"
              checked={view.bugs.includes(bug)}
              onChange={(event) => act({ kind: "bug", bug, isOn: event.currentTarget.checked })}
            />{" "}
            {BUG_NAMES[bug]}
          </label>
          <button
            type="button"
            aria-label={`Shortest run: ${BUG_NAMES[bug]}`}
            onClick={() => demonstrate(counterexample(bug))}
          >
            Shortest run
          </button>
        </div>
      ))}
    </section>
  );
}

function Task({ delay }: { readonly delay: number }) {
  return (
    <>
      <p>
        Crash, freeze and cut off replicas. Pick messages to lose them, or to let them overtake others. No
        slot will ever get two values, but you can make a command wait, even while a majority can talk.
      </p>
      <p class="score">
        Your longest delay: <strong>{Math.round(delay)} ms</strong>
      </p>
    </>
  );
}

function Broken({ slot, texts }: Contradiction) {
  return (
    <p class="invariant">
      <strong>Agreement is broken.</strong> This invariant says that at most one value is ever chosen in a
      slot, but slot {slot} has both {texts.map((text) => quoted(text)).join(" and ")}.
    </p>
  );
}
