// Metrics of leases, with etcd's names.
import type { LeaseTimes } from "../../kv/expiry/lease-times.js";
import type { ScrapedMetrics } from "./scraped-metrics.js";

export function addLeaseMetrics(metrics: ScrapedMetrics, leases: LeaseTimes): void {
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
