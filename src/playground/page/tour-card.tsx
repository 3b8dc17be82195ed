// A stop of a guided tour: a text, a question before the answer, and a button that shows what happens.
import { TOURS } from "../model/tours/all.js";
import { following, isShown, leave, next, picked, showStop, stop, stopNumber, tour, visit } from "./guide.js";
import { LectureIndex } from "./lecture-index.js";
import { isPlaying } from "./player.js";

export function TourCard() {
  const current = tour.value;
  if (current === null || stop.value === undefined) return null;
  const { text, question, answers = [], after } = stop.value;
  const { title, stops } = current;
  const reply = answers[picked.value]?.reply;
  const isLast = stopNumber.value === stops.length - 1;
  const isOver = isShown.value && !isPlaying.value;
  return (
    <section class="tour" aria-label={`Tour: ${title}`}>
      <header>
        <h2>{title}</h2>
        <span>
          {stopNumber.value + 1} of {stops.length}
        </span>
        <button type="button" onClick={leave}>
          Leave
        </button>
      </header>
      <div aria-live="polite">
        <p>{text}</p>
        {question !== undefined && <p class="question">{question}</p>}
      </div>
      {question !== undefined && (
        <ul class="answers">
          {answers.map((answer, i) => (
            <li
              hidden={isOver && picked.value !== i}
              key={answer.text}
              class={picked.value === i ? (answer.isRight ? "right" : "wrong") : ""}
            >
              <button
                type="button"
                aria-pressed={picked.value === i}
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
      )}
      {reply !== undefined && <p role="status">{reply}</p>}
      {isOver && (
        <p class="after" role="status">
          {after}
        </p>
      )}
      <div class="buttons">
        {!isShown.value && (
          <button type="button" class={question === undefined ? "main" : ""} onClick={showStop}>
            Show me
          </button>
        )}
        {isShown.value && !isLast && (
          <button type="button" class={isOver ? "main" : ""} onClick={next}>
            Next
          </button>
        )}
        {isShown.value && isLast && following.value !== undefined && (
          <button type="button" class={isOver ? "main" : ""} onClick={() => visit(following.value!, 0)}>
            Next tour: {following.value.title}
          </button>
        )}
        {isOver && (
          <button type="button" onClick={showStop}>
            Once more
          </button>
        )}
      </div>
    </section>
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
        <kbd>m</kbd> a message
      </p>
    </section>
  );
}
