// What a replica may vouch for after it has copied another one's state.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { NotedDigest } from "../state/meta.js";
import { KnownPast, type KnownPastPorts } from "./known-past.js";

type Answerer = (question: Uint8Array) => Promise<Uint8Array>;

/** Replicas that have caught up to slot 200 since their start. `meanwhile` more are chosen before a comparison. */
function cluster() {
  const answerers = new Map<number, Answerer>();
  const doubts: string[] = [];
  const add = async (id: number, checkedUpTo: number, meanwhile = 0) => {
    const executor = { appliedUpTo: 0, noted: null, isFenced: false };
    let chosenUpTo = 200;
    const at = (_: number, task: () => void) => {
      chosenUpTo += meanwhile;
      queueMicrotask(task);
    };
    const past = new KnownPast({
      clock: { now: () => 0, at, cancel: () => {} },
      questions: {
        answerWith: (_: number, answer: Answerer) => answerers.set(id, answer),
        askMember: (peer: number, _: number, question: Uint8Array) => answerers.get(peer)!(question),
      },
      executor,
      checkedUpTo,
      catchUp: async () => {
        executor.appliedUpTo = chosenUpTo;
      },
      onDoubt: ({ slot }: NotedDigest) => doubts.push(`${id} at ${slot}`),
    } as unknown as KnownPastPorts);
    await past.start();
    return past;
  };
  return { add, doubts };
}

test("a copy of a state that had to catch up proves nothing about the slots that it caught up on", async () => {
  const { add, doubts } = cluster();
  const copier = await add(1, 0);
  const asker = await add(2, 0);
  await add(3, 150);
  assert.equal(await copier.findAt(3, { slot: 100, digest: 1 }), 200);
  copier.copied();
  assert.equal(await asker.findAt(1, { slot: 150, digest: 2 }), 200);
  assert.equal(await asker.findAt(1, { slot: 190, digest: 3 }), null);
  assert.deepEqual(doubts, ["1 at 190"]);
});

test("a copy of a state that has missed nothing has all of the past", async () => {
  const { add, doubts } = cluster();
  const copier = await add(1, 0);
  const asker = await add(2, 0);
  await add(3, 200);
  assert.equal(await copier.findAt(3, { slot: 100, digest: 1 }), 200);
  copier.copied();
  assert.equal(await asker.findAt(1, { slot: 190, digest: 3 }), 200);
  assert.deepEqual(doubts, []);
});

test("a snapshot that nobody has vouched for proves nothing, unless the operator has chosen it", async () => {
  const { add } = cluster();
  const copier = await add(1, 50);
  const asker = await add(2, 0);
  copier.copied();
  assert.equal(await asker.findAt(1, { slot: 100, digest: 1 }), null);
  copier.copiesKept();
  copier.copied();
  assert.equal(await asker.findAt(1, { slot: 100, digest: 1 }), 200);
});

test("slots that were chosen before the first comparison prove nothing, even if the replica was cut off then", async () => {
  const { add, doubts } = cluster();
  const asker = await add(1, 0);
  await add(2, 150, 20);
  assert.equal(await asker.findAt(2, { slot: 221, digest: 1 }), 220);
  assert.equal(await asker.findAt(2, { slot: 210, digest: 1 }), null);
  assert.deepEqual(doubts, ["2 at 210"]);
});
