// Formats results as Markdown, in the style of docs/performance.md.

export function markdownTable(header: readonly string[], rows: readonly (readonly string[])[]): string[] {
  const line = (cells: readonly string[]): string => `| ${cells.join(" | ")} |`;
  return [line(header), `|${"---|".repeat(header.length)}`, ...rows.map(line)];
}

/** Three significant digits, or all before the point. Empty for what was not measured. */
export function amount(value: number, unit = ""): string {
  if (!Number.isFinite(value)) return "";
  const digits = value < 100 ? { maximumSignificantDigits: 3 } : { maximumFractionDigits: 0 };
  return `${value.toLocaleString("en-US", digits)} ${unit}`.trimEnd();
}

export function duration(seconds: number): string {
  if (seconds >= 1) return amount(seconds, "s");
  return seconds >= 1e-3 ? amount(seconds * 1e3, "ms") : amount(seconds * 1e6, "µs");
}

export function ratio(value: number): string {
  return Number.isFinite(value) ? value.toFixed(2) : "";
}
