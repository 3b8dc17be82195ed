// What the status says about quorums.
import type { Membership } from "../../../paxos/terms/membership.js";
import type { ReplicaStatus } from "../status.js";

export function quorumsOf({ voters, phase1, phase2 }: Membership): ReplicaStatus["quorums"] {
  return {
    accept: { size: phase2, survives: voters.length - phase2 },
    // Nobody runs for leader without a quorum of both phases (P1).
    prepare: { size: phase1, survives: voters.length - Math.max(phase1, phase2) },
  };
}
