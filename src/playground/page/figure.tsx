// Draws the space-time diagram, for the page and for a file. It uses only attributes and plain shapes, because programs
// for slides ignore style sheets and markers.
import type { ComponentProps } from "preact";
import type { Arrow, Mark, SpaceTime, Stretch } from "../model/space-time.js";
import { isAnswer, labelOf, shortened, type Tint, tintOf } from "./labels.js";
import { type Box, overlap, type Point } from "./places.js";

export type Colours = Readonly<Record<Tint | "ink" | "line" | "lead" | "paper", string>>;

export interface Sheet {
  readonly figure: SpaceTime;
  readonly colours: Colours;
  /** Between the lines of two replicas. */
  readonly gap: number;
}

/** Above the first line and below the last one, there is room for two rows of labels. */
export const MARGIN = 37;
/** Before the first step. */
export const INDENT = 14;
const FONT_SIZE = 12;
const ROW = 15;
/** How much of its way a lost message gets. */
const LOST_AT = 0.6;

export const lineOf = (id: number, gap: number): number => MARGIN + (id - 1) * gap;
export const heightOf = ({ figure, gap }: Sheet): number => lineOf(figure.replicas, gap) + MARGIN;

type Handles = ComponentProps<"g">;

interface FigureProps extends Sheet {
  readonly width: number;
  /** What makes an arrow or a disk write work like a button. */
  handlesOf?(part: Arrow | Mark): Handles;
}

export function Figure(sheet: FigureProps) {
  const { figure, colours, gap, width, handlesOf } = sheet;
  const lines = Array.from({ length: figure.replicas }, (_, i) => lineOf(i + 1, gap));
  return (
    <g font-size={FONT_SIZE} text-anchor="middle" transform={`translate(${INDENT} 0)`}>
      {lines.map((y) => (
        <path key={y} d={`M${-INDENT} ${y}H${width - INDENT}`} stroke={colours.line} stroke-width="2" />
      ))}
      {figure.stretches.map((stretch) => (
        <StretchLine key={`${stretch.at} ${stretch.start}`} stretch={stretch} {...sheet} />
      ))}
      {figure.silences.map(({ x }) => (
        <path
          key={x}
          d={`M${x} ${MARGIN - 8}V${lines.at(-1)! + 8}`}
          stroke={colours.paper}
          stroke-width="8"
        />
      ))}
      {figure.arrows.map((arrow) => (
        <g key={arrow.flight.id} {...handlesOf?.(arrow)} class={`arrow ${arrow.fate}`}>
          <ArrowShape arrow={arrow} {...sheet} />
        </g>
      ))}
      {figure.marks.map((mark) => (
        <g
          key={`${mark.step} ${mark.index}`}
          {...(mark.kind === "write" ? handlesOf?.(mark) : { "pointer-events": "none" })}
          class={mark.kind}
          transform={`translate(${mark.x.toFixed(1)} ${lineOf(mark.at, gap)})`}
        >
          <MarkShape kind={mark.kind} colours={colours} />
        </g>
      ))}
      {labelsOf(sheet).map(({ x, y, width, height, text, colour }) => (
        <g key={`${x} ${y}`} class="note" pointer-events="none">
          <rect
            x={x - width / 2}
            y={y - height / 2}
            width={width}
            height={height}
            rx="3"
            fill={colours.paper}
            opacity="0.85"
          />
          <text x={x} y={y + 4} fill={colour}>
            {text}
          </text>
        </g>
      ))}
    </g>
  );
}

/** The numbers of the replicas, to stand left of their lines. */
export function Names({ figure, colours, gap }: Sheet) {
  return (
    <g font-size="16" font-weight="bold" text-anchor="middle" fill={colours.ink}>
      {Array.from({ length: figure.replicas }, (_, i) => i + 1).map((id) => (
        <text key={id} x="14" y={lineOf(id, gap) + 5.5}>
          {id}
        </text>
      ))}
    </g>
  );
}

function StretchLine({
  stretch: { kind, at, start, end },
  colours,
  gap,
}: Sheet & { readonly stretch: Stretch }) {
  const d = `M${start} ${lineOf(at, gap)}H${end}`;
  if (kind === "leader" || kind === "lease") {
    return (
      <>
        {kind === "lease" && <path d={d} stroke={colours.lead} stroke-width="15" opacity="0.28" />}
        <path d={d} stroke={colours.lead} stroke-width="4" />
      </>
    );
  }
  return (
    <>
      <path d={d} stroke={colours.paper} stroke-width="4" />
      <path
        d={d}
        stroke={colours.refusal}
        stroke-width="2"
        stroke-dasharray={kind === "down" ? "2 5" : "8 4"}
      />
    </>
  );
}

