// Switchovers to a replica whose command is slow to start. The search `volume` has those with faults.
import assert from "node:assert/strict";
import { test } from "node:test";
import { PassingTime } from "../../testing/passing-time.js";
import { switchOver } from "./switchover.js";

const STEP_MS = 700;

/**
 * Replica 2 is in each of `states` for a step, and stays in the last. It answers nothing while "silent" or "dead".
 * While "busy", it is starting, and answers only the first question.
 */
function switchTo(states: readonly string[], owner: number) {
  const clock = new PassingTime();
  const state = () => states[Math.floor(clock.now() / STEP_MS)] ?? states.at(-1);
  let questions = 0;
  const peers = {
    self: 1,
    members: () => [{ id: 1 }, { id: 2 }],
    isConnected: () => state() !== "dead",
    async ask(member: number, { kind }: { kind: string }) {
      if (kind !== "report") return kind === "canOwn" || member === owner;
      questions += 1;
      if (state() === "busy" && questions === 1) return { state: "starting" };
      if (!["silent", "dead", "busy"].includes(state()!)) return { state: state() };
      return new Promise(() => {});
    },
  };
  const settings = { shutdownTimeoutMs: 1000, cleanupTimeoutMs: 0, failoverTimeoutMs: 1000 };
  return { clock, done: clock.answer(switchOver({ clock, peers, settings } as never, 2)) };
}

for (const [name, states, owner] of [
  ["misses an answer", ["standby", "starting", "starting", "silent", "starting", "running"], 1],
  ["is the owner already", ["starting", "starting", "starting", "running"], 2],
  ["is the owner already, and misses the first answer", ["silent", "starting", "starting", "running"], 2],
] as const) {
  test(`a switchover waits for the command of a successor that ${name}`, async () => {
    const { clock, done } = switchTo(states, owner);
    await done;
    assert.equal(Math.floor(clock.now() / STEP_MS), states.indexOf("running"));
  });
}

test("a switchover fails after a minute if the command never listens, and sooner if its machine dies", async () => {
  const failsAt = async (last: string) => {
    const { clock, done } = switchTo(["standby", "starting", last], 1);
    await assert.rejects(done, /is not ready on that replica yet/);
    return Math.floor(clock.now() / 1000);
  };
  assert.deepEqual([await failsAt("starting"), await failsAt("dead")], [62, 2]);
});

test("a switchover waits for a successor that has said only once that it is starting", async () => {
  const { clock, done } = switchTo(["busy", "busy", "busy", "busy", "busy", "busy", "running"], 2);
  await done;
  assert.ok(clock.now() >= 6 * STEP_MS);
});
