// Disk blocks are allocated and freed without changing the length of the file.
import assert from "node:assert/strict";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { pretendPlatform } from "../../../../test/support/platform.js";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { openAllocate, openDeallocate } from "./allocate.js";

test("blocks are allocated beyond the end of a file, and a failure has the code of the system", async () => {
  const allocate = await openAllocate();
  const file = await open(join(scratchFolder(), "file"), "w+");
  await file.write("abc");
  // An offset that does not fit into 32 bits.
  await allocate(file.fd, 2 ** 33, 2 ** 20);
  const { size, blocks } = await file.stat();
  assert.equal(size, 3);
  assert.ok(blocks * 512 > 2 ** 20);
  await assert.rejects(allocate(file.fd, 0, 0), { code: "EINVAL", syscall: "fallocate" });
  await file.close();
});

test("it is not offered on macOS, where every write to the store would fail for the missing function", async (t) => {
  pretendPlatform(t, "darwin");
  await assert.rejects(openAllocate(), /only on Linux/);
});

test("freed blocks read as zeros, and the others stay", async () => {
  const file = await open(join(scratchFolder(), "file"), "w+");
  await file.write(Buffer.alloc(3 << 20, 1), 0, 3 << 20, 0);
  await (await openDeallocate())(file.fd, 1 << 20, 1 << 20);
  assert.ok((await file.stat()).blocks * 512 < 3 << 20);
  assert.ok((await file.readFile()).equals(Buffer.alloc(3 << 20, 1).fill(0, 1 << 20, 2 << 20)));
  await file.close();
});
