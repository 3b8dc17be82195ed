// How many leaders must die with an alarm before it is set aside.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ObjectFailed } from "../object-failed.js";
import { beginAttempt, noteReservation } from "./attempts.js";
import type { Run } from "./run.js";

/** Each leader begins all these alarms, and dies with the first. */
function verdictsAmong(objects: readonly string[]): string[] {
  const notes = new Map<string, object>();
  const draft = {
    get: () => ({ alarms: [{ command: "ring", at: 0, failures: 0 }] }),
    putObject: () => {},
    row: (_: string, id: string) => notes.get(id) ?? null,
    put: (_: string, id: string, due: number, record: Uint8Array) => notes.set(id, { due, record }),
    delete: (_: string, id: string) => notes.delete(id),
    store: { database: { notes: { countIds: () => notes.size } } },
  };
  const run = { draft, time: 1, program: { knowsSafeDeploys: true } } as unknown as Run;
  const verdicts: string[] = [];
  while (verdicts.length < 10) {
    const [verdict] = objects.map((object) => beginAttempt(run, { kind: "alarm", object }));
    if (verdict instanceof ObjectFailed) break;
    verdicts.push(verdict!);
    if (verdict === "alone") noteReservation(run.draft, { kind: "alarm", due: { id: objects[0]!, time: 1 } });
  }
  return verdicts;
}

test("the only suspect gets one reservation, and one of several gets two", () => {
  assert.deepEqual(verdictsAmong(["bell/a"]), ["together", "alone"]);
  assert.deepEqual(verdictsAmong(["bell/a", "bell/b"]), ["together", "alone", "alone"]);
});
