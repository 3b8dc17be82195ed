// Settings of etcd 3.4 to 3.7 that Synod does not have. With them, flags, files and environments made for etcd also
// work for Synod: some values have no meaning here, the others are reported or refused.

/**
 * `ignored`: only affects another setting. `noEffect`: Synod does not need it, and nothing is lost. `missing`: the
 * member runs without the requested feature. `refused`: the member does not start, because it would be less secure, or
 * its cluster or data would differ from what was requested.
 */
export type Outcome = "ignored" | "noEffect" | "missing" | "refused";

export interface EtcdSetting {
  readonly outcome: Outcome;
  /**
   * Values that request nothing: etcd's defaults, and what Synod does anyway. An empty value never requests anything.
   */
  readonly idle: readonly string[];
  /** The explanation for other values. */
  readonly reason: string;
}

interface Group {
  readonly outcome: Outcome;
  readonly reason: string;
  /** The idle values of each setting, separated by |. */
  readonly settings: Readonly<Record<string, string>>;
}

const OFF = "false";
const ON = "true";
const EITHER = "true|false";

const GROUPS: readonly Group[] = [
  {
    outcome: "refused",
    reason: "this kind of discovery is not supported; use --discover with a DNS name, or --initial-cluster",
    settings: { discovery: "", "discovery-endpoints": "", "discovery-token": "", "discovery-srv": "" },
  },
  {
    outcome: "refused",
    reason: "the log is always stored in --data-dir; remove this setting",
    settings: { "wal-dir": "" },
  },
  {
    outcome: "refused",
    reason: "not supported; to create a new cluster from a backup, use synod snapshot restore",
    settings: { "force-new-cluster": OFF },
  },
  {
    outcome: "refused",
    reason: "proxy mode is not supported; remove this setting",
    settings: { proxy: "off" },
  },
  {
    outcome: "refused",
    reason:
      "the host names in requests are not checked; remove this setting and expose the ports only to a network you trust",
    settings: { "host-whitelist": "*" },
  },
  {
    outcome: "missing",
    reason: "Synod has no v2 API",
    settings: { "enable-v2": OFF, "experimental-enable-v2v3": "" },
  },
  {
    outcome: "missing",
    reason: "use Node.js's own profiler instead (node --inspect)",
    settings: { "enable-pprof": OFF },
  },
  {
    outcome: "missing",
    reason: "Synod does not send traces",
    settings: { "enable-distributed-tracing": OFF, "experimental-enable-distributed-tracing": OFF },
  },
  {
    outcome: "missing",
    reason: "logs go to standard error; redirect them in the shell or the service manager",
    settings: {
      "log-outputs": "default|stderr|systemd/journal",
      "log-output": "default|stderr",
      "enable-log-rotation": OFF,
    },
  },
  {
    outcome: "missing",
    reason: "use --log-level debug instead",
    settings: { "log-package-levels": "" },
  },
  {
    outcome: "missing",
    reason: "browsers cannot call the server from pages of other origins",
    settings: { cors: "*" },
  },
  {
    outcome: "missing",
    reason: "memory is not locked; disable swap instead",
    settings: { "memory-mlock": OFF, "experimental-memory-mlock": OFF },
  },
  {
    outcome: "noEffect",
    reason: "Synod decides by itself when to write snapshots and how much of the log to keep",
    settings: {
      "snapshot-count": "10000|100000",
      "max-snapshots": "5",
      "max-wals": "5",
      "snapshot-catchup-entries": "5000",
      "experimental-snapshot-catchup-entries": "5000",
      "experimental-snapshot-catch-up-entries": "5000",
    },
  },
  {
    outcome: "noEffect",
    reason: "Synod's store works differently and has no such setting",
    settings: {
      "backend-batch-interval": "0s",
      "backend-batch-limit": "0",
      "backend-bbolt-freelist-type": "map|array",
      "bootstrap-defrag-threshold-megabytes": "0",
      "experimental-backend-bbolt-freelist-type": "map|array",
      "experimental-bootstrap-defrag-threshold-megabytes": "0",
      "experimental-txn-mode-write-with-shared-buffer": EITHER,
      "compaction-batch-limit": "0|1000",
      "compaction-sleep-interval": "0s|10ms",
      "experimental-compaction-batch-limit": "0|1000",
      "experimental-compaction-sleep-interval": "0s|10ms",
      "experimental-stop-grpc-service-on-defrag": OFF,
    },
  },
  {
    outcome: "noEffect",
    reason: "Synod's elections and peer connections do not need it",
    settings: {
      "pre-vote": ON,
      "initial-election-tick-advance": ON,
      "strict-reconfig-check": EITHER,
      "raft-read-timeout": "5s",
      "raft-write-timeout": "5s",
      "max-learners": "1",
      "experimental-max-learners": "1",
      "experimental-wait-cluster-ready-timeout": "5s",
      "experimental-set-member-localaddr": OFF,
      "downgrade-check-time": "5s",
      "experimental-downgrade-check-time": "5s",
      "v2-deprecation": "not-yet|write-only|write-only-skip-check|write-only-drop-data|gone",
    },
  },
  {
    outcome: "noEffect",
    reason: "these properties of client connections cannot be changed",
    settings: {
      "max-concurrent-streams": "4294967295",
      "socket-reuse-port": OFF,
      "socket-reuse-address": EITHER,
      "socket-options": OFF,
      "grpc-additional-server-options": "",
    },
  },
  {
    outcome: "noEffect",
    reason: "members always compare their states while running",
    settings: {
      "corrupt-check-time": "0s",
      "experimental-corrupt-check-time": "0s",
      "compact-hash-check-time": "1m|1m0s",
      "experimental-compact-hash-check-time": "1m|1m0s",
      "experimental-initial-corrupt-check": EITHER,
      "experimental-compact-hash-check-enabled": EITHER,
    },
  },
  {
    outcome: "noEffect",
    reason: "Synod has no feature gates, except that it follows LeaseCheckpoint",
    settings: {
      "feature-gates":
        "InitialCorruptCheck=true|CompactHashCheck=true|LeaseCheckpoint=true|LeaseCheckpoint=false|LeaseCheckpointPersist=true",
    },
  },
  {
    outcome: "noEffect",
    reason: "slow requests are visible in the metrics, not in the log",
    settings: {
      "warning-apply-duration": "100ms",
      "experimental-warning-apply-duration": "100ms",
      "warning-unary-request-duration": "300ms",
      "experimental-warning-unary-request-duration": "300ms",
    },
  },
  {
    outcome: "noEffect",
    reason: "Synod never connects to its own client port",
    settings: { "client-cert-file": "", "client-key-file": "" },
  },
  {
    outcome: "noEffect",
    reason: "writes are always synced to disk",
    settings: { "unsafe-no-fsync": OFF },
  },
  {
    outcome: "ignored",
    reason: "",
    settings: {
      // These take effect under their current names: see `RENAMED`.
      debug: OFF,
      "experimental-enable-lease-checkpoint": OFF,
      "experimental-peer-skip-client-san-verification": OFF,
      "experimental-watch-progress-notify-interval": "",
      // Checkpoints are always stored.
      "experimental-enable-lease-checkpoint-persist": OFF,
      // These belong to discovery, the proxy, traces and log files.
      "self-signed-cert-validity": "",
      "discovery-fallback": "",
      "discovery-proxy": "",
      "discovery-srv-name": "",
      "discovery-dial-timeout": "",
      "discovery-request-timeout": "",
      "discovery-keepalive-time": "",
      "discovery-keepalive-timeout": "",
      "discovery-insecure-transport": ON,
      "discovery-insecure-skip-tls-verify": OFF,
      "discovery-cert": "",
      "discovery-key": "",
      "discovery-cacert": "",
      "discovery-user": "",
      "discovery-password": "",
      "discovery-config": "",
      "proxy-failure-wait": "",
      "proxy-refresh-interval": "",
      "proxy-dial-timeout": "",
      "proxy-write-timeout": "",
      "proxy-read-timeout": "",
      "distributed-tracing-address": "",
      "experimental-distributed-tracing-address": "",
      "distributed-tracing-service-name": "",
      "experimental-distributed-tracing-service-name": "",
      "distributed-tracing-instance-id": "",
      "experimental-distributed-tracing-instance-id": "",
      "distributed-tracing-sampling-rate": "",
      "experimental-distributed-tracing-sampling-rate": "",
      "log-rotation-config-json": "",
      "disable-log-sampling": OFF,
      // There is only one logger, and the metrics always include histograms.
      logger: "",
      metrics: "",
    },
  },
];

/** The current names of settings that etcd has renamed. `debug: true` has become `log-level: debug`. */
export const RENAMED: ReadonlyMap<string, string> = new Map([
  ["experimental-enable-lease-checkpoint", "enable-lease-checkpoint"],
  ["experimental-peer-skip-client-san-verification", "peer-skip-client-san-verification"],
  ["experimental-watch-progress-notify-interval", "watch-progress-notify-interval"],
]);

export const ETCD_SETTINGS: ReadonlyMap<string, EtcdSetting> = new Map(
  GROUPS.flatMap(({ outcome, reason, settings }) =>
    Object.entries(settings).map(([name, idle]): [string, EtcdSetting] => [
      name,
      { outcome, reason, idle: idle.split("|") },
    ]),
  ),
);

/** Whether the flag can be given without a value, as Go's boolean flags can. */
export function isSwitch({ idle }: EtcdSetting): boolean {
  return idle.includes(OFF) || idle.includes(ON);
}
