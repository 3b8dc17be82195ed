// Any order of events that a term can meet keeps its rules. The search `volume` runs it with all that is around it.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../base/random.js";
import {
  firstState,
  next,
  type Phase,
  RECOVERY_MS,
  startLimitOf,
  type TermEvent,
  type TermState,
} from "./term-state.js";

const ANY_TIME: readonly TermEvent[] = [
  { kind: "stopWanted", isStopWanted: true },
  { kind: "stopWanted", isStopWanted: false },
];
const ENDED = { kind: "ended", status: 1, problem: null, isLeftBehind: false } as const;
const WHILE_RUNNING: readonly TermEvent[] = [
  { kind: "exited", status: 1 },
  ENDED,
  { ...ENDED, isLeftBehind: true },
  { kind: "fault", fault: "slowStart" },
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
          assert.ok(!state.isStopWanted && state.successor === null && !state.isLeftBehind, `seed ${seed}`);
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

/** A term whose command has just been started, at time 0. */
function startedTerm() {
  const settings = { isLone: false, shutdownTimeoutMs: 1000, cleanupTimeoutMs: 0 };
  const term = {
    state: firstState(0, false),
    timerMs: null as number | null,
    at(now: number, ...events: TermEvent[]) {
      for (const event of events) {
        const { state, actions } = next(term.state, event, { now, settings });
        term.state = state;
        for (const action of actions) if (action.kind === "setTimer") term.timerMs = action.ms;
      }
    },
  };
  term.at(0, { kind: "claimed", waitMs: 0 }, { kind: "prepared", isStopWanted: false }, { kind: "mounted" });
  term.at(0, { kind: "started", pid: 1 });
  return term;
}

test("M8: a command has failed unless it has been ready for ten seconds", () => {
  for (const [readyAt, exitAt, failures] of [
    [null, 3_600_000, 1],
    [60_000, 69_000, 1],
    [60_000, 71_000, 0],
  ] as const) {
    const term = startedTerm();
    if (readyAt !== null) term.at(readyAt, { kind: "ready" });
    term.at(exitAt, { kind: "exited", status: 1 });
    // Its cleanup takes a while.
    term.at(exitAt + 4000, ENDED);
    assert.equal(term.state.failures, failures, `ready at ${readyAt}, and ended at ${exitAt}`);
  }
});

test("M20: after ill health, restarts have a limit until ten healthy minutes have passed", () => {
  const term = startedTerm();
  const limit = (startTimeoutMs: number | null = null) =>
    startLimitOf(term.state, { healthTimeoutMs: 30_000, startTimeoutMs });
  assert.deepEqual([limit(), limit(90_000)], [Number.POSITIVE_INFINITY, 90_000]);
  term.at(5000, { kind: "ready" });
  term.at(100_000, { kind: "fault", fault: "unhealthy" }, ENDED, { kind: "recorded" }, { kind: "timeout" });
  assert.deepEqual([limit(), limit(90_000), limit(20_000)], [45_000, 45_000, 20_000]);
  term.at(108_000, { kind: "started", pid: 2 }, { kind: "ready" });
  assert.deepEqual([limit(), term.timerMs], [54_000, RECOVERY_MS]);
  term.at(108_000 + RECOVERY_MS, { kind: "timeout" });
  assert.equal(limit(), Number.POSITIVE_INFINITY);
});
