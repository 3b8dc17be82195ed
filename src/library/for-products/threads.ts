// What a product needs to run its replica in another thread than the program's.

export type { ControlCalls, ProgramCalls } from "../threads/control-calls.js";
export { ControlServer, SNAPSHOT_KEPT_MS, snapshotExpired } from "../threads/control-server.js";
export { providersIn, type StoreOption, withProviders } from "../threads/lent-credentials.js";
export { queueChannel } from "../threads/queue-channel.js";
export { RemoteControl, type RemoteOptions, sendable } from "../threads/remote-control.js";
export { decodeError, encodeError, type SentError, withError } from "../threads/sent-error.js";
export { type ChannelEnd, ThreadPort, trimmed, type WithBuffers } from "../threads/thread-port.js";
export { Updates } from "../threads/updates.js";
