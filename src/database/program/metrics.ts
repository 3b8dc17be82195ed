// The metrics of a database, beside those of its replica. Several databases in a process can share a registry.
import {
  type ScrapedMetric,
  type Series,
  scrapedHistogram,
  scrapedMetric,
} from "../../base/scraped-metric.js";
import type { MetricsRegistry } from "../../library/for-products/replicas.js";
import type { Context } from "../replica/sessions/context.js";

const fleets = new WeakMap<MetricsRegistry, Fleet>();

/** They stay until the database is closed. */
export function addSqlMetrics(registry: MetricsRegistry, context: Context): void {
  const fleet = fleets.get(registry) ?? new Fleet();
  for (const metric of fleet.metrics) registry.registerMetric(metric as never);
  fleet.add(context);
  fleets.set(registry, fleet);
}

class Fleet {
  #contexts: Context[] = [];
  readonly metrics: readonly ScrapedMetric[] = [
    scrapedMetric(
      "synod_sql_statements_total",
      "Statements that SQLite has run on this replica.",
      "counter",
      () => this.#each(({ observations }) => observations.statements),
    ),
    scrapedMetric(
      "synod_sql_errors_total",
      "Statements and commits that have failed, by code.",
      "counter",
      () =>
        this.#each(({ observations }) => observations.errors).flatMap(({ labels, value: errors }) =>
          Array.from(errors, ([code, value]) => ({ labels: { ...labels, code }, value })),
        ),
    ),
    scrapedHistogram(
      "synod_sql_statement_seconds",
      "Time of a statement in SQLite, without the wait for the write lock or for other replicas.",
      () => this.#each(({ observations }) => observations.statementSeconds),
    ),
    scrapedHistogram("synod_sql_lock_wait_seconds", "Time until a writer got the write lock.", () =>
      this.#each(({ observations }) => observations.lockWaitSeconds),
    ),
    scrapedMetric("synod_sql_file_bytes", "Size of the database, with its free pages.", "gauge", () =>
      this.#each(({ pages }) => pages.current.size, this.#open.filter(hasFile)),
    ),
  ];

  add(context: Context): void {
    this.#contexts = [...this.#open, context];
  }

  get #open(): Context[] {
    return this.#contexts.filter(({ replica }) => replica.isOpen);
  }

  #each<T>(read: (context: Context) => T, contexts = this.#open): Series<T>[] {
    return contexts.map((context) => {
      const { clusterId, id } = context.replica.status();
      return { labels: { cluster: clusterId, replica: String(id) }, value: read(context) };
    });
  }
}

function hasFile({ replica, refusalOfWitness }: Context): boolean {
  return replica.isReadable && refusalOfWitness === null;
}
