// What Synod asks of macOS and Windows, and what it makes of their answers, which are imitated here.
// `npm run test:platforms` runs Node.js for Windows itself.
import assert from "node:assert/strict";
import fs, { constants, readdirSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { pretendPlatform } from "../../../../test/support/platform.js";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { lockDirectory } from "./directory-lock.js";
import { renameFile, syncDirectory } from "./file-names.js";

const failure = (code: string) => Object.assign(new Error(code), { code, syscall: "open" });

function replace(t: TestContext, name: "open" | "rename", by: (...args: never[]) => Promise<unknown>): void {
  const { mock } = t.mock.method(fs.promises, name, by);
  syncBuiltinESMExports();
  t.after(() => {
    mock.restore();
    syncBuiltinESMExports();
  });
}

test("on macOS, the directory is opened with a lock that does not wait", async (t) => {
  pretendPlatform(t, "darwin");
  const path = scratchFolder();
  const { open } = fs.promises;
  let answer: string | null = null;
  let locks = 0;
  replace(t, "open", async (name: string, flags: number) => {
    if (name !== path || flags !== (0x20 | constants.O_NONBLOCK)) return open(name, flags);
    if (answer !== null) throw failure(answer);
    locks += 1;
    return { close: async () => (locks -= 1) };
  });
  const lock = await lockDirectory(path);
  assert.equal(locks, 1);
  await lock.release();
  assert.equal(locks, 0);
  writeFileSync(join(path, "lock"), "77\n");
  answer = "EAGAIN";
  await assert.rejects(lockDirectory(path), /is in use by process 77: stop that process/);
  answer = "ENOTSUP";
  await assert.rejects(lockDirectory(path), /has no locks: use a local disk/);
});

test("on a system without a lock, the directory is refused", async (t) => {
  pretendPlatform(t, "aix");
  await assert.rejects(lockDirectory(scratchFolder()), /cannot be locked on aix: use Linux/);
});

test("Windows may refuse to flush a directory, but a failing disk is an error", async (t) => {
  let answer = "EPERM";
  const asked: number[] = [];
  replace(t, "open", async (_: string, flags: number) => {
    asked.push(flags);
    return { sync: () => Promise.reject(failure(answer)), close: async () => {} };
  });
  await assert.rejects(syncDirectory("data"), { code: "EPERM" });
  pretendPlatform(t, "win32");
  await syncDirectory("data");
  assert.equal(asked.at(-1), constants.O_RDWR);
  answer = "EIO";
  await assert.rejects(syncDirectory("data"), { code: "EIO" });
});

test("only on Windows, a file that another program has open for a moment is renamed afterwards", async (t) => {
  const folder = scratchFolder();
  const from = join(folder, "a");
  const to = join(folder, "b");
  writeFileSync(from, "");
  const { rename } = fs.promises;
  const answers = ["EPERM", "EIO", "EPERM", "EBUSY"];
  replace(t, "rename", () =>
    answers.length > 0 ? Promise.reject(failure(answers.shift()!)) : rename(from, to),
  );
  await assert.rejects(renameFile(from, to), { code: "EPERM" });
  pretendPlatform(t, "win32");
  await assert.rejects(renameFile(from, to), { code: "EIO" });
  await renameFile(from, to);
  assert.deepEqual(readdirSync(folder), ["b"]);
});
