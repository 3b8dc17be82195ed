// `synod/client`: a client for Synod and etcd.
export type { CancelSignal } from "../base/cancel.js";
export { CertificateError } from "../transport/tls/certificate-error.js";
export type { PemSource } from "../transport/tls/peer-tls.js";
export type { CallOptions, ReadOptions } from "./api/call-options.js";
export type { Client, ConnectOptions } from "./api/client.js";
export type { Election, Leadership } from "./api/election.js";
export {
  AccessDenied,
  ClientError,
  Closed,
  ClusterChanged,
  Compacted,
  InvalidArgument,
  LeaseLost,
  LeaseNotFound,
  LockHeld,
  LockLost,
  NoSpace,
  OutcomeUnknown,
  Overloaded,
  Refused,
  TimedOut,
  Unavailable,
} from "./api/errors.js";
export type { Bytes, KeyRange, Keys, KeyValue } from "./api/keys.js";
export type { Lease, LeaseOptions, LossSignal } from "./api/lease.js";
export type { Lock, LockOptions } from "./api/lock.js";
export type {
  DeleteOptions,
  DeleteResult,
  GetOptions,
  List,
  ListOptions,
  PutOptions,
  PutResult,
  ScannedKeys,
  ScanOptions,
  Store,
} from "./api/store.js";
export type { TlsOptions } from "./api/tls-options.js";
export type { Comparison, Operation, Operations, Relation, Results, Txn, TxnResult } from "./api/txn.js";
export type { Watch, WatchBatch, WatchEvent, WatchOptions } from "./api/watch.js";
export { connect } from "./connect.js";
export { type Comparable, compare, op } from "./store/operations.js";
