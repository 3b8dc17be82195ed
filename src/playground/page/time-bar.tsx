// Play, pause, single steps in both directions, a slider over the whole run, and the speed.
import {
  at,
  isPlaying,
  jump,
  pause,
  play,
  showsAll,
  speed,
  stepBack,
  stepForward,
  stops,
  takeBack,
  time,
  undo,
} from "./player.js";

const SPEEDS = [0.25, 0.5, 1, 2, 4];

export function TimeBar() {
  const numbers = stops.value;
  const position = numbers.findLastIndex((number) => number <= at.value);
  return (
    <section class="time" aria-label="Time">
      {undo.value !== null && (
        <p class="undo" role="status">
          {undo.value.text}{" "}
          <button type="button" onClick={takeBack}>
            Bring it back
          </button>
        </p>
      )}
      <div class="keys">
        <button type="button" onClick={stepBack} disabled={at.value === 0} title="One step back (←)">
          <Icon path="M11 4 5 9l6 5zM3 4h1.6v10H3z" />
          <span class="beside">Back</span>
        </button>
        <button type="button" class="main" onClick={() => (isPlaying.value ? pause() : play())} title="Space">
          <Icon path={isPlaying.value ? "M4 3h4v12H4zM10 3h4v12h-4z" : "M5 3l10 6-10 6z"} />
          <span>{isPlaying.value ? "Pause" : "Play"}</span>
        </button>
        <button type="button" onClick={stepForward} title="One step (→)">
          <Icon path="M7 4l6 5-6 5zM13.4 4H15v10h-1.6z" />
          <span class="beside">Step</span>
        </button>
      </div>
      <input
        type="range"
        aria-label="Step of the run"
        aria-valuetext={`step ${position} of ${numbers.length - 1}`}
        min={0}
        max={Math.max(1, numbers.length - 1)}
        value={position}
        onInput={(event) => jump(numbers[Number(event.currentTarget.value)] ?? 0)}
      />
      <output>
        <span class="count">
          step {position} of {numbers.length - 1}
        </span>
        <Clock />
      </output>
      <label class="speed">
        <span>Speed </span>
        <select
          aria-label="Speed"
          value={speed.value}
          onChange={(event) => {
            speed.value = Number(event.currentTarget.value);
          }}
        >
          {SPEEDS.map((factor) => (
            <option key={factor} value={factor}>
              {factor}×
            </option>
          ))}
        </select>
      </label>
      <label class="all">
        <input
          type="checkbox"
          checked={showsAll.value}
          onChange={(event) => {
            showsAll.value = event.currentTarget.checked;
          }}
        />{" "}
        Heartbeats
      </label>
    </section>
  );
}

/** A component of its own, because it changes with every frame. */
function Clock() {
  return <span>{Math.round(time.value)} ms</span>;
}

function Icon({ path }: { readonly path: string }) {
  return (
    <svg viewBox="0 0 18 18" width="18" height="18" aria-hidden="true">
      <path d={path} />
    </svg>
  );
}
