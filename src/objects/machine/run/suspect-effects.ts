// Pauses an effect whose leaders die while it runs. It takes too long to run alone, so nothing proves that it has
// killed them. Rule: suspicion only delays an effect, and never ends it (O12).
import {
  ATTEMPTS_PREFIX,
  type Attempts,
  type Failure,
  failureIdOf,
  noteOf,
  recordOf,
} from "../../store/message-records.js";
import { decodeEffect, type Effect, encodeEffect } from "../../store/records.js";
import type { Rows } from "../../store/rows.js";
import { ObjectFailed } from "../object-failed.js";
import { KilledLeaders } from "./failures.js";
import { LONGEST_RETRY_MS, type Run } from "./run.js";

/** Before the first pause. This is more than the leaders that a rolling deploy of three copies stops. */
const MOST_LOST_ATTEMPTS = 4;
const FIRST_PAUSE_MS = 60_000;
export const LONGEST_PAUSE_MS = 86_400_000;
/** Steeper than other backoffs, because each attempt may cost a leader. */
const GROWTH = 4;
/** Separates an innocent effect from the one that has killed their leader. */
const JITTER = 0.25;

/** How often in a row the effect has been paused. */
function pausesOf(rows: Rows, id: string, { object, failures }: Effect): number {
  if (failures === 0) return 0;
  return noteOf<Failure>(rows, failureIdOf({ kind: "effect", object, id }))?.pauses ?? 0;
}

/** Returns what is to be reported if the effect is paused instead. */
export function beginEffect(run: Run, id: string): ObjectFailed | null {
  const { draft, time } = run;
  const row = draft.row("effects", id);
  if (row === null) return null;
  const effect = decodeEffect(row.record);
  const pauses = pausesOf(draft, id, effect);
  const lost = noteOf<Attempts>(draft, ATTEMPTS_PREFIX + id)?.count ?? 0;
  if (lost >= (pauses === 0 ? MOST_LOST_ATTEMPTS : 1)) return pause(run, id, effect, pauses);
  const attempts: Attempts = { count: lost + 1, reservedFor: null };
  draft.put("notes", ATTEMPTS_PREFIX + id, time + LONGEST_RETRY_MS, recordOf(attempts));
  return null;
}

export function effectSurvived({ draft }: Run, id: string): void {
  draft.delete("notes", ATTEMPTS_PREFIX + id);
}

function pause({ draft, time, random }: Run, id: string, effect: Effect, pauses: number): ObjectFailed {
  const { object, name, failures } = effect;
  const leastMs = Math.min(FIRST_PAUSE_MS * GROWTH ** pauses, LONGEST_PAUSE_MS / (1 + JITTER));
  const ms = leastMs * (1 + JITTER * random());
  const cause = new KilledLeaders();
  const failure: Failure = { kind: "effect", object, id, error: cause.message, pauses: pauses + 1 };
  draft.delete("notes", ATTEMPTS_PREFIX + id);
  draft.put("notes", failureIdOf(failure), null, recordOf(failure));
  draft.put("effects", id, Math.ceil(time + ms), encodeEffect({ ...effect, failures: failures + 1 }));
  const next = `it will be retried in ${Math.round(ms / 60_000)} min, or when you call retry`;
  return new ObjectFailed("EFFECT_FAILED", object, `the effect ${name}`, cause, next);
}
