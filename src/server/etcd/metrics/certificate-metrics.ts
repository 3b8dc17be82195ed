// When the certificates expire, for the etcd server and the SQL server.
import type { ScrapedMetrics } from "./scraped-metrics.js";

export interface CertificateExpiry {
  /** Such as `peer` or `client-ca`. */
  readonly use: string;
  /** In milliseconds since 1970. */
  readonly at: number;
  readonly isSoon: boolean;
}

export function addCertificateMetrics(
  metrics: ScrapedMetrics,
  read: () => readonly CertificateExpiry[],
): void {
  metrics.gauges("synod_certificate_expiry_timestamp_seconds", "When each certificate in use expires.", () =>
    read().map(({ use, at }) => ({ labels: { use }, value: at / 1000 })),
  );
  metrics.gauge(
    "synod_certificates_expiring",
    "Certificates in use that expire within 30 days, or have expired.",
    () => read().filter(({ isSoon }) => isSoon).length,
  );
}
