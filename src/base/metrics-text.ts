// A registry for a program without prom-client. It writes scraped metrics in Prometheus's text format.
import type { Sample, ScrapedMetric } from "./scraped-metric.js";

export class TextRegistry {
  readonly #metrics = new Set<ScrapedMetric>();

  registerMetric(metric: ScrapedMetric): void {
    this.#metrics.add(metric);
  }

  async metrics(): Promise<string> {
    const scraped = await Promise.all(Array.from(this.#metrics, (metric) => metric.get()));
    const lines = scraped.flatMap(({ name, help, type, values }) => [
      `# HELP ${name} ${escaped(help)}`,
      `# TYPE ${name} ${type}`,
      ...values.map((sample) => lineOf(name, sample)),
    ]);
    return `${lines.join("\n")}\n`;
  }
}

function lineOf(name: string, { metricName = name, labels, value }: Sample): string {
  const pairs = Object.entries(labels).map(
    ([key, text]) => `${key}="${escaped(text).replaceAll('"', '\\"')}"`,
  );
  return `${metricName}{${pairs.join(",")}} ${String(value).replace("Infinity", "Inf")}`;
}

function escaped(text: string): string {
  return text.replaceAll("\\", "\\\\").replaceAll("\n", "\\n");
}
