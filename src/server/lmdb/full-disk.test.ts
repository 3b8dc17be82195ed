// Commits while the disk fills up: lmdb may have no space for a large transaction, but then enough for a smaller one.

import assert from "node:assert/strict";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { isNoSpace } from "../../base/no-space.js";
import { type CheckpointChunk, type RecordBatch, SEAL_BYTES, seal } from "../kv/records/record-store.js";
import { KEY_BYTES, mainOf, TAG_CHUNK, TAG_HEAD } from "./keys.js";
import { LmdbRecordStore } from "./record-store.js";

/** lmdb's error for an incomplete write. */
const EIO = 5;

type Write = (key: Uint8Array, ...more: unknown[]) => Promise<unknown>;
type Methods = Record<"put" | "remove", Write>;

/** Returns the store and the object with its database's methods, which lmdb puts into a new class for each database. */
async function open(directory: string): Promise<{ store: LmdbRecordStore; methods: Methods }> {
  const { assign } = Object;
  let methods: Methods | undefined;
  Object.assign = (target: object, ...sources: object[]) => {
    if (sources.some((source) => "put" in source && "remove" in source)) methods = target as Methods;
    return assign(target, ...sources);
  };
  try {
    const store = await LmdbRecordStore.open(directory);
    assert.ok(methods);
    return { store, methods };
  } finally {
    Object.assign = assign;
  }
}

/** While `task` runs, writes with matching keys fail as in a transaction that finds the disk full. */
async function withoutRoom(
  methods: Methods,
  name: keyof Methods,
  isFor: (key: Uint8Array) => boolean,
  task: () => Promise<void>,
  code = 28,
): Promise<void> {
  const write = methods[name];
  methods[name] = function (this: unknown, key, ...more) {
    if (!isFor(key)) return write.call(this, key, ...more);
    const commitError = Promise.reject(Object.assign(new Error("no space left on device"), { code }));
    commitError.catch(() => {});
    return Promise.reject(Object.assign(new Error("Commit failed"), { commitError }));
  };
  try {
    await task();
  } finally {
    methods[name] = write;
  }
}

const record = (main: number) => ({ main, sub: 0, sealed: seal(new Uint8Array(SEAL_BYTES + 1), main, 0) });
const chunk = (generation: number): CheckpointChunk => {
  return { generation, number: 0, sealed: seal(new Uint8Array(SEAL_BYTES + 1), generation, 0) };
};
const batch = (head: string, revision: number, more: Partial<RecordBatch>): RecordBatch => ({
  head: Buffer.from(head),
  revision,
  append: [],
  remove: [],
  chunks: [],
  keepGenerations: [],
  ...more,
});
const headOf = (store: LmdbRecordStore): string => Buffer.from(store.head() ?? []).toString();

test("when the first record of a batch does not fit on the disk, none of the batch is committed or loaded", async () => {
  const directory = join(scratchFolder(), "store");
  const { store, methods } = await open(directory);
  const append = Array.from({ length: 1_001 }, (_, i) => record(i + 2));
  const isFor = (key: Uint8Array) => key.length === KEY_BYTES && mainOf(key) < 1_002;
  await withoutRoom(methods, "put", isFor, async () => {
    await assert.rejects(store.commit(batch("first", 1_002, { append })), isNoSpace);
    const replacement = await store.replacement();
    await assert.rejects(replacement.load(append), isNoSpace);
    await replacement.abandon();
  });
  assert.equal(store.head(), undefined);
  await store.commit(batch("second", 1_002, { append }));
  assert.deepEqual([headOf(store), store.scan(2, 0, 2_000).length], ["second", 1_001]);
  await store.close();
});

test("packs that a failed commit has left do not overlap those of the next one", async () => {
  const { store, methods } = await open(join(scratchFolder(), "store"));
  const upTo = (last: number) => {
    const append = Array.from({ length: last - 1 }, (_, i) => record(i + 2));
    return batch("head", last, { append, mayPack: true });
  };
  const isHead = (key: Uint8Array) => key[0] === TAG_HEAD;
  for (const last of [2, 5]) {
    await withoutRoom(methods, "put", isHead, () => assert.rejects(store.commit(upTo(last)), isNoSpace));
  }
  await store.commit(upTo(7));
  await store.remove([record(3)]);
  assert.deepEqual(
    store.scan(0, 0, 100).map(({ main }) => main),
    [2, 4, 5, 6, 7],
  );
  assert.deepEqual([store.read(2, 0)?.length, store.read(3, 0)], [1, undefined]);
  await store.close();
});

