// Only one running process can hold a data directory, and paths that cannot be used are refused.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmod, mkdir, readdir, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { Worker } from "node:worker_threads";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { DataDirectoryError } from "../../wal/identity.js";
import { lockDirectory } from "./directory-lock.js";

const root = scratchFolder();

test("a directory is created and locked, and can be locked again after its release", async () => {
  const path = join(root, "a", "data");
  const lock = await lockDirectory(path);
  await assert.rejects(lockDirectory(path), (error: Error) => {
    assert.ok(error instanceof DataDirectoryError);
    assert.equal(
      error.message,
      `${path} is in use by another replica in this process: close it, or give each replica its own data directory`,
    );
    return true;
  });
  // The same directory under another path.
  await rename(path, join(root, "b"));
  await assert.rejects(lockDirectory(join(root, "b")), /is in use by another replica in this process/);
  await rename(join(root, "b"), path);
  await lock.release();
  assert.deepEqual(await readdir(path), []);
  await (await lockDirectory(path)).release();
});

test("another process is refused while the first one runs, but not after kill -9", async () => {
  const path = join(root, "killed");
  const source = `import { lockDirectory } from ${JSON.stringify(new URL("./directory-lock.js", import.meta.url))};
    await lockDirectory(process.argv[1]); console.log("locked"); setInterval(() => {}, 1000);`;
  const child = spawn(process.execPath, ["--input-type=module", "-e", source, path], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  await once(child.stdout, "data");
  await assert.rejects(lockDirectory(path), new RegExp(`is in use by process ${child.pid}:`));
  child.kill("SIGKILL");
  await once(child, "exit");
  assert.deepEqual(await readdir(path), ["lock"]);
  await (await lockDirectory(path)).release();
});

test("another thread is told from a process that only has the same id", async (t) => {
  const path = join(root, "threads");
  const module = JSON.stringify(new URL("./directory-lock.js", import.meta.url));
  const source = `import { lockDirectory } from ${module};
    await lockDirectory(${JSON.stringify(path)}); console.log("locked"); setInterval(() => {}, 1000);`;
  const thread = new Worker(new URL(`data:text/javascript,${encodeURIComponent(source)}`), { stdout: true });
  t.after(() => thread.terminate());
  await once(thread.stdout, "data");
  await assert.rejects(lockDirectory(path), /in use by another thread of this process: only one thread/);
  await thread.terminate();

  const child = spawn(process.execPath, ["--input-type=module", "-e", source], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  t.after(() => child.kill("SIGKILL"));
  await once(child.stdout, "data");
  await writeFile(join(path, "lock"), `${process.pid}\n`);
  await assert.rejects(lockDirectory(path), /in use by process \d+: stop that process/);
});

test("a process in another container, which does not see our sockets, is also detected", async () => {
  const path = join(root, "shared");
  await mkdir(path);
  // Ends with its input. Repeating the input shows that it has the lock.
  const other = spawn("flock", ["-n", path, "cat"], { stdio: ["pipe", "pipe", "inherit"] });
  other.stdin.write("locked");
  await once(other.stdout, "data");
  const text =
    `${path} is in use by a process in another container, or on another machine that shares the disk: ` +
    "stop that process, or use another data directory";
  await assert.rejects(lockDirectory(path), { constructor: DataDirectoryError, message: text });
  assert.deepEqual(await readdir(path), []);
  other.stdin.end();
  await once(other, "exit");
  const lock = await lockDirectory(path);
  const refused = spawn("flock", ["-n", path, "true"], { stdio: "inherit" });
  assert.deepEqual(await once(refused, "exit"), [1, null]);
  await lock.release();
  await (await lockDirectory(path)).release();
});

test("if flock fails with an error message, the lock is not taken, whatever the exit status", async () => {
  const bin = join(root, "bin");
  await mkdir(bin);
  const { PATH } = process.env;
  process.env.PATH = `${bin}:${PATH}`;
  try {
    for (const [says, isTaken] of [
      ["", true],
      // BusyBox's error if the file system does not support locks.
      ["echo 'flock: Operation not supported' >&2;", false],
    ] as const) {
      await writeFile(join(bin, "flock"), `#!/bin/sh\n${says} exit 1\n`, { mode: 0o755 });
      const path = join(root, "flocked");
      if (isTaken) await assert.rejects(lockDirectory(path), /in use by a process in another container/);
      else await (await lockDirectory(path)).release();
    }
  } finally {
    process.env.PATH = PATH;
  }
});

test("a path that cannot be used is refused with the reason, and not changed", async () => {
  const file = join(root, "file");
  await writeFile(file, "");
  await assert.rejects(lockDirectory(file), /is a file or inside one: use a directory/);
  const path = join(root, "readonly");
  await mkdir(path);
  await chmod(path, 0o500);
  await chmod(root, 0o755);
  // Root may write anywhere, so this test changes to another user.
  const isRoot = process.getuid!() === 0;
  if (isRoot) {
    const { chown } = await import("node:fs/promises");
    await chown(path, 65534, 65534);
    process.seteuid!(65534);
  }
  try {
    await assert.rejects(lockDirectory(path), (error: Error) => {
      assert.ok(error instanceof DataDirectoryError);
      assert.match(error.message, /cannot be used as a data directory \(EACCES\).*owner or mode/);
      return true;
    });
  } finally {
    if (isRoot) process.seteuid!(0);
  }
  assert.deepEqual(await readdir(path), []);
});