function endsOf({ flight, start, end, fate }: Arrow, gap: number): readonly [Point, Point] {
  const from = lineOf(flight.from, gap);
  const to = lineOf(flight.to, gap);
  // A lost message must not seem to end on some other replica's line.
  const short = Math.min(Math.abs(to - from) * (1 - LOST_AT), gap * (1 - LOST_AT));
  return [
    { x: start, y: from },
    { x: end, y: fate === "lost" ? to - Math.sign(to - from) * short : to },
  ];
}

function ArrowShape({ arrow, colours, gap, handlesOf }: FigureProps & { readonly arrow: Arrow }) {
  const [a, b] = endsOf(arrow, gap);
  const { fate, flight } = arrow;
  const colour = colours[tintOf(flight.message)];
  const length = Math.hypot(b.x - a.x, b.y - a.y) - (fate === "lost" ? 0 : 4);
  const angle = (Math.atan2(b.y - a.y, b.x - a.x) * 180) / Math.PI;
  return (
    <g
      transform={`translate(${a.x.toFixed(1)} ${a.y}) rotate(${angle.toFixed(2)})`}
      opacity={fate === "arrived" ? 1 : 0.7}
    >
      {handlesOf !== undefined && <path d={`M0 0H${length}`} stroke="transparent" stroke-width="9" />}
      <path
        class="shaft"
        d={`M0 0H${(length - (fate === "lost" ? 0 : 6)).toFixed(1)}`}
        stroke={colour}
        stroke-width={fate === "lost" ? 1 : 1.5}
        stroke-dasharray={fate === "flying" ? "4 4" : undefined}
      />
      {fate === "lost" ? (
        <path d={`M${length - 3.5} -3.5l7 7m0 -7l-7 7`} stroke={colours.refusal} stroke-width="2" />
      ) : (
        <path d={`M${length.toFixed(1)} 0l-9 -3.5v7z`} fill={colour} />
      )}
    </g>
  );
}

export function MarkShape({ kind, colours }: { readonly kind: Mark["kind"]; readonly colours: Colours }) {
  if (kind === "write") return <rect x="-3.5" y="-3.5" width="7" height="7" fill={colours.ink} />;
  if (kind === "crash")
    return <path d="M-6 -6l12 12m0 -12l-12 12" stroke={colours.refusal} stroke-width="3" />;
  if (kind === "read" || kind === "stale")
    return <path d="M0 -7l7 7l-7 7l-7 -7z" fill={kind === "read" ? colours.phase1 : colours.refusal} />;
  if (kind === "client") return <path d="M0 -4l-4.5 -7h9z" fill={colours.ink} />;
  return (
    <circle
      r="8.5"
      fill="none"
      stroke={kind === "chosen" ? colours.phase2 : colours.refusal}
      stroke-width="2.5"
    />
  );
}

interface Wish extends Point {
  readonly text: string;
  readonly colour: string;
  /** The part of the text's width that should be left of the point. */
  readonly lean: number;
  /** -1: rather above the line; 1: rather below. */
  readonly side: number;
}

/** Where a label may stand, in rows towards its side and in pixels to the right, and how unwelcome that is. */
const PLACES = [0.95, 1.95, -0.95, -1.95].flatMap((row, i) =>
  [0, 14, -14, 30, -30, -50].map((shift) => ({ row, shift, cost: 14 * i + Math.abs(shift) / 2 })),
);
const COST_OF_COVERING = 12;

/**
 * Each label gets a free place nearby that covers few arrows. If there is none it is left out: a click on the arrow
 * still explains it.
 */
