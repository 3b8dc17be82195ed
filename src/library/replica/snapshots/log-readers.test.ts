// The log stays for a replica that makes progress in it, and for no other.
import assert from "node:assert/strict";
import { test } from "node:test";
import { LogReaders, MAX_READER_PAUSE_MS } from "./log-readers.js";

const NOBODY = Number.POSITIVE_INFINITY;
const at = (neededAfter: number, isCopying = false) => [{ id: 3, neededAfter, isCopying }];

test("the hold ends a minute after the reader's last progress, whether it is connected or not", () => {
  const readers = new LogReaders();
  assert.equal(readers.neededAfter(at(20), 10, 50, 0), 20);
  assert.equal(readers.neededAfter(at(21), 10, 50, 1000), 21);
  assert.equal(readers.neededAfter([], 10, 50, 2000), 21);
  assert.equal(readers.neededAfter(at(21), 10, 50, 999 + MAX_READER_PAUSE_MS), 21);
  assert.equal(readers.neededAfter(at(21), 10, 50, 1000 + MAX_READER_PAUSE_MS), NOBODY);
});

test("the log after a snapshot stays while the copy goes on, and through a pause of less than a minute", () => {
  const readers = new LogReaders();
  assert.equal(readers.neededAfter(at(20, true), 10, 50, 0), 20);
  assert.equal(readers.neededAfter(at(20, true), 10, 50, 2 * MAX_READER_PAUSE_MS), 20);
  assert.equal(readers.neededAfter(at(3), 10, 50, 3 * MAX_READER_PAUSE_MS - 1), 20);
  assert.equal(readers.neededAfter(at(3), 10, 50, 3 * MAX_READER_PAUSE_MS), NOBODY);
});

test("a replica that had kept up until it left, or needs a snapshot anyway, holds nothing", () => {
  const readers = new LogReaders();
  assert.equal(readers.neededAfter(at(50), 10, 50, 0), NOBODY);
  assert.equal(readers.neededAfter([], 10, 90, 1), NOBODY);
  assert.equal(readers.neededAfter(at(9), 10, 90, 2), NOBODY);
});
