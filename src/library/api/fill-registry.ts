// Fills a registry of prom-client with the metrics of the replicas in this process. Rule: a metric has a value for each
// replica, told apart by labels, so that several replicas can share a registry.
import type { Distribution } from "../../base/histogram.js";
import {
  afterRefresh,
  type ScrapedMetric,
  type Series,
  scrapedHistogram,
  scrapedMetric,
} from "../../base/scraped-metric.js";
import { ARCHIVE_AGE, counterMetric, STATUS_GAUGES, type StatusGauge } from "../replica/metrics.js";
import type { PeerMeasurements, ReplicaMeasurements, ReplicaStatus } from "../replica/status.js";

/** A `Registry` of prom-client. */
export interface MetricsRegistry {
  registerMetric(metric: never): void;
}

/** The part of an embedded replica that is needed. */
export interface MeasuredReplica {
  /** False once it is closed. */
  isOpen(): boolean;
  /** For a replica in another thread: fetches what the other methods return. Never rejects. */
  refresh?(): Promise<unknown>;
  status(): ReplicaStatus;
  measurements(): ReplicaMeasurements;
  readonly archiveAgeMs?: (() => number | undefined) | undefined;
}

const GAUGES: readonly StatusGauge<ReplicaStatus>[] = [
  {
    name: "synod_has_leader",
    help: "1 while a leader is known.",
    read: (status) => Number(status.leader !== 0),
  },
  {
    name: "synod_is_leader",
    help: "1 while this process leads.",
    read: (status) => Number(status.role === "leader"),
  },
  {
    name: "synod_is_serving",
    help: "1 while this process serves reads.",
    read: (status) => Number(status.isServing),
  },
  { name: "synod_chosen_slot", help: "Last slot known to be chosen.", read: (status) => status.chosenUpTo },
  { name: "synod_applied_slot", help: "Last slot applied.", read: (status) => status.appliedUpTo },
  { name: "synod_log_bytes", help: "Size of the log, in bytes.", read: (status) => status.logBytes },
  ...STATUS_GAUGES,
];

/** Those of a running replica. They must be registered before there are any. */
export const COUNTERS: readonly string[] = [
  "turns",
  "executedCommands",
  "ignoredMessages",
  "fences",
  "fullDisks",
  "droppedForRoom",
  "snapshotPiecesSent",
  "snapshotBytesReceived",
  "snapshotsInstalled",
  "damagedLogReads",
  "scrubbedRecords",
  "scrubbedLogBytes",
  "scrubPasses",
  "faults",
  "badFrames",
  "droppedMessages",
  "refusedHellos",
];

/** The replicas whose metrics a registry has. */
const fleets = new WeakMap<MetricsRegistry, Fleet>();

/** Adds the metrics of `replica` until it is closed. Throws if the registry has other metrics with the same names. */
export function fillRegistry(registry: MetricsRegistry, replica: MeasuredReplica): void {
  const fleet = fleets.get(registry) ?? new Fleet();
  // Again for each replica, because the program may have cleared the registry.
  for (const metric of fleet.metrics) registry.registerMetric(metric as never);
  fleet.add(replica);
  fleets.set(registry, fleet);
}

/** Throws a `TypeError` if `registry` is something else. */
export function checkRegistry(registry: unknown): asserts registry is MetricsRegistry {
  if (typeof (registry as Partial<MetricsRegistry> | null)?.registerMetric === "function") return;
  throw new TypeError("metrics must be a registry of prom-client, such as its `register`");
}

class Fleet {
  #replicas: MeasuredReplica[] = [];
  readonly metrics: readonly ScrapedMetric[];

  constructor() {
    const peers = (read: (peer: PeerMeasurements) => number) => () => this.#ofPeers(read);
    this.metrics = [
      ...GAUGES.map(({ name, help, read }) => scrapedMetric(name, help, "gauge", () => this.#ofStatus(read))),
      ...COUNTERS.map((counter) => {
        const { name, help } = counterMetric(counter);
        const read = ({ counters }: ReplicaStatus) => counters[counter] ?? 0;
        return scrapedMetric(name, help, "counter", () => this.#ofStatus(read));
      }),
      scrapedMetric(ARCHIVE_AGE.name, ARCHIVE_AGE.help, "gauge", () =>
        this.#each(({ archiveAgeMs }, labels) => {
          const ms = archiveAgeMs?.();
          return ms === undefined ? [] : [{ labels, value: ms / 1000 }];
        }),
      ),
      scrapedHistogram("synod_log_sync_seconds", "Time spent waiting for the log to be synced to disk.", () =>
        this.#each(({ measurements }, labels) => [{ labels, value: measurements().logSyncs }]),
      ),
      scrapedMetric(
        "synod_peer_sent_bytes_total",
        "Bytes sent to peers.",
        "counter",
        peers((peer) => peer.sentBytes),
      ),
      scrapedMetric(
        "synod_peer_received_bytes_total",
        "Bytes received from peers.",
        "counter",
        peers((peer) => peer.receivedBytes),
      ),
      scrapedMetric(
        "synod_peer_failed_sends_total",
        "Messages that could not be sent.",
        "counter",
        peers((peer) => peer.failedSends),
      ),
      scrapedHistogram("synod_peer_round_trip_seconds", "Round-trip times to peers.", () =>
        this.#ofPeers((peer): Distribution => peer.roundTrips),
      ),
    ].map((metric) =>
      afterRefresh(metric, () => Promise.all(this.#open.map((replica) => replica.refresh?.()))),
    );
  }

  add(replica: MeasuredReplica): void {
    this.#replicas = [...this.#open, replica];
  }

  get #open(): MeasuredReplica[] {
    return this.#replicas.filter((replica) => replica.isOpen());
  }

  #each<T>(read: (replica: MeasuredReplica, labels: Series<T>["labels"]) => Series<T>[]): Series<T>[] {
    return this.#open.flatMap((replica) => {
      const { clusterId, id } = replica.status();
      return read(replica, { cluster: clusterId, replica: String(id) });
    });
  }

  #ofStatus(read: (status: ReplicaStatus) => number): Series<number>[] {
    return this.#each((replica, labels) => [{ labels, value: read(replica.status()) }]);
  }

  #ofPeers<T>(read: (peer: PeerMeasurements) => T): Series<T>[] {
    return this.#each((replica, labels) =>
      replica.measurements().peers.map((peer) => ({
        labels: { ...labels, peer: String(peer.id) },
        value: read(peer),
      })),
    );
  }
}
