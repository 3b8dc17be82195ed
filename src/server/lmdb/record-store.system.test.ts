// The record store on lmdb fulfils the contract of record stores, even if its process is killed.

import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, test } from "node:test";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { KvMachine } from "../kv/machine.js";
import { type RecordStore, seal } from "../kv/records/record-store.js";
import { type RecordStoreUnderTest, recordStoreContract } from "../kv/records/record-store-contract.js";
import { put } from "../kv/requests/requests-for-tests.js";
import { openLmdb } from "./database.js";
import { recordKey } from "./keys.js";
import { LmdbRecordStore } from "./record-store.js";
import { UNWATCHED } from "./store-watch.js";

/** A crash is simulated by copying the files. Data that lmdb has not flushed does not count there (`safeRestore`). */
async function make(mayPack: boolean): Promise<RecordStoreUnderTest> {
  const root = scratchFolder();
  let directory = join(root, "0");
  let life = 0;
  let current = await LmdbRecordStore.open(directory);
  /** Stores that crashed, and are closed when their pending work is done. */
  const closed: Promise<void>[] = [];
  let inFlight: Promise<void> = Promise.resolve();
  const watchCommits = (store: LmdbRecordStore): void => {
    const commit = store.commit.bind(store);
    store.commit = (batch) => {
      inFlight = commit({ ...batch, mayPack });
      return inFlight;
    };
  };
  watchCommits(current);
  const openAgain = async (): Promise<RecordStore> => {
    current = await LmdbRecordStore.open(directory);
    watchCommits(current);
    return current;
  };
  return {
    store: current,
    async reopen() {
      await current.close();
      return openAgain();
    },
    async crash() {
      life += 1;
      const next = join(root, String(life));
      cpSync(directory, next, { recursive: true });
      const crashed = current;
      closed.push(inFlight.then(() => crashed.close()));
      directory = next;
      return openAgain();
    },
    async damage({ main, sub }) {
      const sealed = current.read(main, sub);
      assert.ok(sealed);
      await current.close();
      const file = join(directory, "data.mdb");
      const bytes = await readFile(file);
      let found = 0;
      // Free pages contain older copies, so all copies are damaged.
      for (let at = bytes.indexOf(sealed); at >= 0; at = bytes.indexOf(sealed, at + 1)) {
        bytes[at + sealed.length - 1]! ^= 0x10;
        found += 1;
      }
      assert.ok(found > 0, "the record is found in the file");
      await writeFile(file, bytes);
      return openAgain();
    },
    async dispose() {
      await Promise.all([...closed, current.close()]);
    },
  };
}

/** Gives the meta page at `page` a version that does not exist. */
function withVersion(store: Buffer, page: number): Buffer {
  store.writeUInt32LE(99, page + 28);
  return store;
}

describe("lmdb record store", () => {
  for (const one of recordStoreContract) {
    test(one.name, () => one.run(() => make(false)));
    test(`with packs: ${one.name}`, () => one.run(() => make(true)));
  }

  for (const [name, damage] of [
    ["bytes of something else", () => Buffer.alloc(20_000, 7)],
    ["a few bytes", () => Buffer.from("not a store")],
    ["a store whose first page is zeroed", (store: Buffer) => store.fill(0, 0, 4096)],
    ["a store with one page of another lmdb version", (store: Buffer) => withVersion(store, 0)],
    ["a store truncated after its first page", (store: Buffer) => store.subarray(0, 4096)],
  ] as const) {
    test(`${name}: refused without changing anything`, async () => {
      const directory = scratchFolder();
      await (await LmdbRecordStore.open(directory)).close();
      const file = join(directory, "data.mdb");
      const bytes = damage(await readFile(file));
      await writeFile(file, bytes);
      await assert.rejects(LmdbRecordStore.open(directory), { name: "StoreCorrupt", message: /data\.mdb/ });
      assert.deepEqual(await readFile(file), bytes);
    });
  }

  test("an invalid key among the records is reported as damage by visits and scans", async () => {
    const directory = scratchFolder();
    await (await LmdbRecordStore.open(directory)).close();
    const db = openLmdb<Buffer, Uint8Array>({ path: directory, encoding: "binary", keyEncoding: "binary" });
    // After the lowest valid key, and before the first one above the head.
    await db.put(Buffer.concat([recordKey(0, 0, 0), Buffer.of(7)]), Buffer.from("?"));
    await db.close();
    const store = await LmdbRecordStore.open(directory);
    assert.throws(() => store.scan(0, 0, 10), {
      name: "StoreCorrupt",
      message: /a record has an invalid key/,
    });
    assert.throws(() => store.visit(0, 0, () => true), { name: "StoreCorrupt" });
    assert.throws(() => [...store.everything()], { name: "StoreCorrupt" });
    await store.close();
  });
});

