// The metrics of a replica that the server and embedding programs have in common.
import type { ReplicaStatus } from "./status.js";

export interface StatusGauge<Status> {
  readonly name: string;
  readonly help: string;
  readonly read: (status: Status) => number;
}

type Needed = Pick<
  ReplicaStatus,
  "rebuildingUpTo" | "isFenced" | "isOutOfSpace" | "toleratedFailures" | "alarms" | "round" | "leaderLease"
>;

export const STATUS_GAUGES: readonly StatusGauge<Needed>[] = [
  {
    name: "synod_rebuilding_up_to_slot",
    help: "Slot up to which a damaged state must be rebuilt before reads are served; 0 if it is intact.",
    read: (status) => status.rebuildingUpTo,
  },
  {
    name: "synod_fenced",
    help: "1 while the state of this process differs from the majority's.",
    read: (status) => Number(status.isFenced),
  },
  {
    name: "synod_out_of_space",
    help: "1 while the disk is full.",
    read: (status) => Number(status.isOutOfSpace),
  },
  {
    name: "synod_tolerated_failures",
    help: "How many more voters the cluster can lose now and still work.",
    read: (status) => status.toleratedFailures,
  },
  {
    name: "synod_alarms",
    help: "Number of active alarms; the status has their texts.",
    read: (status) => status.alarms.length,
  },
  {
    name: "synod_leader_lease_held",
    help: "1 while this process leads and has a lease, with which it answers linearizable reads alone.",
    read: (status) => Number(status.leaderLease?.isHeld === true),
  },
  { name: "synod_round", help: "Round of the leader's ballot.", read: (status) => status.round },
];

/** The name and description of the metric for one of the `counters` of a status. */
export function counterMetric(counter: string): { readonly name: string; readonly help: string } {
  const snake = counter.replace(/[A-Z]/g, (capital) => `_${capital.toLowerCase()}`);
  return { name: `synod_replica_${snake}_total`, help: `The internal counter ${counter}.` };
}

/** Only a replica that archives its log has it. */
export const ARCHIVE_AGE = {
  name: "synod_archive_age_seconds",
  help: "Time since the log archive last contained every write, whichever process saved it.",
} as const;
