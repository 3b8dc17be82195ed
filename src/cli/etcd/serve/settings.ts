// The settings of `synod serve`, with etcd's names and their defaults. Each can be a flag, an environment variable, or
// an entry in the file.

import type { Given, Setting } from "../../daemon/settings.js";
import {
  BACKUP_SETTINGS,
  DISCOVERY_SETTINGS,
  LOG_SETTINGS,
  TLS_SETTINGS,
} from "../../daemon/shared-settings.js";

export const SETTINGS = [
  {
    name: "name",
    placeholder: "name",
    description: "name of this member; with --discover, the host name by default",
    standard: "default",
  },
  {
    name: "data-dir",
    placeholder: "dir",
    description: "data directory (default: <name>.synod)",
    standard: "",
  },
  {
    name: "listen-client-urls",
    placeholder: "urls",
    description: "URLs to listen on for clients",
    standard: "http://localhost:2379",
  },
  {
    name: "listen-client-http-urls",
    placeholder: "urls",
    description: "URLs for everything but gRPC; the client URLs then serve only gRPC",
    standard: "",
  },
  {
    name: "advertise-client-urls",
    placeholder: "urls",
    description: "URLs to advertise to clients (default: --listen-client-urls)",
    standard: "",
  },
  {
    name: "listen-peer-urls",
    placeholder: "urls",
    description: "URLs to listen on for the other members (default: --initial-advertise-peer-urls)",
    standard: "",
  },
  {
    name: "initial-advertise-peer-urls",
    placeholder: "urls",
    description: "URLs at which the other members reach this one (default: its URL in --initial-cluster)",
    standard: "",
  },
  {
    name: "initial-cluster",
    placeholder: "members",
    description: "all members of the cluster, as name=url,name=url,... (default: only this one)",
    standard: "",
  },
  {
    name: "initial-cluster-token",
    placeholder: "token",
    description: "distinguishes clusters that have the same members",
    standard: "synod-cluster",
  },
  {
    name: "initial-cluster-state",
    placeholder: "state",
    description: "new, or existing to join a running cluster",
    standard: "new",
  },
  {
    name: "discover",
    placeholder: "hosts",
    description:
      "in place of --initial-cluster: a DNS name or addresses at which the members find each other",
    standard: "",
  },
  ...DISCOVERY_SETTINGS,
  {
    name: "quorum-accept",
    placeholder: "number",
    description: "for a new cluster: how many members must have a write on disk (default: a majority)",
    standard: "",
    isNumber: true,
  },
  {
    name: "quorum-prepare",
    placeholder: "number",
    description: "for a new cluster: how many members must agree to a new leader (default: a majority)",
    standard: "",
    isNumber: true,
  },
  {
    name: "witness",
    placeholder: "name",
    description: "for a new cluster: the member that only votes, and neither has data nor serves clients",
    standard: "",
  },
  {
    name: "cluster-client-urls",
    placeholder: "members",
    description: "client URLs of the other members, as name=url,name=url,..., for the member list",
    standard: "",
  },
  {
    name: "heartbeat-interval",
    placeholder: "ms",
    description: "milliseconds between heartbeats from the leader",
    standard: "100",
    isNumber: true,
  },
  {
    name: "election-timeout",
    placeholder: "ms",
    description:
      "milliseconds without a heartbeat before another member may become leader; at least five heartbeats",
    standard: "500",
    isNumber: true,
  },
  {
    name: "leader-lease",
    placeholder: "length",
    description:
      "for the whole cluster: the leader answers reads alone, with a lease such as 500ms (default: off)",
    standard: "",
  },
  {
    name: "leader-lease-drift",
    placeholder: "share",
    description: "maximum drift of a member's clock to tolerate, in either direction (default: 10%)",
    standard: "",
  },
  {
    name: "leader-priority",
    placeholder: "number",
    description: "from 0 to 1000; leadership moves to the member with the highest (default: 0)",
    standard: "",
    isNumber: true,
  },
  {
    name: "auto-compaction-mode",
    placeholder: "mode",
    description: "how --auto-compaction-retention is measured: periodic (by time) or revision",
    standard: "periodic",
  },
  {
    name: "auto-compaction-retention",
    placeholder: "length",
    description:
      "how much history to keep: hours, a duration such as 30m, or a number of revisions; 0 keeps everything",
    standard: "0",
  },
  ...BACKUP_SETTINGS,
  {
    name: "listen-metrics-urls",
    placeholder: "urls",
    description: "additional URLs that serve /metrics and /health",
    standard: "",
  },
  {
    name: "enable-grpc-gateway",
    placeholder: "value",
    description: "also serve the API as JSON over HTTP, at /v3/...",
    standard: "true",
    isSwitch: true,
  },
  {
    name: "enable-lease-checkpoint",
    placeholder: "value",
    description: "keep the remaining time of leases across leader changes and restarts",
    standard: "false",
    isSwitch: true,
  },
  {
    name: "max-request-bytes",
    placeholder: "bytes",
    description: "largest request to accept, in bytes, up to 10 MiB",
    standard: "1572864",
    isNumber: true,
  },
  {
    name: "quota-backend-bytes",
    placeholder: "bytes",
    description: "for the whole cluster: maximum size of keys, values and their history; 0 sets no quota",
    standard: "0",
    isNumber: true,
  },
  {
    name: "max-txn-ops",
    placeholder: "number",
    description: "for the whole cluster: maximum comparisons per transaction, and operations per branch",
    standard: "128",
    isNumber: true,
  },
  {
    name: "max-watches-per-user",
    placeholder: "number",
    description: "for the whole cluster: maximum watches per user on each member; 0 sets no limit",
    standard: "0",
    isNumber: true,
  },
  {
    name: "max-leases-per-user",
    placeholder: "number",
    description: "for the whole cluster: maximum leases per user; 0 sets no limit",
    standard: "0",
    isNumber: true,
  },
  {
    name: "max-requests-per-user",
    placeholder: "number",
    description:
      "for the whole cluster: maximum concurrent requests per user on each member; 0 sets no limit",
    standard: "0",
    isNumber: true,
  },
  {
    name: "grpc-keepalive-min-time",
    placeholder: "duration",
    description: "minimum time between pings from a client; clients that ping more often are disconnected",
    standard: "5s",
  },
  {
    name: "grpc-keepalive-interval",
    placeholder: "duration",
    description: "how long a client may be silent before the server pings it",
    standard: "2h",
  },
  {
    name: "grpc-keepalive-timeout",
    placeholder: "duration",
    description: "how long to wait for the reply to a ping before disconnecting the client",
    standard: "20s",
  },
  {
    name: "watch-progress-notify-interval",
    placeholder: "duration",
    description: "how often watches without events report their progress, if their clients ask for it",
    standard: "10m",
  },
  {
    name: "auth-token",
    placeholder: "kind",
    description: "tokens for users: simple, or jwt,sign-method=RS256,priv-key=FILE[,pub-key=FILE][,ttl=5m]",
    standard: "simple",
  },
  {
    name: "auth-token-ttl",
    placeholder: "seconds",
    description: "seconds until a simple token expires, unless it is used",
    standard: "300",
    isNumber: true,
  },
  {
    name: "bcrypt-cost",
    placeholder: "number",
    description: "cost of hashing new passwords, from 4 to 31; each step doubles the time of a login",
    standard: "10",
    isNumber: true,
  },
  {
    name: "audit-log",
    placeholder: "file",
    description: "file that records every denied request, and every change to users, roles and members",
    standard: "",
  },
  ...LOG_SETTINGS,
  ...TLS_SETTINGS,
] as const satisfies readonly Setting[];

export type SettingName = (typeof SETTINGS)[number]["name"];

/** The given settings that Synod has. */
export type Settings = Pick<ReadonlyMap<SettingName, Given>, "get" | "has">;

export function settingName(name: string): SettingName | undefined {
  return SETTINGS.find((setting) => setting.name === name)?.name;
}
