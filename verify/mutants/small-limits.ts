// Limits so small that a short run reaches them, in every copy, including the one without a bug (like FoundationDB's
// knobs): promises in several parts, catching up in many chunks and from the log, snapshots in many pieces, many log
// files, and a full window.
import type { Edit } from "../../test/support/patched-tree.js";

export const SMALL_LIMITS: readonly Edit[] = [
  { file: "src/paxos/roles/acceptor.ts", find: "PART_BYTES = 1 << 20", replace: "PART_BYTES = 1 << 6" },
  { file: "src/paxos/roles/catch-up.ts", find: "CHUNK_BYTES = 1 << 20", replace: "CHUNK_BYTES = 1 << 10" },
  { file: "src/paxos/roles/learner.ts", find: "RECENT_BYTES = 2 << 20", replace: "RECENT_BYTES = 1 << 12" },
  {
    file: "src/library/replica/snapshots/sender.ts",
    find: "PIECE_BYTES = 256 << 10",
    replace: "PIECE_BYTES = 1 << 12",
  },
  { file: "verify/sim/world/world.ts", find: "segmentBytes = 32768", replace: "segmentBytes = 8192" },
  {
    file: "src/server/kv/watch/history-slice.ts",
    find: "SLICE_BYTES = 1 << 20",
    replace: "SLICE_BYTES = 1 << 8",
  },
  { file: "src/server/kv/reads/frozen.ts", find: "SLICE_RECORDS = 400", replace: "SLICE_RECORDS = 4" },
  { file: "src/server/kv/persistence/state-frames.ts", find: "KEYS = 4_000", replace: "KEYS = 4" },
  { file: "src/server/kv/persistence/state-frames.ts", find: "COST = 4_000", replace: "COST = 16" },
  { file: "src/paxos/cluster/genesis.ts", find: "DEFAULT_ALPHA = 64", replace: "DEFAULT_ALPHA = 8" },
];
