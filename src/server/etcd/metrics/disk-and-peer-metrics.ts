// Metrics of a member's disk and network, with etcd's names.
import type { Distribution } from "../../../base/histogram.js";
import type { ReplicaMeasurements } from "../../../library/for-products/replicas.js";
import type { ScrapedMetrics } from "./scraped-metrics.js";

export function addDiskMetrics(
  metrics: ScrapedMetrics,
  measurements: () => ReplicaMeasurements,
  commits: Distribution,
): void {
  metrics.histogram(
    "etcd_disk_wal_fsync_duration_seconds",
    "Time spent waiting for the log to be synced to disk.",
    () => measurements().logSyncs,
  );
  metrics.histogram(
    "etcd_disk_backend_commit_duration_seconds",
    "Time spent committing the store to disk.",
    () => commits,
  );
}

/** `memberId` converts a replica id to etcd's notation. */
export function addPeerMetrics(
  metrics: ScrapedMetrics,
  measurements: () => ReplicaMeasurements,
  memberId: (id: number) => string,
): void {
  const network = "etcd_network_peer";
  const peers = () => measurements().peers;
  metrics.counters(`${network}_sent_bytes_total`, "Bytes sent to members.", ["To"], () =>
    peers().map(({ id, sentBytes }) => ({ labels: { To: memberId(id) }, value: sentBytes })),
  );
  metrics.counters(`${network}_received_bytes_total`, "Bytes received from members.", ["From"], () =>
    peers().map(({ id, receivedBytes }) => ({ labels: { From: memberId(id) }, value: receivedBytes })),
  );
  metrics.counters(`${network}_sent_failures_total`, "Messages that could not be sent.", ["To"], () =>
    peers().map(({ id, failedSends }) => ({ labels: { To: memberId(id) }, value: failedSends })),
  );
  metrics.histograms(`${network}_round_trip_time_seconds`, "Round-trip times to members.", () =>
    peers().map(({ id, roundTrips }) => ({ labels: { To: memberId(id) }, value: roundTrips })),
  );
}
