// /metrics in Prometheus' format: etcd's names where they apply, so that its dashboards work, then the process, gRPC
// calls, and `synod_*` for everything else. All values are read on a scrape, so that calls cost nothing.
import { Counter, Registry } from "prom-client";
import {
  ARCHIVE_AGE,
  counterMetric,
  type ReplicaMeasurements,
  STATUS_GAUGES,
} from "../../../library/for-products/replicas.js";
import { AlarmType } from "../../../transport/proto/gen/rpc.js";
import { addCertificateMetrics, type CertificateExpiry } from "../../../transport/tls/certificate-metrics.js";
import type { LeaseTimes } from "../../kv/expiry/lease-times.js";
import { alarmTexts, type BackupStatus } from "../calls/alarms.js";
import type { Dispatch } from "../calls/dispatch.js";
import type { Headers } from "../calls/header.js";
import { type KvReplica, limitsOf } from "../calls/kv-replica.js";
import type { MemberMemory } from "../calls/member-memory.js";
import type { SharedBudget } from "../calls/shared-budget.js";
import { NO_STORE_STATUS, type StoreDisk, type StoreStatus, storeSizeOf } from "../calls/store-status.js";
import { API_VERSION, packageVersion } from "../calls/version.js";
import type { PortCounts } from "../listener/port.js";
import type { ProposalCounts } from "../services/store-calls.js";
import type { WatchService } from "../services/watch-service.js";
import { addCallMetrics } from "./call-metrics.js";
import { addDiskMetrics, addPeerMetrics } from "./disk-and-peer-metrics.js";
import { type Delays, EventLoopDelay, NO_DELAYS } from "./event-loop-delay.js";
import { addProcessMetrics } from "./process-metrics.js";
import { ScrapedMetrics } from "./scraped-metrics.js";

export interface MetricSources {
  readonly name: string;
  readonly headers: Headers;
  readonly replica: KvReplica;
  readonly measurements: () => ReplicaMeasurements;
  readonly dispatch: Dispatch;
  readonly budget: SharedBudget;
  readonly memory: MemberMemory;
  readonly proposals: ProposalCounts;
  readonly watch: Pick<WatchService, "counts" | "pendingEvents">;
  readonly port: PortCounts;
  readonly disk: StoreDisk;
  readonly leases: LeaseTimes;
  readonly certificates: () => readonly CertificateExpiry[];
  readonly backups: BackupStatus | undefined;
}

export class Metrics {
  readonly #registry: Registry;
  readonly #metrics: ScrapedMetrics;
  readonly #sources: MetricSources;
  readonly #replicaCounters = new Map<string, Counter>();
  readonly #eventLoop: EventLoopDelay;
  #leaderChanges = 0;
  /** From the last scrape. */
  #store: StoreStatus;
  /** The size to which the store can grow, in bytes. */
  #limit = 0;
  /** Between the last two scrapes. */
  #delays: Delays;

