// Formats responses for standard output: one object for each format of `--write-out`.
import type {
  DeleteRangeResponse,
  HashKVResponse,
  MemberListResponse,
  PutResponse,
  RangeResponse,
  StatusResponse,
  TxnResponse,
} from "../../../transport/proto/gen/rpc.js";

/** Output in order. Text is written as UTF-8, bytes are written unchanged. */
export type Output = readonly (string | Uint8Array)[];

export interface EndpointStatus {
  readonly endpoint: string;
  readonly status: StatusResponse;
}

export interface EndpointHash {
  readonly endpoint: string;
  readonly hash: HashKVResponse;
}

export interface EndpointHealth {
  readonly endpoint: string;
  readonly isHealthy: boolean;
  /** In nanoseconds. */
  readonly took: bigint;
  /** Empty if healthy. */
  readonly error: string;
}

export interface KvPrinter {
  put(response: PutResponse): Output;
  get(response: RangeResponse, valueOnly: boolean): Output;
  del(response: DeleteRangeResponse): Output;
  txn(response: TxnResponse): Output;
}

export interface ClusterPrinter {
  memberList(response: MemberListResponse): Output;
  endpointStatus(list: readonly EndpointStatus[]): Output;
  endpointHash(list: readonly EndpointHash[]): Output;
  endpointHealth(list: readonly EndpointHealth[]): Output;
}

export type Printer = KvPrinter & ClusterPrinter;
