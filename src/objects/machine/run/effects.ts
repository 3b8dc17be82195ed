// Records how an attempt of an effect has ended.
import { decodeEffect, encodeEffect } from "../../store/records.js";
import type { FailedEffect } from "../operations.js";
import { forgetFailure, noteFailure } from "./failures.js";
import { type Run, retryAt } from "./run.js";

/** Returns whether it was pending. */
export function deleteEffect(run: Run, id: string): boolean {
  const row = run.draft.row("effects", id);
  if (row === null) return false;
  const { object, failures } = decodeEffect(row.record);
  if (failures > 0) forgetFailure(run, { kind: "effect", object, id });
  run.draft.delete("effects", id);
  return true;
}

export function retryEffect(run: Run, { id, time }: FailedEffect, error: unknown): void {
  const row = run.draft.row("effects", id);
  if (row === null) return;
  const effect = decodeEffect(row.record);
  const { object, failures } = effect;
  const due = retryAt(time, failures);
  run.draft.put("effects", id, due, encodeEffect({ ...effect, failures: failures + 1 }));
  noteFailure(run, { kind: "effect", object, id }, error);
}
