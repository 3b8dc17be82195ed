// Whose password is checked when, in virtual time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { sleep } from "../../../base/wait.js";
import { PassingTime } from "../../../testing/passing-time.js";
import { CallSignal } from "../calls/call-signal.js";
import { Logins } from "./logins.js";
import { costOf, paddingOf } from "./passwords.js";

const BCRYPT_MS = 100;

/** A hash is its password here. */
function setUp() {
  const clock = new PassingTime();
  const compared: string[] = [];
  const matches = async (password: string, hash: string) => {
    compared.push(password);
    await sleep(clock, BCRYPT_MS);
    return password === hash;
  };
  const passwords = { atOnce: 1, hash: async (password: string) => password, matches };
  const logins = new Logins({ passwords, clock, key: "key", highestCost: () => 4 });
  const logIn = async (
    password: string,
    { address = "a", name = "app", hash = "right", signal = new CallSignal() } = {},
  ) => {
    const since = clock.now();
    const isRight = await logins.check(
      { name, password, hash },
      { address, signal, liftTimeLimit: () => {} },
    );
    return { isRight, ms: clock.now() - since };
  };
  const waitFor = async <T>(work: Promise<T>): Promise<T> => {
    let isOver = false;
    void Promise.allSettled([work]).then(() => (isOver = true));
    for (await new Promise(setImmediate); !isOver; await new Promise(setImmediate))
      await clock.pass(BCRYPT_MS);
    return work;
  };
  return { clock, logins, compared, logIn, waitFor };
}

const times = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));

test("500 clients that log in at once need bcrypt once, and so do 500 with the old password", async () => {
  for (const addresses of [1, 500]) {
    const { compared, logIn, waitFor } = setUp();
    const old = times(500, () => logIn("old"));
    const answers = await waitFor(
      Promise.all([...old, ...times(500, (i) => logIn("right", { address: `${i % addresses || "a"}` }))]),
    );
    assert.deepEqual(
      answers.map(({ isRight }) => isRight),
      times(1000, (i) => i >= 500),
    );
    assert.deepEqual(compared, ["old", "right"]);
  }
});

test("what is remembered holds only for that user and that stored hash", async () => {
  const { logIn, waitFor } = setUp();
  const isRight = async (...attempt: Parameters<typeof logIn>) => (await waitFor(logIn(...attempt))).isRight;
  assert.deepEqual([await isRight("right"), await isRight("new")], [true, false]);
  assert.deepEqual(
    [await isRight("right", { hash: "new" }), await isRight("new", { hash: "new" })],
    [false, true],
  );
  assert.equal(await isRight("right", { name: "other", hash: "" }), false);
});

test("wrong guesses take ever longer, until they are forgotten", async () => {
  const { clock, logIn, waitFor } = setUp();
  const pauses = [];
  for (let i = 0; i < 12; i += 1) pauses.push((await waitFor(logIn(`${i}`))).ms - BCRYPT_MS);
  assert.deepEqual(pauses, [0, 0, 0, 0, 0, 100, 200, 400, 800, 1600, 2000, 2000]);
  assert.deepEqual(await waitFor(logIn("right")), { isRight: true, ms: BCRYPT_MS });
  await clock.pass(60_000);
  assert.equal((await waitFor(logIn("guess", { name: "other" }))).ms, BCRYPT_MS);
});

test("the pauses do not tell which users exist", async () => {
  const { logIn, waitFor } = setUp();
  await waitFor(logIn("right", { name: "near" }));
  await waitFor(logIn("right", { name: "far", address: "b" }));
  for (let i = 0; i < 10; i += 1) await waitFor(logIn(`${i}`));
  const pauses = [];
  for (const user of [{ name: "nobody", hash: "" }, { name: "far" }, { name: "near" }])
    pauses.push((await waitFor(logIn("guess", user))).ms - BCRYPT_MS);
  assert.deepEqual(pauses, [2000, 2000, 2000]);
});

test("a flood delays neither a user who is known at its address, nor another address", async () => {
  const { logIn, waitFor } = setUp();
  await waitFor(logIn("right"));
  void times(50, (i) => logIn(`${i}`));
  void times(2000, (i) => logIn("guess", { name: `user${i}` }));
  await assert.rejects(logIn("guess", { name: "one more" }), /too many requests/);
  assert.deepEqual(await waitFor(logIn("right")), { isRight: true, ms: 0 });
  // After the one in progress, and one of each other source.
  assert.deepEqual(await waitFor(logIn("right", { address: "b", name: "new" })), {
    isRight: true,
    ms: 4 * BCRYPT_MS,
  });
});

test("floods from several addresses leave room for a first login from another", async () => {
  const { logIn, waitFor } = setUp();
  void times(8000, (i) => logIn(`${i}`, { address: `${i % 5}` }));
  await assert.rejects(logIn("guess", { address: "0" }), /too many requests/);
  assert.equal((await waitFor(logIn("right"))).isRight, true);
});

test("a client that does not wait for its answers cannot guess faster", async () => {
  const { logIn, waitFor } = setUp();
  await waitFor(logIn("right", { address: "b" }));
  const isAnsweredAtOnce = async (password: string) => {
    const signal = new CallSignal();
    setImmediate(() => signal.abort());
    return (await Promise.allSettled([logIn(password, { signal })]))[0].status === "fulfilled";
  };
  for (let i = 0; i < 16; i += 1) assert.equal(await isAnsweredAtOnce(`${i}`), false);
  assert.equal(await isAnsweredAtOnce("right"), false);
  assert.equal((await waitFor(logIn("right"))).isRight, true);
});

test("a member that stops checks nothing more", async () => {
  const { logins, compared, logIn, waitFor } = setUp();
  const attempts = times(3, (i) => logIn(`${i}`));
  logins.stop();
  await waitFor(Promise.allSettled(attempts));
  assert.deepEqual(compared, ["0"]);
});

test("a wrong password costs the same rounds of bcrypt for every user, and for none", () => {
  for (const hash of ["", "$2a$04$", "$2b$10$", "$2y$11$"]) {
    const hashes = [hash, ...paddingOf(hash, 11)].filter((one) => one !== "");
    assert.equal(
      hashes.reduce((sum, one) => sum + 2 ** costOf(one), 0),
      2 ** 11,
    );
  }
});
