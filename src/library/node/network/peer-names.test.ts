// What is remembered about names, with a resolver that answers when the test says so.
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { mockTimers } from "../../../../test/support/mock-timers.js";
import type { Found } from "./lookup-process.js";
import { PeerNames } from "./peer-names.js";

const at = (address: string) => [{ address, family: 4 }];

function make(t: TestContext) {
  mockTimers(t, "setTimeout");
  const asked: { name: string; resolve(found: Found): void }[] = [];
  const names = new PeerNames((name) => new Promise((resolve) => asked.push({ name, resolve })));
  const answer = async (found: Found): Promise<void> => {
    t.mock.timers.tick(1000);
    asked.shift()!.resolve(found);
    await new Promise(setImmediate);
  };
  return { names, asked, answer };
}

test("a name has one lookup at a time, which all attempts share", async (t) => {
  const { names, asked, answer } = make(t);
  const found = ["a", "a", "b", "a"].map((name) => names.find(name, 0));
  assert.equal(asked.map(({ name }) => name).join(), "a,b");
  await answer(at("127.0.0.1"));
  await answer("EAI_AGAIN");
  assert.deepEqual(await Promise.all(found), [
    at("127.0.0.1"),
    at("127.0.0.1"),
    "EAI_AGAIN",
    at("127.0.0.1"),
  ]);
});

test("the last address is used at once, until the name has another one or none", async (t) => {
  const { names, answer } = make(t);
  void names.find("a", 0);
  await answer(at("127.0.0.1"));
  assert.deepEqual(await names.find("a", 0), at("127.0.0.1"));
  await answer("EAI_AGAIN");
  assert.deepEqual(await names.find("a", 0), at("127.0.0.1"));
  await answer(at("127.0.0.2"));
  assert.deepEqual(await names.find("a", 0), at("127.0.0.2"));
  await answer("ENOTFOUND");
  const gone = names.find("a", 0);
  await answer("ENOTFOUND");
  assert.equal(await gone, "ENOTFOUND");
});

test("the list for discovery is the current one, unless the name servers are slow or down", async (t) => {
  const { names, asked } = make(t);
  let giveUp = () => {};
  const clock = { now: () => 0, at: (_: number, task: () => void) => (giveUp = task), cancel() {} };
  const listed = (answer: Found | null) => {
    const found = names.findCurrent("a", clock);
    if (answer === null) giveUp();
    else asked.shift()!.resolve(answer);
    return found;
  };
  assert.deepEqual(await listed(at("127.0.0.1")), at("127.0.0.1"));
  assert.deepEqual(await listed(at("127.0.0.2")), at("127.0.0.2"));
  assert.deepEqual(await listed("EAI_AGAIN"), at("127.0.0.2"));
  assert.deepEqual(await listed(null), at("127.0.0.2"));
  assert.deepEqual(await names.findCurrent("a", clock), at("127.0.0.2"), "nobody waits for it again");
  asked.shift()!.resolve("ENOTFOUND");
  await new Promise(setImmediate);
  assert.equal(await listed("ENOTFOUND"), "ENOTFOUND");
});
