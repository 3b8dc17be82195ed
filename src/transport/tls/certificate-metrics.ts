// When the certificates expire, for the etcd server and the SQL server.
import { type Series, scrapedMetric } from "../../base/scraped-metric.js";

export interface CertificateExpiry {
  /** Such as `peer` or `client-ca`. */
  readonly use: string;
  /** In milliseconds since 1970. */
  readonly at: number;
  readonly isSoon: boolean;
}

/** `registry` is that of prom-client. */
export function addCertificateMetrics(
  registry: { registerMetric(metric: object): void },
  read: () => readonly CertificateExpiry[],
): void {
  const gauges = (name: string, help: string, values: () => Series<number>[]): void =>
    registry.registerMetric(scrapedMetric(name, help, "gauge", values));
  gauges("synod_certificate_expiry_timestamp_seconds", "When each certificate in use expires.", () =>
    read().map(({ use, at }) => ({ labels: { use }, value: at / 1000 })),
  );
  gauges(
    "synod_certificates_expiring",
    "Certificates in use that expire within 30 days, or have expired.",
    () => [{ labels: {}, value: read().filter(({ isSoon }) => isSoon).length }],
  );
}
