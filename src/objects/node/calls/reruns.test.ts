// How often the second run of a command is tried when it hits its time limit.
import assert from "node:assert/strict";
import { test } from "node:test";
import { nextTurn } from "../../../runtime/timers.js";
import { idOf } from "../../machine/ids.js";
import { Reruns } from "./reruns.js";

async function attemptsIfStopped(times: number): Promise<number> {
  let attempts = 0;
  const stopwatch = (_ms: number, work: () => void): boolean => {
    attempts += 1;
    if (attempts > times) work();
    return attempts > times;
  };
  const recording = { renewed: () => recording };
  const objects = { stopwatch, recording, fitOf: () => "behind", catalog: { entries: new Map() } };
  const reruns = new Reruns(objects as never, { now: () => 0 } as never);
  const invocation = { id: idOf("room", "a"), command: "say", argument: undefined };
  reruns.add(invocation, {} as never, new Uint8Array(0), () => {});
  await nextTurn();
  return attempts;
}

test("a second run is given up only when it has hit the limit twice", async () => {
  assert.deepEqual(await Promise.all([0, 1, 5].map(attemptsIfStopped)), [1, 2, 2]);
});
