// After a power failure, a directory can only be found if every directory above it was synced.

import assert from "node:assert/strict";
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readlinkSync,
  statSync,
  symlinkSync,
} from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, test } from "node:test";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { createReplica } from "../../../index.js";
import { openKv } from "../../../server/lmdb/kv-opening.js";
import { StoreMark } from "../../../server/lmdb/store-mark.js";
import { jsonMachine } from "../../machine/json-machine.js";
import { lockDirectory } from "./directory-lock.js";
import { makeDirectory } from "./make-directory.js";
import { NodeDisk } from "./node-disk.js";
import { openStorage } from "./storage.js";

let root = "";
/** Paths that survive a power failure. */
let durable = new Set<string>();
/** Called with the path of each directory before it is synced. */
let onSync: (path: string) => void = () => {};
let restore = () => {};

/** All directory syncs go through a method of this prototype. */
async function prototypeOfHandles(): Promise<FileHandle> {
  const handle = await open(tmpdir(), "r");
  await handle.close();
  return Object.getPrototypeOf(handle) as FileHandle;
}

beforeEach(async () => {
  root = scratchFolder();
  durable = new Set();
  onSync = () => {};
  const handles = await prototypeOfHandles();
  const { sync } = handles;
  handles.sync = function (this: FileHandle) {
    const path = readlinkSync(`/proc/self/fd/${this.fd}`);
    onSync(path);
    const isDirectory = existsSync(path) && statSync(path).isDirectory();
    const names = isDirectory ? readdirSync(path) : [];
    return sync.call(this).then(() => {
      for (const name of names) durable.add(join(path, name));
    });
  };
  restore = () => {
    handles.sync = sync;
  };
});

afterEach(async () => {
  restore();
});

function assertDurable(path: string): void {
  for (let at = path; at !== root; at = dirname(at)) assert.ok(durable.has(at), `${at} can be lost`);
}

const counter = () =>
  jsonMachine({ initial: {}, apply: (_state, _command: object) => 0, query: (_state, _query: object) => 0 });

test("a new directory survives, even if three directories above it are also new", async () => {
  const path = join(root, "a", "b", "c", "data");
  await makeDirectory(path);
  assertDurable(path);
});

test("an existing directory survives, even if it was created just before", async () => {
  const path = join(root, "a", "b", "data");
  mkdirSync(path, { recursive: true });
  await makeDirectory(path);
  assertDurable(path);
});

test("so do several that different processes create at the same time below a new one", async () => {
  const paths = [1, 2, 3].map((id) => join(root, "cluster", `member-${id}`));
  await Promise.all(paths.map(makeDirectory));
  for (const path of paths) assertDurable(path);
});

test("so does a link to it, and the directory that the link leads to", async () => {
  const target = join(root, "disk", "data");
  mkdirSync(target, { recursive: true });
  mkdirSync(join(root, "etc"));
  const link = join(root, "etc", "data");
  symlinkSync(target, link);
  await makeDirectory(link);
  for (const path of [target, link]) assertDurable(path);
});

test("so does a new directory behind a link", async () => {
  mkdirSync(join(root, "disk"));
  symlinkSync(join(root, "disk"), join(root, "link"));
  await makeDirectory(join(root, "link", "new", "data"));
  assertDurable(join(root, "disk", "new", "data"));
  assertDurable(join(root, "link"));
});

for (const [what, use] of [
  ["that was locked", async (path: string) => (await lockDirectory(path)).release()],
  [
    "for a store",
    async (path: string) => {
      const mark = await StoreMark.read(path);
      await mark.opening();
      await mark.closed();
    },
  ],
  ["for a disk", async (path: string) => void (await NodeDisk.open(path))],
] as const) {
  test(`a new directory ${what} survives`, async () => {
    const path = join(root, "a", "data");
    await use(path);
    assertDurable(path);
  });
}

test("a directory is durable before anything is written in it", async () => {
  const path = join(root, "a", "data");
  const prepare = async () => assertDurable(path);
  await (await openStorage(path, counter, prepare)).release();
});

test("after a replica has started, its directory and its store survive", async () => {
  const path = join(root, "a", "data");
  const replica = createReplica({
    id: 1,
    members: { 1: "127.0.0.1:1" },
    listen: "127.0.0.1:0",
    dataDir: path,
    machine: (dataDir, tell) => openKv(dataDir, { isAlone: true, tell }),
  });
  try {
    await replica.ready();
    assertDurable(join(path, "store", "data.mdb"));
  } finally {
    await replica.close();
  }
});

test("if the name cannot be made durable, no directory is created, and the error says what to do", async () => {
  onSync = (path) => {
    if (path === root) throw Object.assign(new Error("EINVAL: invalid argument, fsync"), { code: "EINVAL" });
  };
  const path = join(root, "a", "data");
  await assert.rejects(lockDirectory(path), {
    name: "DataDirectoryError",
    message: `cannot sync ${root} (EINVAL), so a power failure could delete ${path} and all its data: use another file system`,
  });
  assert.deepEqual(readdirSync(root), []);
});

test("if a directory above an existing one cannot be synced, the start fails", async () => {
  const path = join(root, "a", "data");
  mkdirSync(path, { recursive: true });
  onSync = (synced) => {
    if (synced === root) throw Object.assign(new Error("EIO: i/o error, fsync"), { code: "EIO" });
  };
  await assert.rejects(lockDirectory(path), { message: /cannot sync .* \(EIO\)/ });
});

test("below a directory that cannot be read, an existing one can be used but none is created", async () => {
  const above = join(root, "above");
  const path = join(above, "data");
  mkdirSync(path, { recursive: true });
  const isRoot = process.getuid!() === 0;
  chmodSync(root, 0o755);
  chmodSync(above, 0o300);
  // Root may read everything, so this test changes to another user.
  if (isRoot) {
    for (const each of [above, path]) chownSync(each, 65534, 65534);
    process.seteuid!(65534);
  }
  const other = join(above, "other");
  try {
    await makeDirectory(path);
    await assert.rejects(makeDirectory(other), {
      message:
        `cannot sync ${above} (EACCES), so a power failure could delete ${other} and all its data: give this process read ` +
        `permission for it, or create ${other} yourself`,
    });
  } finally {
    if (isRoot) process.seteuid!(0);
    chmodSync(above, 0o700);
  }
  assert.deepEqual(readdirSync(above), ["data"]);
});
