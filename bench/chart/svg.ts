// Draws the headline results as SVG. Each has a bar for Synod and one for etcd, on a scale of its own from zero.
// It has one column, so that a phone shows it at nearly its full size. Its colours follow the page's theme. The
// background is opaque, because some browsers give a picture the system's theme instead.
import { GROUPS, type Group, HEADLINES, type Headline, resultOf, shown } from "./headlines.js";
import type { Run } from "./results.js";

const WIDTH = 360;
/** Where there is room, it is shown this much larger. */
const SCALE = 1.1;
const MARGIN = 12;
const BAR_WIDTH = 256;
const BAR_HEIGHT = 14;
const BAR_STEP = 16;
const HEADER_HEIGHT = 38;
const GROUP_TITLE_HEIGHT = 28;
const ROW_HEIGHT = 58;
const FOOTER_HEIGHT = 46;
const SYSTEMS = [
  { key: "synod", name: "Synod" },
  { key: "etcd", name: "etcd" },
] as const;
const BOLD = ' font-weight="bold"';
const MUTED = ' class="muted"';
const STYLE = `<style>
text { fill: #1f2328 } path { stroke: #d0d7de } .muted { fill: #57606a }
.ground { fill: #f6f7f9 } .synod { fill: #1f6feb } .etcd { fill: #a3acb9 }
@media (prefers-color-scheme: dark) {
text { fill: #eceff4 } path { stroke: #3d4550 } .muted { fill: #a4adbb }
.ground { fill: #1b1f26 } .synod { fill: #5c9dff } .etcd { fill: #6b7583 }
}
</style>`;

function escaped(text: string): string {
  return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;");
}

function textAt(x: number, y: number, text: string, style = ""): string {
  return `<text x="${x}" y="${y}"${style}>${escaped(text)}</text>`;
}

function barAt(x: number, y: number, width: number, system: string): string {
  return `<rect x="${x}" y="${y}" width="${width}" height="${BAR_HEIGHT}" rx="2" class="${system}"/>`;
}

function header(): string[] {
  const legend = SYSTEMS.flatMap(({ key, name }, i) => {
    const x = 226 + i * 74;
    return [barAt(x, 13, BAR_HEIGHT, key), textAt(x + 19, 25, name)];
  });
  return [textAt(MARGIN, 25, "The server beside etcd", `${BOLD} font-size="16"`), ...legend];
}

function groupTitle({ title, better }: Group, y: number): string[] {
  return [
    `<path d="M${MARGIN} ${y}H${WIDTH - MARGIN}"/>`,
    textAt(MARGIN, y + 20, title, BOLD),
    textAt(WIDTH - MARGIN, y + 20, `${better} is better`, `${MUTED} text-anchor="end"`),
  ];
}

function panel(run: Run, { better }: Group, headline: Headline, x: number, y: number): string[] {
  const result = resultOf(run, headline);
  const largest = Math.max(result.synod, result.etcd);
  const best = better === "higher" ? largest : Math.min(result.synod, result.etcd);
  const bars = SYSTEMS.flatMap(({ key }, i) => {
    const top = y + 20 + i * BAR_STEP;
    const width = Math.max(1, Math.round((result[key] / largest) * BAR_WIDTH));
    const figure = shown(result[key], result.unit);
    return [
      barAt(x, top, width, key),
      textAt(x + width + 6, top + 12, figure, result[key] === best ? BOLD : ""),
    ];
  });
  return [textAt(x, y + 14, headline.label), ...bars];
}

/** The same figures in words, for screen readers. */
function description(run: Run): string {
  const sentences = HEADLINES.map((headline) => {
    const { synod, etcd, unit } = resultOf(run, headline);
    return `${headline.label}: Synod ${shown(synod, unit)}, etcd ${shown(etcd, unit)}.`;
  });
  return `<desc>${escaped(sentences.join(" "))}</desc>`;
}

export function svgOf(run: Run): string {
  const parts = header();
  let y = HEADER_HEIGHT;
  for (const group of GROUPS) {
    parts.push(...groupTitle(group, y));
    y += GROUP_TITLE_HEIGHT;
    for (const headline of group.headlines) {
      parts.push(...panel(run, group, headline, MARGIN, y));
      y += ROW_HEIGHT;
    }
  }
  const small = `${MUTED} font-size="12"`;
  parts.push(
    textAt(MARGIN, y + 18, "All on one machine, with three members and fsync.", small),
    textAt(MARGIN, y + 34, run.setup, small),
  );
  const height = y + FOOTER_HEIGHT;
  const size = `width="${Math.round(WIDTH * SCALE)}" height="${Math.round(height * SCALE)}" viewBox="0 0 ${WIDTH} ${height}"`;
  const font = 'font-family="Helvetica, Arial, sans-serif" font-size="14"';
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" ${size} ${font} role="img">`,
    "<title>Benchmarks of Synod and etcd</title>",
    description(run),
    STYLE,
    `<rect width="${WIDTH}" height="${height}" rx="8" class="ground"/>`,
    ...parts,
    "</svg>\n",
  ].join("\n");
}
