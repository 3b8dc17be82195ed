// Lets `snapshot copy-back` tell whether its backup is of this cluster. etcd has no such service.
import { marksOfCluster } from "../../../library/for-products/storage.js";
import { OriginRequest, OriginResponse } from "../../../transport/proto/gen/origin.js";
import type { KvReplica } from "../calls/kv-replica.js";
import { type Method, unary } from "../calls/service.js";

export function originMethods(replica: KvReplica): Method[] {
  return [
    unary("/synod.Origin/Get", OriginRequest, OriginResponse, async () => ({
      marks: marksOfCluster(replica),
    })),
  ];
}
