// What a product needs to run its replica in another thread than the program's. It loads no replica, so the program's
// thread starts sooner.

export { type CheckedAdmin, type MetricsText, scrape, withRegistry } from "../admin/admin-options.js";
export { fillRegistry } from "../api/fill-registry.js";
export { type LeaderWork, lead } from "../api/lead.js";
export { pause } from "../api/waiting.js";
export { checkReplica, firstReadings } from "../check-replica.js";
export { REPLICA_OPTIONS } from "../node/replica-options.js";
export { Waiters } from "../replica/calls/waiters.js";
export { CallSignal } from "../threads/call-signal.js";
export type { ControlCalls, ProgramCalls } from "../threads/control-calls.js";
export { ControlServer, SNAPSHOT_KEPT_MS, snapshotExpired } from "../threads/control-server.js";
export { providersIn, type StoreOption, withProviders } from "../threads/lent-credentials.js";
export { queueChannel } from "../threads/queue-channel.js";
export { RemoteControl, type RemoteOptions, sendable } from "../threads/remote-control.js";
export { decodeError, encodeError, type SentError, withError } from "../threads/sent-error.js";
export { type ChannelEnd, ThreadPort, trimmed, type WithBuffers } from "../threads/thread-port.js";
export { Updates } from "../threads/updates.js";
