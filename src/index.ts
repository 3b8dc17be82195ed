// `synod`: runs a replica of your own state machine in your process.

export type { CancelSignal } from "./base/cancel.js";
export type { Distribution } from "./base/histogram.js";
export type { WaitForDescriptors } from "./base/no-descriptors.js";
export type { AdminOptions } from "./library/admin/admin-options.js";
export { type AppliedCommand, type AppliedOptions, CommandsMissed } from "./library/api/applied.js";
export type { EmbeddedReplica } from "./library/api/embed.js";
export type { MetricsRegistry } from "./library/api/fill-registry.js";
export type { Leadership, LeaderWork } from "./library/api/lead.js";
export type { Methods, NamedReplica, ReplicaOf } from "./library/api/named.js";
export type { WatchOptions } from "./library/api/watch.js";
export type {
  BackupOptions,
  CreateReplicaOptions,
  DiscoverOptions,
  ReplicaOptions,
} from "./library/check-replica.js";
export { createReplica } from "./library/create-replica.js";
export type { FaultCode } from "./library/faults/fault-code.js";
export { type ContractCase, type ContractSubject, machineContract } from "./library/machine/contract.js";
export { type JsonMachineOptions, jsonMachine } from "./library/machine/json-machine.js";
export {
  type DurableState,
  type FirstStateControl,
  type MachineControl,
  MachineMismatch,
  type ManifestControl,
  NotLeading,
  type SeedExtension,
  type Stamp,
  StateCorrupt,
  type StateMachine,
  StateNotWritable,
  type StatePlace,
  type TimeControl,
} from "./library/machine/machine.js";
export type { MigrationLabel } from "./library/machine/manifest.js";
export {
  type NamedCommands,
  type NamedCommandsOptions,
  type NamedPart,
  namedCommands,
} from "./library/machine/named-commands.js";
export type {
  AnyFunctions,
  ArgumentOf,
  CallOf,
  CommandContext,
  CommandFunctions,
  NamedMachine,
  NameOf,
  QueryContext,
  QueryFunctions,
  ResultOf,
} from "./library/machine/named-functions.js";
export type { NamedMachineOptions } from "./library/machine/named-machine.js";
export type { Migrations, NamedState, Scripts } from "./library/machine/named-state.js";
export type { JsonMachine } from "./library/machine/saving.js";
export type { MachineSource } from "./library/node/embedded-storage.js";
export { ListenError } from "./library/node/network/listen-error.js";
export type { Rewound } from "./library/node/rewind/rewinding.js";
export type { CredentialsProvider, StoreCredentials } from "./library/node/s3/credentials-option.js";
export type { ProposeOptions, ReadOptions, ReadyOptions } from "./library/replica/calls/call-options.js";
export {
  Closed,
  CommandRefused,
  CommandTooLarge,
  NoSpace,
  OutcomeUnknown,
  Overloaded,
  Unavailable,
} from "./library/replica/calls/errors.js";
export {
  type NetworkContractCase,
  type NetworkContractSubject,
  networkContract,
} from "./library/replica/custom/contract.js";
export type { NetworkEvents, ReplicaNetwork } from "./library/replica/custom/network.js";
export {
  type ReplicaStorage,
  type StorageContractCase,
  type StorageFile,
  storageContract,
} from "./library/replica/custom/storage.js";
export type { LeaderLease } from "./library/replica/members/leader-settings.js";
export { MemberError, type MemberErrorCode, MemberRemoved } from "./library/replica/members/member-error.js";
export type { MemberStatus } from "./library/replica/members/member-status.js";
export type { NewAddress, NewMember } from "./library/replica/members/requests.js";
export { BadBackup } from "./library/replica/snapshots/bad-backup.js";
export type {
  AilingVoter,
  Ailment,
  Logger,
  PeerMeasurements,
  QuorumStatus,
  ReplicaEvents,
  ReplicaMeasurements,
  ReplicaStatus,
  StateSnapshot,
} from "./library/replica/status.js";
export { type RewindOptions, rewind } from "./library/rewind.js";
export { DataDirectoryError } from "./library/wal/data-directory-error.js";
export { CertificateError } from "./transport/tls/certificate-error.js";
export type { PeerTls, PemSource } from "./transport/tls/peer-tls.js";
