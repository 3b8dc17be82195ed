// What a product needs to start a replica, and to work with one that runs.

export { failsUnlessBusy } from "../api/busy.js";
export { type EmbeddedParts, type EmbeddedReplica, embed } from "../api/embed.js";
export { fillRegistry, type MetricsRegistry } from "../api/fill-registry.js";
export { lead } from "../api/lead.js";
export type { Methods } from "../api/named.js";
export { executing } from "../api/version.js";
export { pause, waitUntil } from "../api/waiting.js";
export { answers, checkWatchOptions, type Watched, type WatchOptions } from "../api/watch.js";
export {
  type CheckedReplica,
  checkReplica,
  firstReadings,
  type OwnOptions,
  type ReplicaOptions,
} from "../check-replica.js";
export { type StartedReplica, startReplica } from "../create-replica.js";
export { diskTimes } from "../node/directory/disk-times.js";
export { ListenError } from "../node/network/listen-error.js";
export { NODE_PLATFORM, type Platform } from "../node/platform.js";
export { REPLICA_OPTIONS, timesOf } from "../node/replica-options.js";
export type { ReadOptions, ReadyOptions } from "../replica/calls/call-options.js";
export { hearReports, REPORT_MS, reportToLeader } from "../replica/calls/leader-reports.js";
export { Waiters } from "../replica/calls/waiters.js";
export type { ReplicaNetwork } from "../replica/custom/network.js";
export type { ReplicaStorage, StorageFile } from "../replica/custom/storage.js";
export type { TuningOptions } from "../replica/engine/options.js";
export type { StateCheck } from "../replica/engine/running.js";
export { wouldHandBack } from "../replica/leadership/hands-back.js";
export { Absences } from "../replica/members/absences.js";
export type { OwnerRules } from "../replica/members/goals.js";
export type { LeaderLease } from "../replica/members/leader-settings.js";
export { removeMember } from "../replica/members/member-path.js";
export type { MemberStatus } from "../replica/members/member-status.js";
export { nameHolder } from "../replica/members/names.js";
export { ARCHIVE_AGE, counterMetric, STATUS_GAUGES } from "../replica/metrics.js";
export type { Identity, Network, NetworkHandlers, Tunnel } from "../replica/ports.js";
export { Replica } from "../replica/replica.js";
export { REPLICA_SIZES } from "../replica/sizes.js";
export { keepAsking, newestAssignment } from "../replica/startup/asking.js";
export { JoinInterrupted } from "../replica/startup/decide.js";
export { type Ask, paced } from "../replica/startup/paced-asking.js";
export { MOST_HELD_BYTES } from "../replica/state/log-hold.js";
export { WitnessMachine } from "../replica/state/witness-machine.js";
export type {
  Logger,
  ReplicaEvents,
  ReplicaMeasurements,
  ReplicaStatus,
  StateSnapshot,
} from "../replica/status.js";
export { decodeMessage, encodeMessage } from "../wire/message-codec.js";
export type { BundleMessage, PeerMessage } from "../wire/peer-message.js";
export { CORRECT_SHARDS, MOST_SHARDS, sumWithShards, tokenWithShards } from "../wire/shard-option.js";
