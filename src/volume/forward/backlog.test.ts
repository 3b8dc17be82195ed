// The limits of the memory of forwarded connections.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Backlog } from "./backlog.js";

function backlogOf(count: number) {
  const resets: number[] = [];
  const backlog = new Backlog({ streamBytes: 10, sharedBytes: 20, maxBytes: 40 }, () => {});
  const holders = Array.from({ length: count }, (_, i) => ({ reset: () => void resets.push(i) }));
  return { backlog, holders, resets };
}

test("while all hold much, a stream reads on only once it has passed on all that it has", () => {
  const { backlog, holders } = backlogOf(3);
  const readers = () => holders.map((holder) => backlog.mayRead(holder));
  backlog.add(holders[0]!, 11);
  backlog.add(holders[1]!, 5);
  assert.deepEqual(readers(), [false, true, true]);
  backlog.add(holders[0]!, 11);
  assert.deepEqual(readers(), [false, false, true]);
  backlog.remove(holders[1]!, 5);
  assert.deepEqual(readers(), [false, true, true]);
});

test("at the limit, the streams that have passed on nothing for longest are reset", () => {
  const { backlog, holders, resets } = backlogOf(5);
  for (const holder of holders.slice(0, 4)) backlog.add(holder, 10);
  backlog.remove(holders[0]!, 1);
  backlog.add(holders[4]!, 15);
  assert.deepEqual([resets, backlog.totalBytes], [[1, 2], 34]);
  // Their writes are reported later.
  backlog.remove(holders[1]!, 10);
  assert.equal(backlog.totalBytes, 34);
});
