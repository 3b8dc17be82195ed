// Questions to the leader's program: how they end.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ProgramMessage } from "../../wire/question-messages.js";
import { Questions, Topic } from "./questions.js";

const bytes = (text: string) => new TextEncoder().encode(text);
const text = (from: Uint8Array) => new TextDecoder().decode(from);

interface Sent {
  readonly to: number;
  readonly message: ProgramMessage;
}

/** Replica 2 leads. */
function make(self: number, way: () => number = () => 2): { questions: Questions; sent: Sent[] } {
  const sent: Sent[] = [];
  const send = (to: number, message: ProgramMessage) => sent.push({ to, message });
  const questions = new Questions({
    self: () => self,
    way,
    timeoutMs: 1_000,
    firstId: () => 100,
    send,
    onDeadline: () => {},
  });
  questions.onLeader(2);
  return { questions, sent };
}

test("the leader's program answers, whether it is another or this one", async () => {
  const one = make(1);
  const two = make(2);
  two.questions.answerWith(0, async (question) => bytes(`${text(question)}!`));
  const answer = one.questions.ask(0, bytes("a"), 0);
  assert.equal(one.sent[0]!.to, 2);
  two.questions.onMessage(1, one.sent[0]!.message, 0);
  await new Promise(setImmediate);
  one.questions.onMessage(2, two.sent[0]!.message, 0);
  assert.equal(text(await answer), "a!");
  assert.equal(text(await two.questions.ask(0, bytes("b"), 0)), "b!");
  assert.equal(two.sent.length, 1);
});

test("a program without an answer says so", async () => {
  const one = make(1);
  const two = make(2);
  const answer = one.questions.ask(0, bytes("a"), 0);
  two.questions.onMessage(1, one.sent[0]!.message, 0);
  await new Promise(setImmediate);
  one.questions.onMessage(2, two.sent[0]!.message, 0);
  await assert.rejects(answer, { name: "Unavailable", message: "the leader has no answer" });
  await assert.rejects(two.questions.ask(0, bytes("a"), 0), { name: "Unavailable" });
});

test("a question ends when the leader changes, its time is over, or its caller gives up", async () => {
  let leader = 2;
  const { questions, sent } = make(1, () => leader);
  const moved = questions.ask(0, bytes("a"), 0);
  leader = 3;
  questions.onLeader(3);
  await assert.rejects(moved, { name: "Unavailable", message: "the leader has changed" });
  const late = questions.ask(0, bytes("b"), 500);
  assert.equal(questions.deadline, 1_500);
  questions.elapse(1_499);
  assert.equal(questions.deadline, 1_500);
  questions.elapse(1_500);
  await assert.rejects(late, { name: "Unavailable", message: /1000 ms/ });
  const controller = new AbortController();
  const dropped = questions.ask(0, bytes("c"), 500, controller.signal);
  controller.abort(new Error("enough"));
  await assert.rejects(dropped, /enough/);
  assert.equal(questions.deadline, Number.POSITIVE_INFINITY);
  // An answer that comes after that is ignored.
  questions.onMessage(
    3,
    { kind: "answer", id: sent.at(-1)!.message.id, isGiven: true, bytes: bytes("d") },
    0,
  );
  leader = 0;
  questions.onLeader(0);
  await assert.rejects(questions.ask(0, bytes("e"), 0), {
    name: "Unavailable",
    message: "there is no leader to ask",
  });
});

test("a question ends when the connection that it took breaks, and no other does", async () => {
  let way = 2;
  const { questions } = make(1, () => way);
  const direct = questions.ask(0, bytes("a"), 0);
  way = 3;
  const relayed = questions.ask(0, bytes("b"), 500);
  questions.onLink(2);
  await assert.rejects(direct, { name: "Unavailable", message: /interrupted/ });
  assert.equal(questions.deadline, 1_500);
  questions.onLink(3);
  await assert.rejects(relayed, { name: "Unavailable", message: /interrupted/ });
});

test("a question is not passed on without a link to the leader, nor if it is malformed", async () => {
  for (const [way, wrapped] of [
    [4, [Topic.program]],
    [0, [Topic.program]],
    [2, []],
    [2, [Topic.relay, Topic.program]],
  ] as const) {
    const { questions, sent } = make(3, () => way);
    questions.onMessage(
      1,
      { kind: "question", id: 7, topic: Topic.relay, bytes: Uint8Array.from(wrapped) },
      0,
    );
    await new Promise(setImmediate);
    assert.deepEqual(sent, [{ to: 1, message: { kind: "answer", id: 7, isGiven: false, bytes: bytes("") } }]);
  }
});
