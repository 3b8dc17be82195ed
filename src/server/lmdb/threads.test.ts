// A store may only be closed once lmdb's threads have ended, because the process could crash otherwise.

import assert from "node:assert/strict";
import { test } from "node:test";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { openDatabase, threadsOf } from "./database.js";
import { type NativeEnvironment, WriteThreads } from "./threads.js";
import { ValueCopies } from "./values.js";

test("a thread has ended when it reports its final status, and lmdb's callbacks are still called", async () => {
  const said: ((status: number) => unknown)[] = [];
  const environment: NativeEnvironment = { startWriting: (at, told) => at + said.push(told) };
  const threads = new WriteThreads(environment);
  await threads.allEnded();
  const told: number[] = [];
  const start = () => environment.startWriting(10, (status) => told.push(status) > 1);
  assert.deepEqual([start(), start()], [11, 12]);
  let isEnded = false;
  const ended = threads.allEnded().then(() => {
    isEnded = true;
  });
  const statuses: [number, number][] = [
    [0, 1],
    [1, 2],
    [1, 0],
    [0, 1],
  ];
  assert.deepEqual(
    statuses.map(([thread, status]) => said[thread]!(status)),
    [false, true, true, true],
  );
  await new Promise(setImmediate);
  assert.deepEqual([isEnded, threads.running], [false, 1]);
  // A thread that has failed.
  said[0]!(28);
  await ended;
  assert.deepEqual([told, threads.running], [[1, 2, 0, 1, 28], 0]);
});

test("a thread that could not be started is not awaited", async () => {
  const environment: NativeEnvironment = {
    startWriting: () => {
      throw new Error("The environment is already closed.");
    },
  };
  const threads = new WriteThreads(environment);
  assert.throws(() => environment.startWriting(0, () => {}), /already closed/);
  await threads.allEnded();
});

test("threads of the real lmdb are counted", async () => {
  const directory = scratchFolder();
  const database = openDatabase(directory, new ValueCopies(), 2 ** 30);
  const threads = threadsOf(database);
  const written = database.put(Buffer.of(1), Buffer.of(1));
  // The thread starts in a later turn, and its end is reported in another one.
  for (let turns = 0; turns < 10 && threads.running === 0; turns += 1) await new Promise(setImmediate);
  assert.equal(threads.running, 1);
  await threads.allEnded();
  await written;
  assert.equal(threads.running, 0);
  await database.close();
});
