// A store file of another lmdb version is not damaged. It must be refused and kept, not set aside.

import assert from "node:assert/strict";
import { open, readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, test } from "node:test";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { sealedCopy } from "../kv/records/record-store.js";
import { put } from "../kv/requests/requests-for-tests.js";
import { assertIsLmdb } from "./file.js";
import { openKv } from "./kv-opening.js";
import { LmdbRecordStore } from "./record-store.js";

const PAGE = 4096;
const MAGIC_AT = 24;
const VERSION_AT = 28;
const DATA = join("store", "data.mdb");

/** A data directory with a store that was closed properly. */
async function withStore(run: (dataDir: string) => Promise<void>): Promise<void> {
  const dataDir = scratchFolder();
  const machine = await openKv(dataDir, { isAlone: false, tell: () => {} });
  machine.apply(put("key", "value"));
  await machine.commit(1, new Uint8Array(0));
  await machine.close();
  await run(dataDir);
}

/** Writes a number at `at` in each of the first two pages. Null leaves the page unchanged. */
async function write(dataDir: string, at: number, ...values: readonly (number | null)[]): Promise<void> {
  const file = await open(join(dataDir, DATA), "r+");
  for (const [page, value] of values.entries()) {
    if (value === null) continue;
    const bytes = Buffer.alloc(4);
    bytes.writeUInt32LE(value);
    await file.write(bytes, 0, 4, page * PAGE + at);
  }
  await file.close();
}

type Harm = (dataDir: string) => Promise<void>;
const versions =
  (...values: (number | null)[]): Harm =>
  (dataDir) =>
    write(dataDir, VERSION_AT, ...values);
const onePageOf =
  (page: number, version: number): Harm =>
  async (dataDir) => {
    await write(dataDir, VERSION_AT, version, version);
    await write(dataDir, MAGIC_AT, ...(page === 0 ? [null, 0] : [0, null]));
  };

const UNKNOWN: readonly (readonly [string, number, Harm])[] = [
  ["both pages of a newer version", 3, versions(3, 3)],
  ["both pages of an older version", 1, versions(1, 1)],
  ["both pages of version 999, which development builds of lmdb use", 999, versions(999, 999)],
  ["the first page of another version, the second unreadable", 3, onePageOf(0, 3)],
  ["the second page of another version, the first unreadable", 3, onePageOf(1, 3)],
  [
    "one page of another version, and nothing after it",
    3,
    async (dataDir) => {
      await write(dataDir, VERSION_AT, 3, 3);
      await writeFile(join(dataDir, DATA), (await readFile(join(dataDir, DATA))).subarray(0, PAGE));
    },
  ],
];

const DAMAGED: readonly (readonly [string, Harm])[] = [
  ["only the first page of another version", versions(3, null)],
  ["only the second page of another version", versions(null, 3)],
  ["pages of two other versions", versions(3, 6)],
  ["the first page unreadable, the second intact", (dataDir) => write(dataDir, MAGIC_AT, 0)],
  ["the second page unreadable, the first intact", (dataDir) => write(dataDir, MAGIC_AT, null, 0)],
  ["both pages unreadable", (dataDir) => write(dataDir, MAGIC_AT, 0, 0)],
  ["an invalid page size", (dataDir) => write(dataDir, 48, 0xfffffff0)],
  ["a few bytes", (dataDir) => writeFile(join(dataDir, DATA), "few")],
];

describe("the version of a file of lmdb", () => {
  test("an intact file", () =>
    withStore(async (dataDir) => {
      await assertIsLmdb(join(dataDir, "store"));
    }));

  for (const [what, version, harm] of UNKNOWN) {
    test(`${what}: of another version`, () =>
      withStore(async (dataDir) => {
        await harm(dataDir);
        await assert.rejects(assertIsLmdb(join(dataDir, "store")), {
          name: "UnknownStoreFormat",
          message: `the file of the store has lmdb format ${version}, but this version supports 2: start a version that supports it`,
        });
      }));
  }

  for (const [what, harm] of DAMAGED) {
    test(`${what}: damaged`, () =>
      withStore(async (dataDir) => {
        await harm(dataDir);
        await assert.rejects(assertIsLmdb(join(dataDir, "store")), { name: "StoreCorrupt" });
      }));
  }
});

describe("a store of another version of lmdb", () => {
  for (const mark of [null, "opening"]) {
    for (const isAlone of [false, true]) {
      const whose = isAlone ? "a member without peers" : "a member with peers";
      const how = mark === null ? "closed properly" : "whose process died while opening it";
      test(`${whose}, ${how}: refused without changing anything`, () =>
        withStore(async (dataDir) => {
          await versions(3, 3)(dataDir);
          const markPath = join(dataDir, "store", "mark");
          if (mark !== null)
            await writeFile(markPath, JSON.stringify({ state: mark, deaths: 0, reason: "" }));
          const files = await readdir(dataDir, { recursive: true });
          const before = await readFile(join(dataDir, DATA));
          const tell = (fault: string) => assert.fail(fault);
          await assert.rejects(openKv(dataDir, { isAlone, tell }), { name: "UnknownStoreFormat" });
          assert.deepEqual(await readdir(dataDir, { recursive: true }), files);
          assert.deepEqual(await readFile(join(dataDir, DATA)), before);
        }));
    }
  }

  test("if only one of its pages has another version, the store is set aside as damaged", () =>
    withStore(async (dataDir) => {
      await versions(3, null)(dataDir);
      const told: string[] = [];
      const machine = await openKv(dataDir, { isAlone: false, tell: (fault) => told.push(fault) });
      assert.equal(machine.held().slot, 0);
      await machine.close();
      assert.deepEqual((await readdir(dataDir)).sort(), ["store", "store.damaged-1"]);
      assert.equal(told.length, 1);
    }));
});

describe("a store whose head is of another version", () => {
  for (const state of [null, "opening"] as const) {
    const how = state === null ? "closed properly" : "whose process died while opening it";
    test(`${how}: refused because of its version, and nothing that this version considers left over is removed`, () =>
      withStore(async (dataDir) => {
        const store = await LmdbRecordStore.open(join(dataDir, "store"));
        const append = [{ main: 7, sub: 0, sealed: sealedCopy(Buffer.of(1), 7, 0) }];
        const nothing = { remove: [], chunks: [], keepGenerations: [] };
        await store.commit({ head: Buffer.of(9), revision: 2, append, ...nothing });
        await store.close();
        const mark = join(dataDir, "store", "mark");
        if (state !== null) await writeFile(mark, JSON.stringify({ state, deaths: 0, reason: "" }));
        const before = await readFile(join(dataDir, DATA));
        await assert.rejects(openKv(dataDir, { isAlone: false, tell: () => {} }), {
          name: "UnknownStoreFormat",
          message:
            "the head of the store has format 9, but this version supports 2 to 7: start a version that supports it",
        });
        assert.ok(before.equals(await readFile(join(dataDir, DATA))), "nothing was written");
      }));
  }
});
