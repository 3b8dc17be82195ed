// Keeps the results of calls with `once`. Rule: if that has the id of an effect, the result expires only after the
// effect has ended, because until then the effect may call again, however long the cluster or its service is down (O8).
import { noteOf, PIN_PREFIX, type Pin, recordOf } from "../../store/message-records.js";
import { resultIdOf } from "../../store/records.js";
import { isRefusal } from "../formats/value.js";
import type { Call } from "../operations.js";
import { entryOf, type Run } from "./run.js";

/** The time and the count of `newId`. The lookahead finds matches that overlap. */
const EFFECT_ID = /(?=(([0-9a-z]{8})-[0-9a-z]+-))/g;
/** No effect is older. As a time in base 36, a piece of a UUID is. */
const FIRST_EFFECT_AT = Date.UTC(2020, 0);

/** Expired results count as deleted, because copies delete them at different times. */
export function keptResult({ draft, now }: Run, resultId: string): Uint8Array | null {
  const row = draft.row("results", resultId);
  return row !== null && (row.due === null || row.due > now) ? row.record : null;
}

export function keepResult(
  run: Run,
  object: string,
  once: string,
  resultId: string,
  record: Uint8Array,
): void {
  const effects = run.isLogged ? [] : effectsNamedIn(once);
  const until = expiryOf(run, object);
  run.draft.put("results", resultId, effects.length === 0 ? until : null, record);
  if (effects.length > 0)
    run.draft.put("notes", PIN_PREFIX + resultId, until, recordOf({ object, result: resultId, effects }));
}

/** After the effect has ended, the result is kept for `onceMs` more, for an attempt that is still under way. */
export function reviewPin(run: Run, id: string, isEffectPending: boolean): void {
  const { draft } = run;
  const pin = noteOf<Pin>(draft, id);
  if (pin === null) return;
  const until = expiryOf(run, pin.object);
  if (isEffectPending) {
    draft.put("notes", id, until, recordOf(pin));
    return;
  }
  const result = draft.row("results", pin.result);
  if (result !== null) draft.put("results", pin.result, until, result.record.slice());
  draft.delete("notes", id);
}

/** Lets the next attempt of an effect run the command again, which a rollback may have corrected by then (O11). */
export function forgetRefusal(run: Run, { id, command, once }: Omit<Call, "argument">): boolean {
  const resultId = resultIdOf(id, command, once);
  const pin = noteOf<Pin>(run.draft, PIN_PREFIX + resultId);
  if (pin === null || pin.isFinal || !hasRefusal(run, resultId)) return false;
  run.draft.delete("results", resultId);
  run.draft.delete("notes", PIN_PREFIX + resultId);
  return true;
}

/** From now on, `forgetRefusal` leaves it alone. Returns false if that has come first. */
export function keepRefusal(run: Run, { id, command, once }: Omit<Call, "argument">): boolean {
  const resultId = resultIdOf(id, command, once);
  if (!hasRefusal(run, resultId)) return false;
  const pin = noteOf<Pin>(run.draft, PIN_PREFIX + resultId);
  if (pin !== null)
    run.draft.put("notes", PIN_PREFIX + resultId, expiryOf(run, id), recordOf({ ...pin, isFinal: true }));
  return true;
}

function hasRefusal(run: Run, resultId: string): boolean {
  const record = keptResult(run, resultId);
  return record !== null && isRefusal(record);
}

function expiryOf({ program, now }: Run, object: string): number {
  return Math.ceil(now + entryOf(program, object).onceMs);
}

/** How their ids begin. Text that only looks like one costs nothing but a later expiry. */
function effectsNamedIn(once: string): string[] {
  return Array.from(once.matchAll(EFFECT_ID)).flatMap(([, start = "", time = ""]) =>
    Number.parseInt(time, 36) >= FIRST_EFFECT_AT ? start : [],
  );
}

/** When the effect or message with this id was made. */
export function timeInId(id: string): number {
  return Number.parseInt(id, 36);
}
