// Inquiries to members that are slow or frozen (G14), in virtual time.
import assert from "node:assert/strict";
import { test } from "node:test";
import { PassingTime } from "../../../testing/passing-time.js";
import type { Reply } from "../../wire/newcomer.js";
import { askingAt } from "./asking.js";
import { type Ask, PATIENCE_MS, paced } from "./paced-asking.js";

const INQUIRY = { address: "new:1" };
const ANSWER = { refusal: "it has answered" };

/** Each member is named after the milliseconds that it takes to answer. */
function members(answer: Reply = ANSWER) {
  const time = new PassingTime();
  const open = new Set<object>();
  const ask: Ask = (address, _inquiry, signal) =>
    new Promise((resolve) => {
      const end = (reply: Reply) => open.delete(end) && resolve(reply);
      open.add(end);
      signal.addEventListener("abort", () => end({ silence: "ETIMEDOUT" }));
      if (address !== "frozen") time.after(Number(address), () => end(answer));
    });
  return { time, open, ask, stopping: new AbortController() };
}

test("G14 one at a time: calls during an inquiry share the next one", async () => {
  const { time, open, ask, stopping } = members();
  const askPaced = paced(time, ask);
  for (let i = 0; i < 8; i += 1) {
    void askPaced("5000", INQUIRY, stopping.signal);
    await time.pass(500);
    assert.equal(open.size, 1);
  }
  stopping.abort();
  await time.pass(1);
  assert.equal(open.size, 0);
});

test("G14 growing: a member that needs a minute for each answer is heard in the end", async () => {
  const { time, ask, stopping } = members();
  const askPaced = paced(time, ask);
  let reply: Reply;
  do reply = await time.answer(askPaced("60000", INQUIRY, stopping.signal));
  while ("silence" in reply && time.now() < 300_000);
  assert.deepEqual(reply, ANSWER);
});

test("a frozen member costs each round no more than a dead one", async () => {
  const { time, ask, stopping } = members();
  const askPaced = paced(time, ask);
  for (let round = 1; round <= 20; round += 1) {
    const replies = Promise.all(["frozen", "5"].map((at) => askPaced(at, INQUIRY, stopping.signal)));
    assert.deepEqual((await time.answer(replies))[1], ANSWER);
    assert.equal(time.now(), round * PATIENCE_MS);
  }
});

test("a replica that joins waits for a slow member, and gives up on a frozen one", async () => {
  const outcomeWith = async (address: string) => {
    const { time, ask, stopping } = members({ place: { replica: 4 } as never });
    const round = askingAt([address], INQUIRY, time, ask);
    for (;;) {
      const { kind } = await time.answer(round({ identity: null } as never, time.now(), stopping.signal));
      if (kind !== "wait") return kind;
    }
  };
  assert.equal(await outcomeWith("15000"), "assigned");
  assert.equal(await outcomeWith("frozen"), "unanswered");
});
