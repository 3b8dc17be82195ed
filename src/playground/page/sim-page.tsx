// The end of a run of the simulator, line by line: a seed that `npm run sim` has found to fail.
import { computed, signal } from "@preact/signals";
import { flightsOf, replicasAt, type SimTrace } from "../model/trace.js";
import { Card, Drawing, Pill, Wires } from "./card.js";
import { placeAll } from "./places.js";

const ROUTINE = /^[<>] \S+ (?:heartbeat|canvass)/;
const NEAR = 9;

const trace = signal<SimTrace | null>(null);
const failure = signal("");
const line = signal(0);
const showsRoutine = signal(false);

const flights = computed(() => flightsOf(trace.value?.lines ?? []));
const stops = computed(() => {
  const lines = trace.value?.lines ?? [];
  return lines.flatMap(([, , text], i) => (showsRoutine.value || !ROUTINE.test(text) ? [i] : []));
});

export async function openSeed(seed: string): Promise<void> {
  trace.value = null;
  failure.value = "";
  try {
    const answer = await fetch(`/sim?${new URLSearchParams({ seed })}`);
    if (!answer.ok) throw new Error(await answer.text());
    trace.value = (await answer.json()) as SimTrace;
    line.value = stops.value.at(-1) ?? 0;
  } catch (error) {
    failure.value = `Cannot show seed ${seed}: ${(error as Error).message}. Is this page served by “npm run sim -- --seed ${seed} --show”?`;
  }
}

function step(by: -1 | 1): void {
  const next = by > 0 ? stops.value.find((i) => i > line.value) : stops.value.findLast((i) => i < line.value);
  line.value = next ?? line.value;
}

export function onSimKey(event: KeyboardEvent): void {
  if (event.key !== "ArrowLeft" && event.key !== "ArrowRight") return;
  if (event.target instanceof HTMLInputElement) return;
  step(event.key === "ArrowLeft" ? -1 : 1);
  event.preventDefault();
}

export function SimPage() {
  const shown = trace.value;
  if (shown === null) {
    return (
      <main>
        <p role="status">{failure.value || "The simulator runs this seed. That takes some seconds."}</p>
      </main>
    );
  }
  const { seed, replicas, violation, lines } = shown;
  const [at = 0] = lines[line.value] ?? [];
  const pills = flights.value
    .filter(({ sent, arrived }) => sent <= line.value && line.value <= arrived)
    .filter(({ text }) => showsRoutine.value || !ROUTINE.test(`> 1 ${text}`))
    .map((flight) => pillOf(flight, replicas));
  const places = placeAll(pills);
  return (
    <>
      <main>
        <div class="stage">
          <Drawing label="The replicas, and messages on their way">
            <Wires replicas={replicas} />
            {pills.map(({ key, tint }, i) => (
              <Pill key={key} class={tint} place={places[i]!} />
            ))}
            {replicasAt(shown, line.value).map(({ life, isLeader, ballot }, i) => (
              <Card
                key={`replica ${i + 1}`}
                id={i + 1}
                replicas={replicas}
                class={`${life} ${isLeader ? "leader" : "follower"} ${lines[line.value]?.[1] === i + 1 ? "active" : ""}`}
                task={
                  life === "up" ? (isLeader ? "leads" : "follows") : life === "down" ? "is down" : "frozen"
                }
                details={ballot === "" ? [] : [["ballot", ballot]]}
              />
            ))}
          </Drawing>
        </div>
        <div class="side">
          <section class={`story ${violation === null ? "" : "broken"}`}>
            <p class="what">{violation ?? `Seed ${seed} breaks no invariant.`}</p>
            <p class="why">
              These are the last {lines.length} events of seed {seed}.
            </p>
          </section>
          <ol class="log trace">
            {stops.value
              .slice(
                Math.max(0, stops.value.indexOf(line.value) - NEAR),
                stops.value.indexOf(line.value) + NEAR,
              )
              .map((number) => (
                <li key={number} aria-current={number === line.value}>
                  {lines[number]![0].toFixed(1)} <strong>{lines[number]![1] || "world"}</strong>{" "}
                  {lines[number]![2]}
                </li>
              ))}
          </ol>
        </div>
      </main>
      <section class="time" aria-label="Time">
        <div class="keys">
          <button type="button" onClick={() => step(-1)}>
            Back
          </button>
          <button type="button" class="main" onClick={() => step(1)}>
            Step
          </button>
        </div>
        <input
          type="range"
          aria-label="Event"
          min={0}
          max={stops.value.length - 1}
          value={stops.value.indexOf(line.value)}
          onInput={(event) => {
            line.value = stops.value[Number(event.currentTarget.value)] ?? 0;
          }}
        />
        <output>{at.toFixed(1)} ms</output>
        <label class="all">
          <input
            type="checkbox"
            checked={showsRoutine.value}
            onChange={(event) => {
              showsRoutine.value = event.currentTarget.checked;
            }}
          />{" "}
          Heartbeats
        </label>
      </section>
    </>
  );
}

interface TracedFlight {
  readonly from: number;
  readonly to: number;
  readonly text: string;
  readonly sent: number;
  readonly arrived: number;
}

function pillOf({ from, to, text, sent, arrived }: TracedFlight, replicas: number) {
  const passed = (line.value - sent) / Math.max(1, arrived - sent);
  const [, kind = text, ballot = ""] = /^(\w+)(?:.*? b([\d.]+))?/s.exec(text) ?? [];
  const label = `${kind} ${ballot}`.trim();
  const isVote = /^accept/.test(label);
  const tint = /^reject/.test(label) ? "refusal" : isVote ? "phase2" : /^pr/.test(label) ? "phase1" : "other";
  return { key: `${sent}-${arrived}`, tint, trip: { from, to, replicas, passed }, label };
}
