// Metrics whose values are read only when somebody scrapes them, so that updating them costs nothing.
import { Counter, Gauge, type Metric, type Registry } from "prom-client";
import type { Distribution } from "../../../base/histogram.js";
import { type Series, scrapedHistogram, scrapedMetric } from "../../../base/scraped-metric.js";

type Labels = Readonly<Record<string, string>>;

export class ScrapedMetrics {
  readonly #registry: Registry;

  constructor(registry: Registry) {
    this.#registry = registry;
  }

  gauge(name: string, help: string, read: () => number): void {
    new Gauge({
      name,
      help,
      registers: [this.#registry],
      collect() {
        this.set(read());
      },
    });
  }

  /** Adds a gauge for each value of the labels. */
  gauges(name: string, help: string, read: () => readonly Series<number>[]): void {
    this.#registry.registerMetric(scrapedMetric(name, help, "gauge", read) as unknown as Metric);
  }

  counter(name: string, help: string, read: () => number): void {
    this.counters(name, help, [], () => [{ labels: {}, value: read() }]);
  }

  /** Adds a counter for each value of the labels. */
  counters(
    name: string,
    help: string,
    labelNames: readonly string[],
    read: () => readonly Series<number>[],
  ): void {
    new Counter({
      name,
      help,
      labelNames,
      registers: [this.#registry],
      collect() {
        this.reset();
        for (const { labels, value } of read()) this.inc(labels, value);
      },
    });
  }

  histogram(name: string, help: string, read: () => Distribution): void {
    this.histograms(name, help, () => [{ labels: {}, value: read() }]);
  }

  histograms(name: string, help: string, read: () => readonly Series<Distribution>[]): void {
    // prom-client can only set values one at a time, but its registry needs no more of a metric than this.
    this.#registry.registerMetric(scrapedHistogram(name, help, read) as unknown as Metric);
  }

  /** A metric that is always 1 and carries its information in the labels. */
  info(name: string, help: string, labels: Labels): void {
    const gauge = new Gauge({ name, help, labelNames: Object.keys(labels), registers: [this.#registry] });
    gauge.set(labels, 1);
  }
}
