// The metrics of a database, beside those of its replica. Several databases in a process can share a registry.
import {
  afterRefresh,
  type ScrapedMetric,
  type Series,
  scrapedHistogram,
  scrapedMetric,
} from "../../base/scraped-metric.js";
import { inTime } from "../../base/wait.js";
import type { MetricsRegistry } from "../../library/for-products/replicas.js";
import { fillRegistry } from "../../library/for-products/threads.js";
import type { SqlMeasurements } from "../border/calls.js";
import { Observations, type SqlCounts, sumOfCounts } from "../tasks/observations.js";
import type { ProgramSide } from "./program-side.js";
import type { RemoteReplica } from "./remote-replica.js";

const fleets = new WeakMap<MetricsRegistry, Fleet>();

/** If the replica's thread takes longer, a scrape gets the last values. */
const REFRESH_TIMEOUT_MS = 1000;

/** They stay until the database is closed. */
export function addMetrics(registry: MetricsRegistry, program: ProgramSide): void {
  const { replica } = program;
  const database = new MeasuredDatabase(program);
  fillRegistry(registry, {
    isOpen: () => replica.isOpen,
    refresh: () => database.refresh(),
    status: () => replica.status(),
    measurements: () => replica.remote.readings.measurements,
    archiveAgeMs: () => database.ofReplica.archiveAgeMs,
  });
  const fleet = fleets.get(registry) ?? new Fleet();
  for (const metric of fleet.metrics) registry.registerMetric(metric as never);
  fleet.add(database);
  fleets.set(registry, fleet);
}

class MeasuredDatabase {
  readonly replica: RemoteReplica;
  readonly #ofQuickReads: Observations;
  /** All metrics of a scrape share it. It stays set for as long as the replica's thread has not answered. */
  #refreshing: Promise<unknown> | null = null;
  ofReplica: SqlMeasurements = {
    counts: new Observations().counts,
    fileBytes: null,
    archiveAgeMs: undefined,
    lockHeldMs: 0,
    backups: null,
  };

  constructor({ replica, quickReads }: ProgramSide) {
    this.replica = replica;
    this.#ofQuickReads = quickReads.observations;
  }

  get counts(): SqlCounts {
    return sumOfCounts(this.#ofQuickReads, this.ofReplica.counts);
  }

  refresh(): Promise<unknown> {
    this.#refreshing ??= inTime(this.replica.clock, REFRESH_TIMEOUT_MS, this.#measure());
    return this.#refreshing;
  }

  async #measure(): Promise<void> {
    const { port } = this.replica;
    try {
      this.ofReplica = await port.ask("measure");
    } catch (error) {
      // Otherwise the database has been closed, and has no metrics any more.
      if (port.isOpen) this.replica.report("the metrics of the database could not be read", error);
    }
    this.#refreshing = null;
  }
}

class Fleet {
  #databases: MeasuredDatabase[] = [];
  readonly metrics: readonly ScrapedMetric[] = [
    scrapedMetric(
      "synod_sql_statements_total",
      "Statements that SQLite has run on this replica.",
      "counter",
      () => this.#each(({ counts }) => counts.statements),
    ),
    scrapedMetric(
      "synod_sql_errors_total",
      "Statements and commits that have failed, by code.",
      "counter",
      () =>
        this.#each(({ counts }) => counts.errors).flatMap(({ labels, value: errors }) =>
          Array.from(errors, ([code, value]) => ({ labels: { ...labels, code }, value })),
        ),
    ),
    scrapedHistogram(
      "synod_sql_statement_seconds",
      "Time of a statement in SQLite, without the wait for the write lock or for other replicas.",
      () => this.#each(({ counts }) => counts.statementSeconds),
    ),
    scrapedHistogram("synod_sql_lock_wait_seconds", "Time until a writer got the write lock.", () =>
      this.#each(({ counts }) => counts.lockWaitSeconds),
    ),
    scrapedMetric("synod_sql_file_bytes", "Size of the database, with its free pages.", "gauge", () =>
      this.#each(({ ofReplica }) => ofReplica.fileBytes!, this.#open.filter(hasFile)),
    ),
    scrapedMetric(
      "synod_sql_lock_held_seconds",
      "For how long this replica has kept other writers out; 0 if it does not.",
      "gauge",
      () => this.#each(({ ofReplica }) => ofReplica.lockHeldMs / 1000),
    ),
    scrapedMetric(
      "synod_backup_last_success_timestamp_seconds",
      "Time of the cluster's last verified backup, whichever replica took it; 0 if none is known.",
      "gauge",
      () => this.#each(({ ofReplica }) => ofReplica.backups!.lastAt / 1000, this.#open.filter(hasBackups)),
    ),
    scrapedMetric("synod_backup_interval_seconds", "Time between scheduled backups.", "gauge", () =>
      this.#each(({ ofReplica }) => ofReplica.backups!.intervalMs / 1000, this.#open.filter(hasBackups)),
    ),
  ].map((metric) =>
    afterRefresh(metric, () => Promise.all(this.#open.map((database) => database.refresh()))),
  );

  add(database: MeasuredDatabase): void {
    this.#databases = [...this.#open, database];
  }

  get #open(): MeasuredDatabase[] {
    return this.#databases.filter(({ replica }) => replica.isOpen);
  }

  #each<T>(read: (database: MeasuredDatabase) => T, databases = this.#open): Series<T>[] {
    return databases.map((database) => {
      const { clusterId, id } = database.replica.status();
      return { labels: { cluster: clusterId, replica: String(id) }, value: read(database) };
    });
  }
}

function hasBackups({ ofReplica }: MeasuredDatabase): boolean {
  return ofReplica.backups !== null;
}

function hasFile({ ofReplica }: MeasuredDatabase): boolean {
  return ofReplica.fileBytes !== null;
}
