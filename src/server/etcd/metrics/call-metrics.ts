// Metrics of client calls, with the names and labels of gRPC's Go middleware. Every method has every code from the
// start, because an alert on a rate misses the first event of a counter that did not exist before.
import type { Dispatch, MethodCounts } from "../calls/dispatch.js";
import type { ScrapedMetrics } from "./scraped-metrics.js";

/** Indexed by code. */
const CODE_NAMES = [
  "OK",
  "Canceled",
  "Unknown",
  "InvalidArgument",
  "DeadlineExceeded",
  "NotFound",
  "AlreadyExists",
  "PermissionDenied",
  "ResourceExhausted",
  "FailedPrecondition",
  "Aborted",
  "OutOfRange",
  "Unimplemented",
  "Internal",
  "Unavailable",
  "DataLoss",
  "Unauthenticated",
];

const LABEL_NAMES = ["grpc_type", "grpc_service", "grpc_method"];

/** The methods whose durations etcd also reports itself, and its names for them. */
const REQUEST_TYPES = {
  "KV/Range": "Range",
  "KV/Put": "Put",
  "KV/DeleteRange": "DeleteRange",
  "KV/Txn": "Txn",
  "KV/Compact": "Compaction",
  "Lease/LeaseGrant": "LeaseGrant",
  "Lease/LeaseRevoke": "LeaseRevoke",
  "Maintenance/Alarm": "Alarm",
};

export function addCallMetrics(metrics: ScrapedMetrics, dispatch: Dispatch): void {
  const methods = [...dispatch.counts.values()].map((counts) => ({ counts, labels: labelsOf(counts) }));
  metrics.counters("grpc_server_started_total", "Calls started.", LABEL_NAMES, () =>
    methods.map(({ counts, labels }) => ({ labels, value: counts.started })),
  );
  metrics.counters(
    "grpc_server_handled_total",
    "Calls completed, by status code.",
    [...LABEL_NAMES, "grpc_code"],
    () =>
      methods.flatMap(({ counts, labels }) =>
        CODE_NAMES.map((name, code) => ({
          labels: { ...labels, grpc_code: name },
          value: counts.ended.get(code) ?? 0,
        })),
      ),
  );
  metrics.histograms("grpc_server_handling_seconds", "Duration of calls.", () =>
    methods.map(({ counts, labels }) => ({ labels, value: counts.seconds })),
  );
  metrics.histograms(
    "etcd_server_request_duration_seconds",
    "Duration of requests, by type and outcome.",
    () =>
      Object.entries(REQUEST_TYPES).flatMap(([method, type]) => {
        const { succeeded, failed } = dispatch.counts.get(`/etcdserverpb.${method}`)!;
        return [
          { labels: { success: "true", type }, value: succeeded },
          { labels: { success: "false", type }, value: failed },
        ];
      }),
  );
  const sum = (read: (counts: MethodCounts) => number) => () =>
    methods.reduce((total, { counts }) => total + read(counts), 0);
  const bytes = "etcd_network_client_grpc";
  metrics.counter(
    `${bytes}_received_bytes_total`,
    "Bytes received in requests.",
    sum((counts) => counts.receivedBytes),
  );
  metrics.counter(
    `${bytes}_sent_bytes_total`,
    "Bytes sent in responses.",
    sum((counts) => counts.sentBytes),
  );
}

const TYPE_NAMES = { unary: "unary", serverStream: "server_stream", exchange: "bidi_stream" } as const;

function labelsOf({ path, kind }: MethodCounts): Record<string, string> {
  const [, service, method] = path.split("/");
  return { grpc_type: TYPE_NAMES[kind], grpc_service: service!, grpc_method: method! };
}
