// gRPC's health checks, for the whole server (as in etcd) and for each service. `Watch` reports the current status and
// every change until the client or the server ends it.
import type { Timers } from "../../../base/clock.js";
import { sleep } from "../../../base/wait.js";
import { GrpcCode, GrpcError } from "../../../transport/grpc/codes.js";
import {
  HealthCheckRequest,
  HealthCheckResponse,
  HealthCheckResponse_ServingStatus as ServingStatus,
} from "../../../transport/proto/gen/health.js";
import type { KvReplica } from "../calls/kv-replica.js";
import { type Call, type Method, serverStream, unary } from "../calls/service.js";

export const HEALTH_WATCH_MS = 500;

export function healthMethods(replica: KvReplica, services: ReadonlySet<string>, clock: Timers): Method[] {
  const statusOf = (service: string): ServingStatus => {
    if (service !== "" && !services.has(service)) return ServingStatus.SERVICE_UNKNOWN;
    const { isServing, waitsToVote } = replica.status();
    return isServing && !waitsToVote ? ServingStatus.SERVING : ServingStatus.NOT_SERVING;
  };
  const check = async ({ service }: HealthCheckRequest): Promise<HealthCheckResponse> => {
    const status = statusOf(service);
    if (status === ServingStatus.SERVICE_UNKNOWN) throw new GrpcError(GrpcCode.notFound, "unknown service");
    return { status };
  };
  async function* watch({ service }: HealthCheckRequest, { signal }: Call) {
    let told: ServingStatus | undefined;
    while (!signal.aborted) {
      const status = statusOf(service);
      if (status !== told) yield { status };
      told = status;
      await sleep(clock, HEALTH_WATCH_MS, signal);
    }
  }
  const path = <Name extends string>(name: Name) => `/grpc.health.v1.Health/${name}` as const;
  return [
    unary(path("Check"), HealthCheckRequest, HealthCheckResponse, check),
    serverStream(path("Watch"), HealthCheckRequest, HealthCheckResponse, watch),
  ];
}
