// Whose password is checked when, in virtual time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PassingTime } from "../../../testing/passing-time.js";
import { CallSignal } from "../calls/call-signal.js";
import { LoginQueue } from "./login-queue.js";

const settled = (): Promise<void> => new Promise(setImmediate);

function queueOf() {
  const time = new PassingTime();
  const queue = new LoginQueue(1, time);
  const checked: string[] = [];
  const logIn = (address: string, user: string, isRight: boolean, signal = new CallSignal()) =>
    queue.logIn(address, user, signal, async () => checked.push(`${user}@${address}`) > 0 && isRight);
  return { time, queue, checked, logIn };
}

test("failures slow down their address, but no other, and no user who has logged in from there", async () => {
  const { time, checked, logIn } = queueOf();
  await logIn("a", "known", true);
  for (let i = 0; i < 6; i += 1) await logIn("a", `guess${i}`, false);
  checked.length = 0;
  for (let i = 0; i < 4; i += 1) void logIn("a", "slow", false);
  await assert.rejects(logIn("a", "fifth", true), /too many requests/);
  await Promise.all([logIn("b", "slow", true), logIn("a", "known", true)]);
  assert.deepEqual(checked.splice(0), ["slow@b", "known@a"]);
  for (const pause of [100, 200, 400, 800]) {
    await time.pass(pause - 1);
    await settled();
    assert.deepEqual(checked, []);
    await time.pass(1);
    await settled();
    assert.deepEqual(checked.splice(0), ["slow@a"]);
  }
  await time.pass(60_000);
  for (let i = 0; i < 6; i += 1) await logIn("a", "forgotten", false);
});

test("one check runs at a time, addresses take turns, and a call that has ended gets none", async () => {
  const { queue, checked, logIn } = queueOf();
  let finish = (): void => {};
  void queue.run("first", new CallSignal(), () => new Promise<void>((resolve) => (finish = resolve)));
  const signal = new CallSignal();
  const ended = assert.rejects(logIn("c", "gone", true, signal));
  const logins = ["a1", "a2", "a3", "b1"].map((user) => logIn(user[0]!, user, true));
  await settled();
  assert.deepEqual(checked, []);
  signal.abort();
  finish();
  await Promise.all([ended, ...logins]);
  assert.deepEqual(checked, ["a1@a", "b1@b", "a2@a", "a3@a"]);
});