  constructor(sources: MetricSources) {
    this.#registry = new Registry();
    this.#metrics = new ScrapedMetrics(this.#registry);
    this.#sources = sources;
    this.#store = NO_STORE_STATUS;
    this.#eventLoop = new EventLoopDelay();
    this.#delays = NO_DELAYS;
    let leader = sources.replica.status().leader;
    sources.replica.on("leader", (event) => {
      // As in etcd, losing a leader and finding the same or another one is one change.
      if (event.leader !== 0 && event.leader !== leader) this.#leaderChanges += 1;
      leader = event.leader;
    });
    addProcessMetrics(this.#registry);
    addMemoryMetrics(this.#metrics, sources.memory);
    this.#addEventLoop();
    this.#addServer();
    this.#addStore();
    addLeaseMetrics(this.#metrics, sources.leases);
    this.#addWatches();
    addCallMetrics(this.#metrics, sources.dispatch);
    addDiskMetrics(this.#metrics, sources.measurements, sources.disk.commits);
    addPeerMetrics(this.#metrics, sources.measurements, (id) => sources.headers.memberId(id).toString(16));
    this.#addBorder();
    addCertificateMetrics(this.#registry, sources.certificates);
    if (sources.backups !== undefined) addBackupMetrics(this.#metrics, sources.backups);
  }

  async text(): Promise<{ readonly text: string; readonly contentType: string }> {
    const { replica, disk } = this.#sources;
    const { store, limit } = await storeSizeOf(replica, disk, this.#store);
    this.#store = store;
    this.#limit = limit;
    this.#delays = this.#eventLoop.take();
    for (const [name, value] of Object.entries(replica.status().counters)) {
      this.#replicaCounter(name, value);
    }
    return { text: await this.#registry.metrics(), contentType: this.#registry.contentType };
  }

  close(): void {
    this.#eventLoop.close();
  }

  /** With the names of prom-client, which however counts its resolution of 10 ms as delay. */
  #addEventLoop(): void {
    for (const field of Object.keys(NO_DELAYS) as (keyof Delays)[]) {
      const name = `nodejs_eventloop_lag_${field}_seconds`;
      const help = `Event loop delay since the last scrape: ${field}.`;
      this.#metrics.gauge(name, help, () => this.#delays[field]);
    }
  }

  #addServer(): void {
    const { replica, proposals, name, headers } = this.#sources;
    const status = () => replica.status();
    this.#metrics.gauge("etcd_server_has_leader", "1 when a leader is known.", () =>
      Number(status().leader !== 0),
    );
    this.#metrics.gauge("etcd_server_is_leader", "1 when this member leads.", () =>
      Number(status().role === "leader"),
    );
    this.#metrics.gauge("etcd_server_is_learner", "1 when this member has no vote.", () =>
      Number(replica.isLearner),
    );
    this.#metrics.counter(
      "etcd_server_leader_changes_seen_total",
      "Leader changes seen.",
      () => this.#leaderChanges,
    );
    this.#metrics.gauge(
      "etcd_server_proposals_committed_total",
      "Last slot known to be chosen.",
      () => status().chosenUpTo,
    );
    this.#metrics.gauge(
      "etcd_server_proposals_applied_total",
      "Last slot applied.",
      () => status().appliedUpTo,
    );
    this.#metrics.gauge("etcd_server_proposals_pending", "Commands in progress.", () => proposals.pending);
    this.#metrics.counter(
      "etcd_server_proposals_failed_total",
      "Commands that failed.",
      () => proposals.failed,
    );
    this.#metrics.info("etcd_server_version", "Version of the API served.", { server_version: API_VERSION });
    this.#metrics.info("etcd_server_id", "Id of this member.", {
      server_id: headers.memberId(status().id).toString(16),
    });
    this.#metrics.info("synod_info", "Version and name of this member.", { version: packageVersion(), name });
    const withAlarms = () => ({ ...status(), alarms: alarmTexts(replica, this.#sources.backups) });
    for (const { name, help, read } of STATUS_GAUGES) {
      this.#metrics.gauge(name, help, () => read(withAlarms()));
    }
  }

  #addStore(): void {
    const size = "etcd_mvcc_db_total_size";
    const mvcc = "etcd_debugging_mvcc";
    this.#metrics.gauge(`${size}_in_bytes`, "Size of the store, in bytes.", () => this.#store.size);
    this.#metrics.gauge(
      `${size}_in_use_in_bytes`,
      "Used part of the store, in bytes.",
      () => this.#store.sizeInUse,
    );
    // Alerts compare this with the size of the store, so it has a value without a quota too.
    this.#metrics.gauge(
      "etcd_server_quota_backend_bytes",
      "The quota, or without one the size of the store plus free disk space, in bytes.",
      () => this.#limit,
    );
    this.#metrics.gauge(
      "synod_quota_used_bytes",
      "Bytes that count against the quota; 0 without one.",
      () => {
        const { quota, liveBytes } = limitsOf(this.#sources.replica);
        return quota > 0 ? liveBytes : 0;
      },
    );
    this.#metrics.gauge(
      "synod_writes_suspended",
      "1 during a migration, and while an alarm that a client has raised keeps the cluster from taking writes.",
      () => {
        const limits = limitsOf(this.#sources.replica);
        return Number(
          limits.isMigrating || limits.isRaised(AlarmType.NOSPACE) || limits.isRaised(AlarmType.CORRUPT),
        );
      },
    );
    this.#metrics.gauge(`${mvcc}_keys_total`, "Keys in the store.", () => this.#store.keys);
    this.#metrics.gauge(`${mvcc}_current_revision`, "Current revision.", () => this.#store.revision);
    this.#metrics.gauge(
      `${mvcc}_compact_revision`,
      "Revision up to which the key history is compacted.",
      () => this.#store.compactRevision,
    );
  }

  #addWatches(): void {
    const { watch } = this.#sources;
    const mvcc = "etcd_debugging_mvcc";
    this.#metrics.gauge(`${mvcc}_watcher_total`, "Open watches.", () => watch.counts.open);
    this.#metrics.gauge(
      `${mvcc}_slow_watcher_total`,
      "Watches that still have older events to send.",
      () => watch.counts.behind,
    );
    this.#metrics.gauge(
      `${mvcc}_pending_events_total`,
      "Events that wait for clients to read them.",
      () => watch.pendingEvents,
    );
  }

  #addBorder(): void {
    const { budget, port } = this.#sources;
    this.#metrics.gauge("synod_client_connections", "Open connections.", () => port.open);
    this.#metrics.counter("synod_client_connections_total", "Connections accepted.", () => port.accepted);
    this.#metrics.counter(
      "synod_client_garbage_total",
      "Connections closed because of an unknown protocol.",
      () => port.garbage,
    );
    this.#metrics.counter(
      "synod_client_silent_total",
      "Connections closed because they sent nothing.",
      () => port.silent,
    );
    this.#metrics.counter(
      "synod_client_turned_away_total",
      "Connections refused because of the limit.",
      () => port.turnedAway,
    );
    this.#metrics.gauge("synod_calls", "Calls in progress.", () => budget.calls);
    this.#metrics.gauge(
      "synod_streams",
      "Calls in progress whose clients send a stream.",
      () => budget.streams,
    );
    this.#metrics.gauge(
      "synod_call_bytes",
      "Memory held by calls in progress, in bytes.",
      () => budget.bytes,
    );
    this.#metrics.counter(
      "synod_calls_refused_total",
      "Calls refused because of a limit.",
      () => budget.refused,
    );
  }

  /** The replica's counters are known only after asking for them. */
  #replicaCounter(name: string, value: number): void {
    let counter = this.#replicaCounters.get(name);
    if (counter === undefined) {
      counter = new Counter({ ...counterMetric(name), registers: [this.#registry] });
      this.#replicaCounters.set(name, counter);
    }
    counter.reset();
    counter.inc(value);
  }
}

function addMemoryMetrics(metrics: ScrapedMetrics, memory: MemberMemory): void {
  metrics.gauge("synod_memory_used_bytes", "Resident memory without the page cache.", () => memory.used());
  metrics.gauge(
    "synod_memory_limit_bytes",
    "Memory limit of the container; 0 without one.",
    () => memory.limit,
  );
  metrics.gauge(
    "synod_short_of_memory",
    "1 while requests that add data are refused for lack of memory.",
    () => Number(memory.isShort),
  );
}

function addBackupMetrics(metrics: ScrapedMetrics, backups: BackupStatus): void {
  metrics.gauge(
    "synod_backup_last_success_timestamp_seconds",
    "Time of the cluster's last verified backup, whichever member took it; 0 if none is known.",
    () => backups.lastAt / 1000,
  );
  metrics.gauge(
    "synod_backup_interval_seconds",
    "Time between scheduled backups; infinite during a migration.",
    () => backups.intervalMs / 1000,
  );
  if (backups.archiveAgeMs !== undefined)
    metrics.gauge(ARCHIVE_AGE.name, ARCHIVE_AGE.help, () => (backups.archiveAgeMs ?? 0) / 1000);
}

/** Metrics of leases, with etcd's names. */
function addLeaseMetrics(metrics: ScrapedMetrics, leases: LeaseTimes): void {
  const lease = "etcd_debugging_lease";
  metrics.counter(`${lease}_granted_total`, "Leases granted.", () =>
    leases.counts.ttls.counts.reduce((sum, count) => sum + count, 0),
  );
  metrics.counter(`${lease}_revoked_total`, "Leases revoked or expired.", () => leases.counts.ended);
  metrics.counter(
    `${lease}_renewed_total`,
    "Leases renewed while this member was the leader.",
    () => leases.counts.renewed,
  );
  metrics.histogram(`${lease}_ttl_total`, "TTLs of granted leases, in seconds.", () => leases.counts.ttls);
}