test("when a checkpoint chunk does not fit on the disk, the head that points to it is not written", async () => {
  const directory = join(scratchFolder(), "store");
  const { store, methods } = await open(directory);
  await store.commit(batch("first", 1, { chunks: [chunk(1)], keepGenerations: [1] }));
  const second = batch("second", 1, { chunks: [chunk(2)], keepGenerations: [2] });
  const isFor = (key: Uint8Array) => key[0] === TAG_CHUNK;
  await withoutRoom(methods, "put", isFor, () => assert.rejects(store.commit(second), isNoSpace));
  await store.close();
  const { store: next } = await open(directory);
  assert.deepEqual([headOf(next), next.chunk(1, 0)?.length], ["first", 1]);
  await next.commit(second);
  assert.deepEqual([headOf(next), next.chunk(2, 0)?.length], ["second", 1]);
  await next.close();
});

test("a durable commit succeeds even if there is no space to remove old data; the next commit removes it", async () => {
  const directory = join(scratchFolder(), "store");
  const { store, methods } = await open(directory);
  const append = Array.from({ length: 1_001 }, (_, i) => record(i + 2));
  await store.commit(batch("first", 1_002, { append, chunks: [chunk(1)], keepGenerations: [1] }));
  const second = batch("second", 1_002, { remove: append, chunks: [chunk(2)], keepGenerations: [2] });
  const found = () => [headOf(store), store.scan(2, 0, 2_000).length, store.chunk(1, 0)?.length];
  await withoutRoom(
    methods,
    "remove",
    (key) => key[0] === TAG_CHUNK,
    () => store.commit(second),
  );
  assert.deepEqual(found(), ["second", 0, 1]);
  await store.commit(batch("third", 2_000, { append: [record(2_000)], keepGenerations: [2] }));
  assert.deepEqual(found(), ["third", 1, undefined]);
  const fourth = batch("fourth", 2_000, { remove: [record(2_000)], keepGenerations: [2] });
  await withoutRoom(
    methods,
    "remove",
    (key) => key.length === KEY_BYTES,
    () => store.commit(fourth),
  );
  assert.deepEqual(found(), ["fourth", 1, undefined]);
  await store.commit(batch("fifth", 2_001, { append: [record(2_001)], keepGenerations: [2] }));
  assert.deepEqual(found(), ["fifth", 1, undefined]);
  assert.equal(store.read(2_000, 0), undefined);
  await store.close();
});

test("data that a state could not remove for lack of space is not removed from the state that replaces it", async () => {
  const directory = join(scratchFolder(), "store");
  const { store, methods } = await open(directory);
  await store.commit(batch("first", 2, { append: [record(2)] }));
  const isRecord = (key: Uint8Array) => key.length === KEY_BYTES;
  const second = batch("second", 2, { remove: [record(2)] });
  await withoutRoom(methods, "remove", isRecord, () => store.commit(second));
  const replacement = await store.replacement();
  await replacement.load([record(2)]);
  store.adopt(replacement);
  await store.commit(batch("third", 2, {}));
  assert.deepEqual([headOf(store), store.read(2, 0)?.length], ["third", 1]);
  await store.close();
});

test("if two states are replaced while there is no space to remove them, both are removed later", async () => {
  const directory = join(scratchFolder(), "store");
  const { store, methods } = await open(directory);
  const large = Array.from({ length: 1_000 }, (_, i) => {
    return { main: i + 2, sub: 0, sealed: seal(new Uint8Array(SEAL_BYTES + 1_000), i + 2, 0) };
  });
  await store.commit(batch("first", 1_001, { append: large }));
  // In full pages, three records fit on one page.
  const states = () => store.size().inUse / 1_365_000;
  const replace = async () => {
    const replacement = await store.replacement();
    await replacement.load(large);
    store.adopt(replacement);
  };
  await replace();
  const isRecord = (key: Uint8Array) => key.length === KEY_BYTES;
  await withoutRoom(methods, "remove", isRecord, () => store.commit(batch("second", 1_001, {})));
  assert.ok(states() > 2, `${states()} states: the first one still exists`);
  await replace();
  await store.commit(batch("third", 1_001, {}));
  assert.deepEqual([headOf(store), store.scan(2, 0, 2_000).length], ["third", 1_000]);
  assert.ok(states() < 2, `${states()} states are in use`);
  await store.close();
});

test("an incomplete write while removing old data counts as a full disk, as in the commit itself", async () => {
  const directory = join(scratchFolder(), "store");
  const { store, methods } = await open(directory);
  await store.commit(batch("first", 1, { chunks: [chunk(1)], keepGenerations: [1] }));
  const { statfs } = fs.promises;
  // 1.2 MB are free: too little for 1 MB of data.
  Object.assign(fs.promises, { statfs: async () => ({ bavail: 300, bsize: 4096 }) });
  syncBuiltinESMExports();
  try {
    const large = { main: 2, sub: 0, sealed: seal(new Uint8Array(1_000_000), 2, 0) };
    const second = batch("second", 2, { append: [large], keepGenerations: [] });
    const isChunk = (key: Uint8Array) => key[0] === TAG_CHUNK;
    await withoutRoom(methods, "remove", isChunk, () => store.commit(second), EIO);
    assert.equal(headOf(store), "second");
  } finally {
    Object.assign(fs.promises, { statfs });
    syncBuiltinESMExports();
  }
  await store.close();
});
