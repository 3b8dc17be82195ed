// Draws the rates of a comparison as an SVG chart. Each row has a bar per system, whose length is its share of the
// fastest.
import { amount } from "../markdown.js";
import { mediansOf, type Table } from "./comparison.js";

const WIDTH = 760;
const LEFT = 20;
const BAR_WIDTH = 440;
const BAR_HEIGHT = 16;
const TITLE_HEIGHT = 22;
const GAP = 14;
const COLORS = ["#8a94a6", "#2f7ed8", "#7cb5ec", "#0d3b66"];

function escaped(text: string): string {
  return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;");
}

function textAt(x: number, y: number, text: string, style = ""): string {
  return `<text x="${x}" y="${y}"${style}>${escaped(text)}</text>`;
}

export function chartOf(systems: readonly string[], tables: readonly Table[], note: string): string {
  const parts: string[] = [];
  let y = 30;
  parts.push(
    textAt(LEFT, y, "Operations per second (longer is better)", ' font-weight="bold" font-size="15"'),
  );
  y += 12;
  for (const [i, system] of systems.entries()) {
    y += BAR_HEIGHT;
    parts.push(`<rect x="${LEFT}" y="${y - 10}" width="11" height="11" fill="${colorOf(i)}"/>`);
    parts.push(textAt(LEFT + 18, y, system));
  }
  y += GAP;
  const rates = tables.flatMap(({ title, rows }) =>
    rows.filter(({ row }) => row.shows === undefined).map((figures) => ({ ...figures, title })),
  );
  for (const { title, row, rounds } of rates) {
    y += TITLE_HEIGHT;
    parts.push(textAt(LEFT, y - 6, `${title}: ${row.title}`.replaceAll("`", "")));
    const medians = rounds.map(mediansOf);
    const fastest = Math.max(...medians.map(({ perSecond }) => perSecond));
    for (const [i, { perSecond, p99 }] of medians.entries()) {
      const width = Math.max(1, (perSecond / fastest) * BAR_WIDTH);
      const label =
        amount(perSecond, `${row.unit}/s`) + (Number.isNaN(p99) ? "" : `, p99 ${amount(p99, "ms")}`);
      parts.push(
        `<rect x="${LEFT}" y="${y}" width="${width.toFixed(1)}" height="${BAR_HEIGHT - 2}" fill="${colorOf(i)}"/>`,
        textAt(LEFT + Math.ceil(width) + 8, y + 11, label),
      );
      y += BAR_HEIGHT;
    }
    y += GAP;
  }
  parts.push(textAt(LEFT, y + 8, note, ' font-size="11"'));
  const height = y + 24;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${height}" font-family="sans-serif" font-size="12">`,
    `<rect width="${WIDTH}" height="${height}" fill="#ffffff"/>`,
    ...parts,
    "</svg>\n",
  ].join("\n");
}

function colorOf(system: number): string {
  return COLORS[system % COLORS.length]!;
}
