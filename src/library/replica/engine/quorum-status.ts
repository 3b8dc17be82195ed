// What the status says about quorums.
import type { Membership } from "../../../paxos/terms/membership.js";
import type { QuorumStatus, ReplicaStatus } from "../status.js";

export function quorumsOf({ voters, phase1, phase2 }: Membership): ReplicaStatus["quorums"] {
  const status = (size: number): QuorumStatus => ({ size, survives: voters.length - size });
  return { accept: status(phase2), prepare: status(phase1) };
}
