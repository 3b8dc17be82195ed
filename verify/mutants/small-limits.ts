// Limits so small that a short run reaches them, in every copy, including the one without a bug (like FoundationDB's
// knobs): promises in several parts, catching up in many chunks and from the log, snapshots in many pieces, many log
// files, and a full window.
import type { Edit } from "../../test/support/patched-tree.js";

export const SMALL_LIMITS: readonly Edit[] = [
  { file: "src/paxos/terms/sizes.ts", find: "promiseBytes: 1 << 20", replace: "promiseBytes: 1 << 6" },
  { file: "src/paxos/terms/sizes.ts", find: "catchUpBytes: 1 << 20", replace: "catchUpBytes: 1 << 10" },
  { file: "src/paxos/terms/sizes.ts", find: "recentBytes: 2 << 20", replace: "recentBytes: 1 << 12" },
  {
    file: "src/library/replica/sizes.ts",
    find: "pieceBytes: 256 << 10",
    replace: "pieceBytes: 1 << 12",
  },
  { file: "verify/sim/world/world.ts", find: "segmentBytes = 32768", replace: "segmentBytes = 8192" },
  {
    file: "src/server/kv/sizes.ts",
    find: "eventBytes: 1 << 20",
    replace: "eventBytes: 1 << 8",
  },
  { file: "src/server/kv/sizes.ts", find: "sliceRecords: 400", replace: "sliceRecords: 4" },
  { file: "src/server/kv/sizes.ts", find: "snapshotChunkKeys: 4_000", replace: "snapshotChunkKeys: 4" },
  { file: "src/server/kv/sizes.ts", find: "snapshotRecords: 4_000", replace: "snapshotRecords: 16" },
  { file: "src/paxos/cluster/genesis.ts", find: "DEFAULT_ALPHA = 64", replace: "DEFAULT_ALPHA = 8" },
];
