// The words in the faults of a node with shards. The calls that mend a single replica do not reach the shards.
import { LIBRARY_WORDING, libraryWording, type Wording } from "../../library/for-products/errors.js";

const ADVICE = {
  restoreSurvivor:
    'stop all nodes, run "synod snapshot save" with the --data-dir of those whose data is to count, and restore that backup into a new cluster',
  keepState: "take a backup and restore it into a new cluster",
  acceptReplay: `stop the nodes, delete the file "digests" in this shard's folder on each, and start them again`,
  resetTime: "take a backup and restore it into a new cluster, which starts at the time of its clocks",
};

/** The ids within a shard are not those of the nodes, so its faults speak of replicas. */
export const SHARD_WORDING: Wording = {
  ...LIBRARY_WORDING,
  advice: { ...LIBRARY_WORDING.advice, ...ADVICE },
};

/** For the placement group of a node whose option `shards` is `shards`. */
export function placementWording(shards: number): Wording {
  const wording = libraryWording("node");
  const startAlike = `${wording.advice.startAlike}, and with the same number of shards (in the option shards, the refusing node has ${shards})`;
  return { ...wording, advice: { ...wording.advice, ...ADVICE, startAlike } };
}
