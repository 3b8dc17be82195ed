// A metric whose values are read when somebody scrapes them, in the form that the registry of prom-client expects.
// prom-client itself is not needed for that.
import type { Distribution } from "./histogram.js";

/** One value of a metric. */
export interface Series<Value> {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: Value;
}

/** The samples of a histogram have names of their own. */
export interface Sample extends Series<number> {
  readonly metricName?: string;
}

export interface ScrapedMetric {
  /** The registry removes `_total` from it for OpenMetrics. */
  name: string;
  readonly type: string;
  get(): Promise<{ name: string; help: string; type: string; values: readonly Sample[] }>;
  /** Does nothing, because the values belong to someone else. */
  reset(): void;
}

export function scrapedMetric(
  name: string,
  help: string,
  type: "gauge" | "counter",
  read: () => readonly Series<number>[],
): ScrapedMetric {
  return {
    name,
    type,
    async get() {
      return { name: this.name, help, type, values: read() };
    },
    reset() {},
  };
}

export function scrapedHistogram(
  name: string,
  help: string,
  read: () => readonly Series<Distribution>[],
): ScrapedMetric {
  const type = "histogram";
  return {
    name,
    type,
    async get() {
      return { name, help, type, values: read().flatMap((series) => bucketsOf(name, series)) };
    },
    reset() {},
  };
}

/** The same metric, for values that have to be fetched before each scrape. */
export function afterRefresh(metric: ScrapedMetric, refresh: () => Promise<unknown>): ScrapedMetric {
  return {
    ...metric,
    async get() {
      await refresh();
      return metric.get.call(this);
    },
  };
}

/** Each bucket includes all lower ones. */
function bucketsOf(name: string, { labels, value }: Series<Distribution>): Sample[] {
  const { bounds, counts, sum } = value;
  let count = 0;
  const buckets = counts.map((more, i) => {
    count += more;
    const le = i < bounds.length ? String(bounds[i]) : "+Inf";
    return { metricName: `${name}_bucket`, labels: { ...labels, le }, value: count };
  });
  return [
    ...buckets,
    { metricName: `${name}_sum`, labels, value: sum },
    { metricName: `${name}_count`, labels, value: count },
  ];
}