function labelsOf(sheet: FigureProps): (Box & Wish)[] {
  const placed: (Box & Wish)[] = [];
  const segments = sheet.figure.arrows.map((arrow) => endsOf(arrow, sheet.gap));
  for (const wish of [...markWishes(sheet), ...arrowWishes(sheet)]) {
    const width = wish.text.length * FONT_SIZE * 0.56 + 6;
    const least = width / 2 - INDENT;
    const most = sheet.width - INDENT - width / 2;
    const near = segments.filter(([a, b]) => a.x < wish.x + 2 * width + 50 && b.x > wish.x - 2 * width - 50);
    const [best] = PLACES.flatMap(({ row, shift, cost }) => {
      const x = Math.max(least, Math.min(wish.x + width * (0.5 - wish.lean) + shift, most));
      const box = { x, y: wish.y + wish.side * row * ROW, width, height: ROW - 1 };
      if (box.y < ROW / 2 || box.y > heightOf(sheet) - ROW / 2) return [];
      if (placed.some((other) => overlap(box, other))) return [];
      return [{ box, cost: cost + COST_OF_COVERING * near.filter((each) => crosses(each, box)).length }];
    }).sort((a, b) => a.cost - b.cost);
    if (best !== undefined) placed.push({ ...wish, ...best.box });
  }
  return placed;
}

function crosses([a, b]: readonly [Point, Point], box: Box): boolean {
  const left = Math.max(a.x, box.x - box.width / 2);
  const right = Math.min(b.x, box.x + box.width / 2);
  const ys = [left, right].map((x) => a.y + ((b.y - a.y) * (x - a.x)) / (b.x - a.x));
  return left < right && Math.min(...ys) < box.y + box.height / 2 && Math.max(...ys) > box.y - box.height / 2;
}

function markWishes({ figure, colours, gap }: Sheet): Wish[] {
  const below = { y: lineOf(figure.replicas, gap) + ROW, colour: colours.other, lean: 0.5, side: 1 };
  const wishes: Wish[] = figure.silences.map(({ x, ms }) => ({ ...below, x, text: `${Math.round(ms)} ms` }));
  if (figure.isCut) wishes.unshift({ ...below, x: 0, text: "earlier steps are counted, but not drawn" });
  for (const { kind, at, x, text } of figure.marks) {
    const y = lineOf(at, gap);
    if (kind === "client")
      wishes.push({ x, y: y - 5, text: shortened(text, 8), colour: colours.ink, lean: 0.5, side: -1 });
    if (kind === "read" || kind === "stale") {
      const words = `reads ${shortened(text, 8) || "nothing"}${kind === "stale" ? ": stale!" : ""}`;
      wishes.push({
        x,
        y: y - 3,
        text: words,
        colour: kind === "read" ? colours.phase1 : colours.refusal,
        lean: 0.5,
        side: -1,
      });
    }
    if (kind !== "chosen" && kind !== "broken") continue;
    const words = `${shortened(text, 16)} chosen${kind === "broken" ? " too!" : ""}`;
    const colour = kind === "broken" ? colours.refusal : colours.ink;
    wishes.push({ x, y, text: words, colour, lean: -0.05, side: 1 });
  }
  for (const { kind, at, start, end } of figure.stretches) {
    if (kind === "leader" || end - start < 40) continue;
    const text = { down: "no power", paused: "frozen", lease: "lease" }[kind];
    const colour = kind === "lease" ? colours.lead : colours.refusal;
    wishes.push({
      x: start + 10,
      y: lineOf(at, gap),
      text,
      colour,
      lean: 0,
      side: kind === "lease" ? 1 : -1,
    });
  }
  return wishes;
}

/** A broadcast has one label at its sender, and the equal answers to it have one where they come together. */
function arrowWishes({ figure, colours, gap }: Sheet): Wish[] {
  const wishes: Wish[] = [];
  const latest = new Map<string, number>();
  for (const arrow of figure.arrows) {
    const { from, to, message } = arrow.flight;
    const text = labelOf(arrow.flight);
    if (isAnswer(message) && arrow.fate === "lost") continue;
    const isSpecial = message.kind === "promise" && message.accepted.length > 0;
    const isAtEnd = isAnswer(message) && !isSpecial;
    const [at, other] = isAtEnd ? [to, from] : [from, to];
    const group = `${at} ${text}`;
    const isRepeated = arrow.start - (latest.get(group) ?? Number.NEGATIVE_INFINITY) < 60;
    latest.set(group, arrow.start);
    if (isRepeated) continue;
    const { x, y } = endsOf(arrow, gap)[isAtEnd ? 1 : 0];
    const side = at === figure.replicas || (at !== 1 && other < at) ? 1 : -1;
    wishes.push({ x, y, text, colour: colours[tintOf(message)], lean: isAtEnd ? 0.7 : 0.15, side });
  }
  return wishes;
}
