// Why the status does not count on a voter, as the end of a sentence.
import type { Ailment } from "../../paxos/terms/health.js";

export const AILMENT_TEXTS: Readonly<Record<Ailment, string>> = {
  unreachable: "the leader has no connection to it",
  silent: "it does not answer the leader",
  fullDisk: "its disk is full",
  slowDisk: "its disk hangs or is too slow",
  noDescriptors: "it has run out of file descriptors",
  damagedLog: "its log is damaged",
  tooManyVotes: "it cannot vote until it has caught up",
  badState: "its state is wrong or being rebuilt",
  farBehind: "it is far behind",
  unfit: "it could not take over",
};
