// Any order of events that a term can meet keeps its rules. The search `volume` runs it with all that is around it.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../base/random.js";
import { firstState, next, type Phase, type TermEvent, type TermState } from "./term-state.js";

const ANY_TIME: readonly TermEvent[] = [
  { kind: "stopWanted", isStopWanted: true },
  { kind: "stopWanted", isStopWanted: false },
];
const ENDED: TermEvent = { kind: "ended", status: 1 };
const WHILE_RUNNING: readonly TermEvent[] = [
  { kind: "exited", status: 1 },
  ENDED,
  { kind: "fault", fault: "unhealthy" },
  { kind: "fault", fault: "besideVolume" },
];
const ANSWERS: Readonly<Partial<Record<Phase, readonly TermEvent[]>>> = {
  claiming: [
    { kind: "claimed", waitMs: 0 },
    { kind: "claimed", waitMs: 5000 },
  ],
  preparing: [
    { kind: "prepared", isStopWanted: false },
    { kind: "prepared", isStopWanted: true },
  ],
  mounting: [{ kind: "mounted" }, { kind: "mounted" }, { kind: "mountFailed" }],
  launching: [{ kind: "started", pid: 1 }, { kind: "started", pid: 1 }, ENDED],
  starting: [{ kind: "ready" }, { kind: "ready" }, ...WHILE_RUNNING],
  running: WHILE_RUNNING,
  ending: WHILE_RUNNING,
  killing: [ENDED],
  recording: [{ kind: "recorded" }],
  releasing: [{ kind: "released" }],
};
/** The lease limits the first, and the others are no waits. */
const WITHOUT_DEADLINE: readonly Phase[] = ["claiming", "stopped", "starting", "running", "over"];

test("every wait has a deadline, no command starts against an order, and a term that is to end does", () => {
  const reached = new Set<Phase>();
  for (let seed = 1; seed <= 2000; seed += 1) {
    const random = new Random(seed);
    const settings = { isLone: seed % 4 === 0, shutdownTimeoutMs: 1000, cleanupTimeoutMs: 0 };
    let state: TermState = firstState(random.below(3), false);
    let now = 0;
    let hasTimer = false;
    const take = (event: TermEvent) => {
      now += random.below(8000);
      if (event.kind === "timeout") hasTimer = false;
      const { state: after, actions } = next(state, event, { now, settings });
      state = after;
      for (const action of actions) {
        if (action.kind === "setTimer") hasTimer = action.ms !== null;
        if (action.kind === "start")
          assert.ok(!state.isStopWanted && state.successor === null, `seed ${seed}`);
      }
      if (actions.some(({ kind }) => kind === "giveUp")) take({ kind: "gaveUp" });
      reached.add(state.phase);
      assert.ok(hasTimer || WITHOUT_DEADLINE.includes(state.phase), `seed ${seed}: ${state.phase}`);
    };
    for (let steps = random.below(30); steps > 0; steps -= 1) {
      const answers = ANSWERS[state.phase] ?? [];
      const events: TermEvent[] = [
        ...answers,
        ...answers,
        ...ANY_TIME,
        ...(hasTimer ? [{ kind: "timeout" } as const] : []),
      ];
      take(events[random.below(events.length)]!);
    }
    // From now on nothing answers.
    take({ kind: "leave", successor: 2 });
    if (state.phase === "claiming") take({ kind: "claimed", waitMs: 0 });
    for (let timeouts = 0; state.phase !== "over"; timeouts += 1) {
      assert.ok(hasTimer && timeouts < 3, `seed ${seed}: it stays in ${state.phase}`);
      take({ kind: "timeout" });
    }
  }
  assert.equal(reached.size, 14);
});
