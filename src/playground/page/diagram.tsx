// The space-time diagram on the page: it follows the time slider, counts messages and disk writes, and explains the
// arrow that is picked.
import { computed, signal } from "@preact/signals";
import { useLayoutEffect, useRef } from "preact/hooks";
import { tellArrow, tellWrite } from "../model/arrow-story.js";
import type { Step } from "../model/run.js";
import { type Arrow, countsOf, distanceOf, type Mark, spaceTimeOf } from "../model/space-time.js";
import type { Story } from "../model/wording.js";
import { type Colours, Figure, heightOf, INDENT, MARGIN, Names, type Sheet } from "./figure.js";
import { firstStep, tour } from "./guide.js";
import { labelOf } from "./labels.js";
import { isPlaying, past, pause, showsAll, step, time } from "./player.js";
import { COUNTERS, saveSlide } from "./slide.js";

const COLOURS: Colours = {
  phase1: "var(--phase1)",
  phase2: "var(--phase2)",
  refusal: "var(--refusal)",
  other: "var(--soft)",
  ink: "var(--ink)",
  line: "var(--line)",
  lead: "var(--lead)",
  paper: "var(--card)",
};
const LARGEST_GAP = 110;
/** Within these limits, time is stretched so that the whole run fills the room, or else this stop of a tour. */
const LEAST_SCALE = 0.75;
const MOST_SCALE = 1.3;
/** How much is in view of what came before a stop. */
const LEAD_IN = 70;
/** The size of the text for which the figure's measures are meant. */
const USUAL_TEXT = 15;

type Part = Arrow | Mark;

const counts = computed(() => countsOf(past.value, showsAll.value));
/** The room for the figure, in its own measures, and how much larger those are drawn. */
const room = signal({ width: 700, height: 250, zoom: 1 });
const plain = computed(() => spaceTimeOf(past.value, showsAll.value));
const scaled = (scale: number) => spaceTimeOf(past.value, showsAll.value, scale);
const figure = computed(() => {
  const available = room.value.width - INDENT - 1;
  const { width } = plain.value;
  if (available / width >= LEAST_SCALE) return scaled(Math.min(available / width, MOST_SCALE));
  if (tour.value === null) return plain.value;
  const before = spaceTimeOf(past.value.slice(0, firstStep.value + 1), showsAll.value).x;
  return scaled(Math.max(LEAST_SCALE, Math.min(available / (width - before + LEAD_IN), 1)));
});

const nameOf = (part: Part): string =>
  "flight" in part ? `arrow ${part.flight.id}` : `write ${part.step} ${part.index}`;
const placeOf = (part: Part): number => ("flight" in part ? part.start : part.x);

/** What can be explained, from left to right. */
const parts = computed<readonly Part[]>(() => {
  const { marks, arrows } = figure.value;
  return [...marks.filter(({ kind }) => kind === "write"), ...arrows].sort((a, b) => placeOf(a) - placeOf(b));
});

/** A part stays picked until another step is shown. */
const choice = signal<{ readonly name: string; readonly at: Step } | null>(null);
const picked = computed(() => {
  const { value } = choice;
  return value?.at === step.value ? parts.value.find((part) => nameOf(part) === value.name) : undefined;
});

export const explanation = computed<Story | undefined>(() => {
  const part = picked.value;
  if (part === undefined) return undefined;
  if ("flight" in part) return tellArrow(part, past.value);
  return tellWrite(past.value[part.step]!.writes[part.index]!);
});

function explain(part: Part): void {
  if (isPlaying.value) pause();
  choice.value = part === picked.value ? null : { name: nameOf(part), at: step.value };
}

/** For those who have only a keyboard: picks the next or the previous arrow or disk write, if there is any. */
export function explainNext(by: -1 | 1): boolean {
  const all = parts.value;
  const place = picked.value === undefined ? (by > 0 ? 0 : -1) : all.indexOf(picked.value) + by;
  const part = all.at(place % all.length);
  if (part !== undefined) explain(part);
  return part !== undefined;
}

function handlesOf(part: Part) {
  const label =
    "flight" in part
      ? `Arrow from ${part.flight.from} to ${part.flight.to}: ${labelOf(part.flight)}`
      : `Disk write at ${part.at}`;
  return {
    role: "button",
    "aria-label": label,
    "aria-pressed": part === picked.value,
    onClick: () => explain(part),
  } as const;
}

export function Diagram() {
  const scroller = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const element = scroller.current!;
    const measure = (): void => {
      const zoom = Number.parseFloat(getComputedStyle(element).fontSize) / USUAL_TEXT;
      room.value = { width: element.clientWidth / zoom, height: element.clientHeight / zoom, zoom };
    };
    measure();
    const observer = new ResizeObserver(measure);
    observer.observe(element);
    return () => observer.disconnect();
  }, []);
  const { height, zoom } = room.value;
  const gap = Math.min((height - 2 * MARGIN) / Math.max(1, figure.value.replicas - 1), LARGEST_GAP);
  const sheet: Sheet = { figure: figure.value, colours: COLOURS, gap };
  const width = Math.max(figure.value.width + INDENT, room.value.width);
  const focus = picked.value === undefined ? undefined : placeOf(picked.value) * zoom;
  // The present is in view, or else the part that is picked.
  useLayoutEffect(() => {
    const element = scroller.current!;
    if (focus === undefined) element.scrollLeft = element.scrollWidth;
    else if (focus < element.scrollLeft || focus > element.scrollLeft + element.clientWidth - INDENT)
      element.scrollLeft = focus - element.clientWidth / 2;
  }, [focus, width]);
  const sizeOf = (across: number) => ({
    width: across * zoom,
    height: height * zoom,
    viewBox: `0 ${(heightOf(sheet) - height) / 2} ${across} ${height}`,
  });
  return (
    <section class="diagram" aria-label="Space-time diagram">
      <header>
        <h2>Messages</h2>
        <Counters />
        <button
          type="button"
          onClick={() => saveSlide(scaled(MOST_SCALE), counts.value, tour.value?.name ?? "run")}
        >
          Save as SVG
        </button>
      </header>
      <div class="sheet">
        <svg {...sizeOf(2 * USUAL_TEXT)} aria-hidden="true">
          <Names {...sheet} />
        </svg>
        <div class="scroll" ref={scroller}>
          <svg
            {...sizeOf(width)}
            aria-label="A line for each replica, and time runs to the right. The up and down keys pick an arrow."
          >
            <Present height={heightOf(sheet)} />
            <Figure {...sheet} width={width} handlesOf={handlesOf} />
          </svg>
        </div>
      </div>
    </section>
  );
}

/** In a tour, each counter also says what this stop has added. */
function Counters() {
  const isAdding = tour.value !== null && firstStep.value > 0;
  const added = isAdding ? countsOf(past.value, showsAll.value, firstStep.value + 1) : undefined;
  return (
    <>
      {COUNTERS.map(([key, name]) => (
        <span key={key} class="counter" style={{ color: COLOURS[key === "writes" ? "ink" : key] }}>
          {name}: <strong>{counts.value[key]}</strong>
          {added !== undefined && added[key] > 0 && <small> (+{added[key]})</small>}
        </span>
      ))}
    </>
  );
}

/** A component of its own, because it moves with every frame. */
function Present({ height }: { readonly height: number }) {
  const { x, now, scale } = figure.value;
  const place = INDENT + x + scale * distanceOf(Math.max(0, time.value - now));
  return <path class="present" d={`M${place.toFixed(1)} 6V${height - 6}`} stroke={COLOURS.line} />;
}
