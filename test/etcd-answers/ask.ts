// Sends an operation to a server, and returns its answer in the form of answers.jsonl.
import type { Client } from "@grpc/grpc-js";
import * as rpc from "../../src/transport/proto/gen/rpc.js";
import { type Answered, plain, withoutTopHeader } from "./answers.js";
import type { Operation } from "./operations.js";

interface Codec {
  readonly path: string;
  readonly request: rpc.MessageFns<never>;
  readonly response: rpc.MessageFns<{ header: rpc.ResponseHeader | undefined }>;
}

const METHODS = {
  range: { path: "KV/Range", request: rpc.RangeRequest, response: rpc.RangeResponse },
  put: { path: "KV/Put", request: rpc.PutRequest, response: rpc.PutResponse },
  deleteRange: { path: "KV/DeleteRange", request: rpc.DeleteRangeRequest, response: rpc.DeleteRangeResponse },
  txn: { path: "KV/Txn", request: rpc.TxnRequest, response: rpc.TxnResponse },
  compact: { path: "KV/Compact", request: rpc.CompactionRequest, response: rpc.CompactionResponse },
  leaseGrant: {
    path: "Lease/LeaseGrant",
    request: rpc.LeaseGrantRequest,
    response: rpc.LeaseGrantResponse,
  },
  leaseRevoke: {
    path: "Lease/LeaseRevoke",
    request: rpc.LeaseRevokeRequest,
    response: rpc.LeaseRevokeResponse,
  },
} as unknown as Record<Operation["kind"], Codec>;

export function ask(client: Client, operation: Operation): Promise<Answered> {
  const { path, request, response } = METHODS[operation.kind];
  const asked = { operation: operation.kind, request: plain(operation.request) ?? {} };
  return new Promise((resolve, reject) => {
    client.makeUnaryRequest(
      `/etcdserverpb.${path}`,
      (message: never) => Buffer.from(request.encode(message).finish()),
      (bytes) => response.decode(bytes),
      operation.request as never,
      (error, answer) => {
        if (error?.code === 14) reject(error);
        else if (error) resolve({ ...asked, error: error.details });
        else {
          const revision = answer!.header!.revision;
          resolve({ ...asked, revision, response: plain(withoutTopHeader(answer!)) ?? {} });
        }
      },
    );
  });
}
