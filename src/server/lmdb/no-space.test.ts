// Distinguishes a full disk from a failing one by lmdb's errors, which were recorded on a full file system.
import assert from "node:assert/strict";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { isNoSpace } from "../../base/no-space.js";
import { inRoom } from "./no-space.js";

/** A write in a transaction that fails with `code`. */
function failing(code: number): Promise<never> {
  const commitError = Promise.reject(Object.assign(new Error(`code ${code}`), { code }));
  return Promise.reject(Object.assign(new Error("Commit failed"), { commitError }));
}

const caught = (promise: Promise<unknown>): Promise<unknown> =>
  promise.then(
    () => null,
    (error: unknown) => error,
  );

test("a full disk, an exceeded quota and a full map count as lack of space; a failing disk does so only if nothing is free", async () => {
  for (const code of [28, 122, -30792]) {
    const error = await caught(inRoom(tmpdir(), 0, () => failing(code)));
    assert.ok(isNoSpace(error) && error.message.includes(tmpdir()), String(error));
    assert.match(String(error.cause), new RegExp(`code ${code}`));
  }
  const failed = await caught(inRoom(tmpdir(), 0, () => failing(5)));
  assert.ok(!isNoSpace(failed) && /code 5/.test(String(failed)));
  // No disk has this much space, so the write counts as incomplete.
  assert.ok(isNoSpace(await caught(inRoom(tmpdir(), 2 ** 60, () => failing(5)))));
  const other = new Error("another");
  assert.equal(await caught(inRoom(tmpdir(), 0, () => Promise.reject(other))), other);
  assert.equal(await inRoom(tmpdir(), 0, async () => "done"), "done");
});
