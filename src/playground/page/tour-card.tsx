// A stop of a guided tour: a text, a question before the answer, and a button that shows what happens.
import type { Answer } from "../model/tour.js";
import { TOURS } from "../model/tours/all.js";
import {
  following,
  isShown,
  lastStep,
  leave,
  next,
  picked,
  showStop,
  stop,
  stopNumber,
  tour,
  visit,
} from "./guide.js";
import { LectureIndex } from "./lecture-index.js";
import { isPlaying, seen } from "./player.js";

export function TourCard() {
  const current = tour.value;
  if (current === null || stop.value === undefined) return null;
  const { text, question, answers = [], after } = stop.value;
  const { title, stops } = current;
  const isStill = isShown.value && !isPlaying.value;
  const isOver = isStill && seen.value >= lastStep.value;
  const [label, onClick] = wayOn(stopNumber.value === stops.length - 1);
  const isMain = isShown.value ? isOver : question === undefined;
  return (
    <section class="tour" aria-label={`Tour: ${title}`}>
      <header>
        <h2>
          {title} <span>{`${stopNumber.value + 1} of ${stops.length}`}</span>
        </h2>
        <button type="button" onClick={leave}>
          Leave
        </button>
        <button type="button" disabled={!isStill} onClick={showStop}>
          Replay
        </button>
        {/* Always the same button, so that it keeps the keyboard's focus. */}
        <button type="button" class={isMain ? "onward main" : "onward"} onClick={onClick}>
          {label}
        </button>
      </header>
      <div aria-live="polite">
        <p>{text}</p>
        {question !== undefined && <p class="question">{question}</p>}
      </div>
      {question !== undefined && <Answers answers={answers} />}
      <p class="after" role="status">
        {isOver ? after : ""}
      </p>
    </section>
  );
}

function wayOn(isLast: boolean): readonly [string, () => void] {
  if (!isShown.value) return ["Show me", showStop];
  if (!isLast) return ["Next", next];
  const other = following.value;
  return other === undefined ? ["Finish", leave] : ["Next tour", () => visit(other, 0)];
}

/** Once the person has answered, or has asked to be shown, the right answer is marked. */
function Answers({ answers }: { readonly answers: readonly Answer[] }) {
  const own = answers[picked.value];
  const right = answers.find(({ isRight }) => isRight)!;
  const verdictOf = (answer: Answer) => {
    if (isShown.value && answer === right) return "right";
    return answer === own ? "wrong" : "";
  };
  return (
    <>
      <ul class="answers">
        {answers.map((answer, i) => (
          <li key={answer.text} class={verdictOf(answer)}>
            <button
              type="button"
              aria-pressed={answer === own}
              onClick={() => {
                picked.value = i;
                if (!isShown.value) showStop();
              }}
            >
              {answer.text}
            </button>
          </li>
        ))}
      </ul>
      <p class="reply" role="status">
        {own !== undefined && (
          <>
            <strong class={verdictOf(own)}>{own.isRight ? "Right." : "Not quite."}</strong> {own.reply}{" "}
          </>
        )}
        {isShown.value && own !== right && (
          <>
            The answer is: <strong class="right">{right.text}.</strong> {own === undefined && right.reply}
          </>
        )}
      </p>
    </>
  );
}

export function TourList() {
  return (
    <section class="tour" aria-labelledby="tours-title">
      <div class="welcome">
        <div>
          <h2 id="tours-title">New to Paxos?</h2>
          <p>Take the guided tours. Each asks a question before it shows what happens.</p>
        </div>
        <button type="button" class="main" onClick={() => visit(TOURS[0]!, 0)}>
          Start
        </button>
      </div>
      <ol class="tours">
        {TOURS.map((each) => (
          <li key={each.name}>
            <button type="button" onClick={() => visit(each, 0)}>
              {each.title}
            </button>
          </li>
        ))}
      </ol>
      <LectureIndex />
      <p class="shortcuts">
        <kbd>space</kbd> plays, <kbd>←</kbd> <kbd>→</kbd> step, <kbd>1</kbd> to <kbd>5</kbd> pick a replica,{" "}
        <kbd>m</kbd> a message, <kbd>↑</kbd> <kbd>↓</kbd> an arrow
      </p>
    </section>
  );
}
