// The space-time diagram as a file for slides: dark on white whatever the page looks like, with its counters and a key.
import { render } from "preact";
import type { Counts, SpaceTime } from "../model/space-time.js";
import { type Colours, Figure, heightOf, INDENT, MarkShape, Names } from "./figure.js";

export const COUNTERS: readonly (readonly [keyof Counts, string])[] = [
  ["phase1", "phase 1"],
  ["phase2", "phase 2"],
  ["other", "other"],
  ["writes", "■ disk writes"],
];

const COLOURS: Colours = {
  phase1: "#1d5fd1",
  phase2: "#0b7a4b",
  refusal: "#c22f2f",
  other: "#59616e",
  ink: "#191c22",
  line: "#b4bcc8",
  lead: "#a15c00",
  paper: "#ffffff",
};
/** From the first line to the last, unless there are few. */
const SPAN = 300;
const LARGEST_GAP = 110;
const ABOVE = 8;
/** For the numbers of the replicas, and for the key. */
const LEFT = 30;
const BELOW = 52;
const KEY_COLUMN = 160;

function Slide({ figure, counts }: { readonly figure: SpaceTime; readonly counts: Counts }) {
  const sheet = { figure, colours: COLOURS, gap: Math.min(SPAN / (figure.replicas - 1), LARGEST_GAP) };
  const width = Math.max(LEFT + INDENT + figure.width, LEFT + 4 * KEY_COLUMN);
  const height = ABOVE + heightOf(sheet) + BELOW;
  const columnAt = (i: number, y: number): string => `translate(${LEFT + i * KEY_COLUMN} ${y})`;
  const keys = [
    [<path key="leads" d="M-7 0H7" stroke={COLOURS.lead} stroke-width="4" />, "leads"],
    [
      <g key="client" transform="translate(0 7)">
        <MarkShape kind="client" colours={COLOURS} />
      </g>,
      "command",
    ],
    [<MarkShape key="chosen" kind="chosen" colours={COLOURS} />, "chosen"],
  ] as const;
  return (
    <svg
      width={width}
      height={height}
      viewBox={`0 ${-ABOVE} ${width} ${height}`}
      font-family="Arial, Helvetica, sans-serif"
    >
      <title>Space-time diagram of a run of Paxos</title>
      <rect y={-ABOVE} width={width} height={height} fill={COLOURS.paper} />
      <Names {...sheet} />
      <g transform={`translate(${LEFT} 0)`}>
        <Figure {...sheet} width={width - LEFT - INDENT} />
      </g>
      <g font-size="13" fill={COLOURS.ink} transform={`translate(0 ${heightOf(sheet)})`}>
        {COUNTERS.map(([key, name], i) => (
          <text key={key} transform={columnAt(i, 16)} fill={COLOURS[key === "writes" ? "ink" : key]}>
            {`${name}: ${counts[key]}${key === "writes" ? "" : " messages"}`}
          </text>
        ))}
        {keys.map(([shape, name], i) => (
          <g key={name} transform={columnAt(i, 34)}>
            <g transform="translate(7 0)">{shape}</g>
            <text x="22" y="4.5">
              {name}
            </text>
          </g>
        ))}
        <text transform={columnAt(keys.length, 38.5)}>time runs to the right</text>
      </g>
    </svg>
  );
}

export function saveSlide(figure: SpaceTime, counts: Counts, name: string): void {
  const holder = document.createElement("div");
  render(<Slide figure={figure} counts={counts} />, holder);
  // A command may have characters that XML forbids.
  const text = new XMLSerializer()
    .serializeToString(holder.firstChild!)
    .replace(/[\p{Cc}\uFFFE\uFFFF]/gu, "\uFFFD");
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob([text], { type: "image/svg+xml" }));
  link.download = `paxos-${name}.svg`;
  link.click();
  URL.revokeObjectURL(link.href);
}