test("an error thrown by a visitor is not reported as damage, and the store stays usable", async () => {
  const directory = scratchFolder();
  const store = await LmdbRecordStore.open(directory);
  const machine = await KvMachine.open(store);
  for (let i = 0; i < 5; i += 1) machine.apply(put(`key-${i}`, `${i}`));
  await machine.commit(1, new Uint8Array(0));
  const error = new RangeError("no memory");
  for (const at of [0, 2]) {
    let seen = 0;
    const take = () => {
      seen += 1;
      if (seen > at) throw error;
      return true;
    };
    assert.throws(() => store.visit(0, 0, take), error);
  }
  const bodies = store.scan(0, 0, 10).map(({ body }) => body);
  assert.equal(bodies.length, 5);
  const copies = bodies.map((body) => body.slice());
  store.visit(0, 0, () => true);
  const places = new Set<number>();
  store.visit(0, 0, (_, __, body) => places.add(body.byteOffset).size > 0);
  assert.equal(places.size, 1, "visited records are not copied");
  assert.deepEqual(bodies, copies, "scanned records are copied");
  await machine.close();
});

test("a visit that ends early releases old pages for reuse", async () => {
  const directory = scratchFolder();
  const store = await LmdbRecordStore.open(directory);
  const write = async (round: number) => {
    const of = (n: number) => Array.from({ length: 100 }, (_, i) => ({ main: n * 100 + i + 1, sub: 0 }));
    const append = of(round).map((at) => ({ ...at, sealed: seal(new Uint8Array(1_000), at.main, at.sub) }));
    const remove = round === 0 ? [] : of(round - 1);
    const batch = { head: new Uint8Array(0), revision: (round + 1) * 100, append, remove };
    await store.commit({ ...batch, chunks: [], keepGenerations: [] });
  };
  for (let round = 0; round < 10; round += 1) await write(round);
  const before = store.size().total;
  for (let round = 10; round < 60; round += 1) {
    store.visit(0, 0, () => false);
    assert.throws(() => store.visit(0, 0, () => assert.fail("enough")), /enough/);
    await write(round);
  }
  assert.ok(store.size().total < 2 * before, `${store.size().total} bytes, ${before} before`);
  await store.close();
});

test("the watcher is called for each slice while remains of a crash are removed and records are loaded", async () => {
  const directory = scratchFolder();
  const machine = await KvMachine.open(await LmdbRecordStore.open(directory));
  for (let i = 0; i < 1_600; i += 1) machine.apply(put(`key-${i}`, ""));
  await machine.commit(1, new Uint8Array(0));
  await machine.close();
  const store = await LmdbRecordStore.open(directory);
  const records = Array.from({ length: 3_500 }, (_, i) => ({ main: i + 2, sub: 0, sealed: Buffer.of(1) }));
  await (await store.replacement()).load(records);
  await store.close();
  let slices = 0;
  const goesOn = () => {
    slices += 1;
  };
  const again = await LmdbRecordStore.open(directory, { ...UNWATCHED, goesOn });
  assert.equal(slices, 4);
  await (await KvMachine.open(again)).close();
  assert.equal(slices, 8);
});

test("the watcher is told how long the disk took for each commit", async () => {
  const directory = scratchFolder();
  const times: number[] = [];
  const committed = (ms: number) => times.push(ms);
  const machine = await KvMachine.open(await LmdbRecordStore.open(directory, { ...UNWATCHED, committed }));
  for (let slot = 1; slot <= 3; slot += 1) {
    machine.apply(put(`key-${slot}`, ""));
    await machine.commit(slot, new Uint8Array(0));
    assert.equal(times.length, slot);
  }
  assert.ok(times.every((ms) => ms > 0));
  await machine.close();
});

test("an empty store has no free space inside, so its size in use is not zero", async () => {
  const store = await LmdbRecordStore.open(scratchFolder());
  const { total, inUse } = store.size();
  await store.close();
  assert.equal(inUse, total);
});
