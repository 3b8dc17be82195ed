// `npm run bench -- follower-writes`: puts of one client at a follower, beside etcd. Across zones, they are compared
// with puts at the leader, which take one round trip (L7).
import { PutRequest } from "../src/transport/proto/gen/rpc.js";
import { etcdProgram } from "../test/support/go-programs.js";
import { type Comparison, compareAcrossZones, KEY } from "./across-zones.js";

/** Returns the exit status. */
export function benchFollowerWrites(args: string[]): Promise<number> {
  const key = new TextEncoder().encode(KEY);
  const comparison: Comparison = {
    request: {
      path: "/etcdserverpb.KV/Put",
      message: PutRequest.encode(PutRequest.fromPartial({ key, value: new Uint8Array(256) })).finish(),
    },
    systems: [
      ["etcd", { command: [etcdProgram("etcd"), "--log-level", "error"] }],
      ["Synod", {}],
    ],
    placements: [
      { isFar: false, isAtFollower: true },
      { isFar: true, isAtFollower: false },
      { isFar: true, isAtFollower: true },
    ],
  };
  return compareAcrossZones(comparison, args);
}
