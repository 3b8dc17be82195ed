// What an operator is told of slots that nobody can recover: which, who may still have them, and what to do.
import type { ReplicaId, Slot } from "../../../paxos/terms/ballot.js";
import type { LostSlots } from "../../../paxos/terms/lost-slots.js";

const RESTORE = "restore the cluster from a backup";

export function lostAlarms({ slots, from, unheard }: LostSlots): readonly string[] {
  if (from > 0) return [endsAlarm(from, unheard)];
  return slots.length > 0 ? [slotsAlarm(slots, unheard)] : [];
}

function slotsAlarm(slots: readonly Slot[], unheard: readonly ReplicaId[]): string {
  const what = `cannot recover log ${namesOf("slot", slots)}`;
  const held = "commands and linearizable reads wait";
  if (unheard.length === 0) {
    return `${what}: the records are damaged on too many replicas, so ${held}; ${RESTORE}`;
  }
  const who = namesOf("replica", unheard);
  return `${what}: the records are damaged and no running replica has a copy, so ${held}; start ${who}, which may have one`;
}

function endsAlarm(from: Slot, unheard: readonly ReplicaId[]): string {
  if (unheard.length === 0) {
    return `cannot elect a leader: the end of the log, from slot ${from} on, is damaged on too many replicas; ${RESTORE}`;
  }
  return (
    `cannot elect a leader: the end of the log, from slot ${from} on, is damaged on too many of the running replicas; ` +
    `start ${namesOf("replica", unheard)}`
  );
}

/** Such as `slot 3` or `slots 3-9, 12`. */
function namesOf(what: string, numbers: readonly number[]): string {
  const runs: { readonly from: number; to: number }[] = [];
  for (const number of numbers) {
    const last = runs.at(-1);
    if (last?.to === number - 1) last.to = number;
    else runs.push({ from: number, to: number });
  }
  const names = runs.map(({ from, to }) => (from === to ? `${from}` : `${from}-${to}`));
  return `${what}${numbers.length === 1 ? "" : "s"} ${names.join(", ")}`;
}
