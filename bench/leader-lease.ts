// `npm run bench -- leader-lease`: linearizable reads of one client at the leader, with and without a lease and on
// etcd, in turns. First the members are side by side, then a proxy delays everything between them, and last the
// client reads at a follower.
import { RangeRequest } from "../src/transport/proto/gen/rpc.js";
import { etcdProgram } from "../test/support/go-programs.js";
import { type Comparison, compareAcrossZones, KEY } from "./across-zones.js";

/** Returns the exit status. */
export function benchLeaderLease(args: string[]): Promise<number> {
  const key = new TextEncoder().encode(KEY);
  const comparison: Comparison = {
    request: {
      path: "/etcdserverpb.KV/Range",
      message: RangeRequest.encode(RangeRequest.fromPartial({ key })).finish(),
    },
    systems: [
      ["etcd", { command: [etcdProgram("etcd"), "--log-level", "error"] }],
      ["Synod", {}],
      ["Synod with a lease", { flags: ["--leader-lease", "500ms"] }],
    ],
    placements: [
      { isFar: false, isAtFollower: false },
      { isFar: true, isAtFollower: false },
      { isFar: true, isAtFollower: true },
    ],
  };
  return compareAcrossZones(comparison, args);
}
