// What an operator is told of slots that nobody can recover: which, who may still have them, and what to do.

import type { ReplicaId, Slot } from "../../../paxos/terms/ballot.js";
import type { LostSlots } from "../../../paxos/terms/lost-slots.js";
import { fault, REPLICA, replicasOf, type Sentence, say } from "../../faults/sentence.js";

const RESTORE = "restore the cluster from a backup";

export function lostAlarms({ slots, from, unheard }: LostSlots): readonly Sentence[] {
  if (from > 0) return [fault("DAMAGED", endsAlarm(from, unheard))];
  return slots.length > 0 ? [fault("DAMAGED", slotsAlarm(slots, unheard))] : [];
}

function slotsAlarm(slots: readonly Slot[], unheard: readonly ReplicaId[]): Sentence {
  const what = `cannot recover log ${slotsText(slots)}`;
  const held = "commands and linearizable reads wait";
  if (unheard.length === 0) {
    return say`${what}: the records are damaged on too many ${REPLICA}s, so ${held}; ${RESTORE}`;
  }
  return say`${what}: the records are damaged and no running ${REPLICA} has a copy, so ${held}; start ${replicasOf(unheard)}, which may have one`;
}

function endsAlarm(from: Slot, unheard: readonly ReplicaId[]): Sentence {
  if (unheard.length === 0) {
    return say`cannot elect a leader: the end of the log, from slot ${from} on, is damaged on too many ${REPLICA}s; ${RESTORE}`;
  }
  return say`cannot elect a leader: the end of the log, from slot ${from} on, is damaged on too many of the running ${REPLICA}s; start ${replicasOf(unheard)}`;
}

/** Such as `slot 3` or `slots 3-9, 12`. */
function slotsText(numbers: readonly number[]): string {
  const runs: { readonly from: number; to: number }[] = [];
  for (const number of numbers) {
    const last = runs.at(-1);
    if (last?.to === number - 1) last.to = number;
    else runs.push({ from: number, to: number });
  }
  const names = runs.map(({ from, to }) => (from === to ? `${from}` : `${from}-${to}`));
  return `slot${numbers.length === 1 ? "" : "s"} ${names.join(", ")}`;
}
