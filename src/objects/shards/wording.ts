// The advice in the faults of a node with shards. The calls that mend a single replica do not reach the shards.
import { LIBRARY_WORDING, type Wording } from "../../library/faults/wording.js";

export const SHARD_WORDING: Wording = {
  ...LIBRARY_WORDING,
  advice: {
    ...LIBRARY_WORDING.advice,
    keepState: "take a backup and restore it into a new cluster",
    acceptReplay: `stop the nodes, delete the file "digests" in this shard's folder on each, and start them again`,
    resetTime: "take a backup and restore it into a new cluster, which starts at the time of its clocks",
  },
};
