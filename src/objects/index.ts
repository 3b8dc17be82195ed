// `synod/objects`: one replicated object for each room, cart or tenant.

export {
  BadBackup,
  Closed,
  CommandRefused,
  CommandTooLarge,
  DataDirectoryError,
  MachineMismatch,
  MemberError,
  type MemberErrorCode,
  MemberRemoved,
  NoSpace,
  OutcomeUnknown,
  Overloaded,
  Unavailable,
} from "../library/for-products/errors.js";
export { ListenError } from "../library/for-products/replicas.js";
export { createNode, type ModuleNodeOptions, type NodeOptions, type TypesIn } from "./create-node.js";
export {
  type DeclaredContext,
  type DeclaredEffectContext,
  type DeclaredObject,
  declaredObject,
} from "./declared-object.js";
export type { BackupCaveats } from "./machine/caveats.js";
export {
  type EffectContext,
  type JsonObject,
  jsonObject,
  type ObjectCommands,
  type ObjectContext,
  type ObjectQueries,
  type ObjectQueryContext,
  type ObjectTypes,
  type Refusal,
  type SendOptions,
} from "./machine/json-object.js";
export { ObjectFailed } from "./machine/object-failed.js";
export type {
  Backlog,
  FailingWork,
  ObjectInspection,
  PendingWork,
  WorkBacklog,
} from "./machine/pending-work.js";
export type { CommandOptions, KeysOptions, ObjectCollection, ObjectHandle } from "./node/handles.js";
export type { NodeSnapshot, SnapshotOptions } from "./node/node-snapshot.js";
export type { NodeStatus, PlacedNode, PlacedShard, Placement } from "./node/node-status.js";
export type { ObjectNode } from "./node/object-node.js";
export type { PendingOptions } from "./node/operating.js";
export { statusPage } from "./node/status-page.js";
export type { ObjectOptions } from "./object-machine.js";
export type { ShardOptions } from "./shards/shard-options.js";
