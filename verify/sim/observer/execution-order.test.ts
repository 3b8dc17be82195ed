// Which operation an executed command belongs to: preferably the one that got its result, then one with an unknown
// outcome, and a failed one last.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Outcome } from "../history/operation.js";
import type { Recorded } from "./execution-order.js";
import { executionOrderOf } from "./execution-order.js";
import type { ExecutedCommand } from "./watched-machine.js";

/** Deletions of the same key have the same bytes, whoever sends them. */
const DELETION = "delete k0";

function deletion(process: number, call: number, outcome: Outcome): Recorded {
  const isTold = outcome.kind !== "unknown";
  const request = { kind: "delete", key: "k0" } as const;
  return {
    process,
    call,
    return: isTold ? call + 10 : Number.POSITIVE_INFINITY,
    request,
    outcome,
    payload: DELETION,
  };
}

function told(revision: number, deleted: number): Outcome {
  return { kind: "ok", revision, response: { kind: "delete", deleted } };
}

function executed(slot: number, revision: number, deleted: number, time: number): ExecutedCommand {
  return { slot, at: 0, payload: DELETION, bytes: new Uint8Array(0), revision, deleted, time };
}

test("a failed deletion is not matched while one with an unknown outcome explains the command", () => {
  const history = [deletion(1, 0, { kind: "failed" }), deletion(2, 1, { kind: "unknown" })];
  const found = executionOrderOf(history, [executed(1, 2, 1, 5)]);
  assert.deepEqual(
    found.map(({ operation }) => operation),
    [1],
  );
});

test("a failed operation is matched if nothing else explains the command, so that the check reports it", () => {
  const history = [deletion(1, 0, { kind: "failed" }), deletion(2, 9, { kind: "unknown" })];
  const found = executionOrderOf(history, [executed(1, 2, 1, 5)]);
  assert.deepEqual(
    found.map(({ operation }) => operation),
    [0],
  );
});

test("the operation that got the result is matched first, and each operation only once, in slot order", () => {
  const history = [
    deletion(1, 0, { kind: "unknown" }),
    deletion(2, 0, told(2, 1)),
    deletion(3, 0, told(2, 0)),
  ];
  const found = executionOrderOf(history, [executed(3, 2, 0, 7), executed(2, 2, 0, 6), executed(1, 2, 1, 5)]);
  assert.deepEqual(
    found.map(({ operation }) => operation),
    [1, 2, 0],
  );
});

test("a command that no client sent has no operation", () => {
  assert.throws(
    () => executionOrderOf([], [executed(4, 2, 1, 5)]),
    /nobody asked for what was executed in slot 4/,
  );
});
