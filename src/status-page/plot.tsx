// A small plot of the last two minutes, with its latest and its highest value.
import { HISTORY_MS, samples } from "./polling.js";
import type { Sample } from "./samples.js";

const WIDTH = 300;
const HEIGHT = 50;
const NUMBER = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });

interface PlotProps {
  readonly title: string;
  readonly unit: string;
  readonly field: Exclude<keyof Sample, "at">;
}

export function Plot({ title, unit, field }: PlotProps) {
  const all = samples.value;
  const latest = all.at(-1);
  const peak = Math.max(0, ...all.map((sample) => sample[field] ?? 0));
  const shown = (value: number | null = null): string =>
    value === null ? "-" : `${NUMBER.format(value)}${unit}`;
  const steps = all.map((sample, i) => {
    const value = sample[field];
    if (value === null) return "";
    const x = WIDTH * (1 - (latest!.at - sample.at) / HISTORY_MS);
    const point = `${x.toFixed(1)} ${(HEIGHT * (1 - value / (peak || 1))).toFixed(1)}`;
    // A lone point is a line of no length, which its round ends make visible.
    return (all[i - 1]?.[field] ?? null) === null ? `M${point}h0` : `L${point}`;
  });
  return (
    <section class="plot">
      <h2>
        <span>{title}</span> <b>{shown(latest?.[field])}</b>
      </h2>
      <svg viewBox={`0 0 ${WIDTH} ${HEIGHT}`} preserveAspectRatio="none" aria-hidden="true">
        <path d={steps.join("")} />
      </svg>
      <p>peak of the last two minutes: {shown(peak)}</p>
    </section>
  );
}
