// The space-time diagram has an arrow for each message and a mark for each write, where they have happened.
import assert from "node:assert/strict";
import { test } from "node:test";
import { tellWrite } from "./arrow-story.js";
import { countsOf, spaceTimeOf } from "./space-time.js";
import {
  type Action,
  crash,
  each,
  haveArrived,
  isChosen,
  lead,
  phaseOne,
  runOf,
  send,
  until,
} from "./tour.js";

const stepsOf = (...actions: readonly Action[]) => runOf({ replicas: 3, seed: 1, filled: 0 }, actions).steps;

test("a promise or a vote leaves at a disk write, where its request has arrived", () => {
  const steps = stepsOf(...phaseOne(1), send(1, "x"), isChosen(1), haveArrived("accepted"));
  const { arrows, marks } = spaceTimeOf(steps, false);
  const answers = arrows.filter(({ flight }) => ["promise", "accepted"].includes(flight.message.kind));
  assert.equal(answers.length, 4);
  for (const { flight, start, end } of answers) {
    assert.ok(start < end);
    assert.ok(marks.some(({ kind, at, x }) => kind === "write" && at === flight.from && x === start));
    assert.ok(arrows.some((request) => request.flight.to === flight.from && request.end === start));
  }
  const { writes, ...messages } = countsOf(steps, false);
  assert.equal(writes, marks.filter(({ kind }) => kind === "write").length);
  assert.equal(messages.phase1 + messages.phase2 + messages.other, arrows.length);
  assert.deepEqual(
    steps.flatMap((step) => step.writes.filter(({ at }) => at === 2)).map((write) => tellWrite(write).what),
    [
      "Acceptor 2 writes its promise of ballot 1.1 to its disk.",
      "Acceptor 2 writes its vote for “x” at ballot 1.1 to its disk.",
    ],
  );
});

test("a slow disk writes later than the request arrives", () => {
  const steps = stepsOf(
    { kind: "disk", at: 2, state: "slow" },
    lead(1),
    until(({ now }) => now > 60),
  );
  const { arrows, marks } = spaceTimeOf(steps, false);
  const write = marks.find(({ kind, at }) => kind === "write" && at === 2)!;
  assert.ok(arrows.find(({ flight }) => flight.to === 2)!.end < write.x);
  assert.equal(arrows.find(({ flight }) => flight.from === 2)!.start, write.x);
});

test("two writes in one step stand side by side, in their order", () => {
  const { steps } = runOf({ replicas: 1, seed: 1, filled: 0 }, [send(1, "x"), lead(1)]);
  const writes = spaceTimeOf(steps, false).marks.filter(({ kind }) => kind === "write");
  assert.ok(writes[0]!.x < writes[1]!.x);
  assert.deepEqual(
    writes.map(({ step, index }) => tellWrite(steps[step]!.writes[index]!).what),
    [
      "Acceptor 1 writes its promise of ballot 1.1 to its disk.",
      "Acceptor 1 writes its vote for “x” at ballot 1.1 to its disk.",
    ],
  );
});

test("a message is lost on its way, or with the frozen replica that it waits for", () => {
  const fates = (...actions: readonly Action[]): string[] =>
    spaceTimeOf(stepsOf({ kind: "pause", at: 2 }, lead(1), ...actions), false).arrows.map(({ fate }) => fate);
  const loss = each("lose", { kind: "prepare", to: 3 });
  const wait = until(({ flights }) => flights[0]!.arrivesAt === Number.POSITIVE_INFINITY);
  assert.deepEqual(fates(loss, wait), ["flying", "lost"]);
  assert.deepEqual(fates(loss, wait, crash(2)), ["lost", "lost"]);
});

test("heartbeats are drawn on request, and of a long run only the end, but all are counted", () => {
  const steps = stepsOf(
    ...phaseOne(1),
    until(({ now }) => now > 10_000),
  );
  assert.equal(spaceTimeOf(steps, false).arrows.length, 4);
  const { arrows, isCut } = spaceTimeOf(steps, true);
  assert.deepEqual([spaceTimeOf(steps, false).isCut, isCut], [false, true]);
  assert.ok(arrows.length > 100 && arrows.length < 300);
  assert.ok(countsOf(steps, true).other > 700);
});
