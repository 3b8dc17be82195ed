// What a machine and its callers hand each other.
import assert from "node:assert/strict";
import { test } from "node:test";
import { answerOf, bytesOf } from "./handing-out.js";

const state = { jobs: [{ name: "a" }] };

test("an answer is a copy of the moment of the question, also of an async query", async () => {
  for (const query of [() => state, async () => state]) {
    const answer = await answerOf({ query }, null);
    assert.deepEqual(answer, state);
    assert.notEqual(answer.jobs[0], state.jobs[0]);
  }
  const counted = { n: 1 };
  const answer = answerOf({ query: () => counted }, null);
  counted.n = 2;
  assert.deepEqual(await answer, { n: 1 });
  assert.equal(await answerOf({ query: () => state, sharesNothing: true }, null), state);
});

test("what a query throws shares nothing with the state", async () => {
  for (const isAsync of [false, true]) {
    const query = () => {
      const error = Object.assign(new Error("busy"), { jobs: state.jobs });
      if (isAsync) return Promise.reject(error);
      throw error;
    };
    await assert.rejects(answerOf({ query }, null), (error: Error & typeof state) => {
      assert.deepEqual(error.jobs, state.jobs);
      return error.jobs !== state.jobs;
    });
  }
});

test("the bytes of a command are not those of its caller", () => {
  const command = Uint8Array.of(1, 2);
  const encode = (bytes: Uint8Array) => bytes;
  const bytes = bytesOf({ encode }, command);
  command[0] = 9;
  assert.deepEqual(bytes, Uint8Array.of(1, 2));
  assert.equal(bytesOf({ encode, sharesNothing: true }, command), command);
  const text = { encode: () => "text" as unknown as Uint8Array };
  assert.throws(() => bytesOf(text, command), /encode of the state machine must return a Uint8Array/);
});
