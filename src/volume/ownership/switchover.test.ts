// Switchovers to a replica whose command is slow to start. The search `volume` has those with faults.
import assert from "node:assert/strict";
import { test } from "node:test";
import { PassingTime } from "../../testing/passing-time.js";
import { switchOver } from "./switchover.js";

/** Switches to replica 2, which reports `stateAt(now)`, or does not answer if that is null. */
async function switchTo(stateAt: (now: number) => string | null, owner: number) {
  const clock = new PassingTime();
  const peers = {
    members: () => [{ id: 1 }, { id: 2 }],
    async ask(member: number, { kind }: { kind: string }) {
      if (kind !== "report") return kind === "canOwn" || member === owner;
      const state = stateAt(clock.now());
      return state && { state };
    },
  };
  const settings = { shutdownTimeoutMs: 1000, failoverTimeoutMs: 1000 };
  await clock.answer(switchOver({ clock, peers, settings } as never, 2));
  return clock.now();
}

test("a switchover goes on waiting when a successor that is starting misses an answer", async () => {
  const states = ["standby", "starting", "starting", null, "starting"];
  assert.ok((await switchTo((now) => (now < 5000 ? states[Math.floor(now / 1000)]! : "running"), 1)) >= 5000);
});

test("a switchover to the owner waits until its command listens", async () => {
  assert.ok((await switchTo((now) => (now < 5000 ? "starting" : "running"), 2)) >= 5000);
});

test("a switchover fails in the end if the command never listens", async () => {
  await assert.rejects(
    switchTo((now) => (now < 1000 ? "starting" : null), 2),
    /does not listen on that replica yet/,
  );
});
