// If a start finds that the disk cannot read a sector of the store, the store counts as damaged. Otherwise every start
// would fail, although the log and the peers have all data.

import assert from "node:assert/strict";
import { readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { withBadSector } from "../../../test/support/bad-sector.js";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import type { KvMachine } from "../kv/machine.js";
import { put } from "../kv/requests/requests-for-tests.js";
import { openKv } from "./kv-opening.js";
import { checkInChild } from "./store-check.js";
import { StoreMark } from "./store-mark.js";

interface Lab {
  readonly store: string;
  readonly faults: string[];
  start(): Promise<KvMachine>;
}

/** A store with one record, closed properly. */
async function withStore(run: (lab: Lab) => Promise<void>): Promise<void> {
  const dataDir = scratchFolder();
  const faults: string[] = [];
  const start = () => openKv(dataDir, { isAlone: false, tell: (fault) => faults.push(fault) });
  const machine = await start();
  machine.apply(put("key", "value"));
  await machine.commit(1, new Uint8Array(0));
  await machine.close();
  await run({ store: join(dataDir, "store"), faults, start });
}

/** Starts with a bad sector. Returns the slot of the store afterwards. */
async function slotAfter({ start }: Lab, path: string, from: number, times?: number): Promise<number> {
  const machine = await withBadSector(path, [from, from + 512], start, times);
  const { slot } = machine.held();
  await machine.close();
  return slot;
}

for (const from of [0, 4096]) {
  test(`in the first pages, at ${from}: the store is set aside and replaced by an empty one`, () =>
    withStore(async (lab) => {
      assert.equal(await slotAfter(lab, join(lab.store, "data.mdb"), from), 0);
      const names = await readdir(join(lab.store, ".."));
      assert.deepEqual(names.sort(), ["store", "store.damaged-1"]);
      assert.equal(lab.faults.length, 1);
      assert.match(lab.faults[0]!, /data\.mdb cannot be read \(EIO\)/);
    }));
}

test("a sector that can be read at a later attempt does not count as damage", () =>
  withStore(async (lab) => {
    assert.equal(await slotAfter(lab, join(lab.store, "data.mdb"), 0, 2), 1);
    assert.deepEqual(lab.faults, []);
  }));

test("the process that checks a store also reports damage", () =>
  withStore(async ({ store }) => {
    const preload = join(store, "preload.mjs");
    const support = new URL("../../../test/support/bad-sector.js", import.meta.url).href;
    const path = JSON.stringify(join(store, "data.mdb"));
    await writeFile(
      preload,
      `import { withBadSector } from ${JSON.stringify(support)};
      withBadSector(${path}, [0, 512], () => new Promise(() => {}));`,
    );
    const { NODE_OPTIONS } = process.env;
    process.env.NODE_OPTIONS = `${NODE_OPTIONS ?? ""} --import ${preload}`;
    try {
      assert.match((await checkInChild(store)) ?? "", /data\.mdb cannot be read \(EIO\)/);
    } finally {
      if (NODE_OPTIONS === undefined) delete process.env.NODE_OPTIONS;
      else process.env.NODE_OPTIONS = NODE_OPTIONS;
    }
  }));

test("an unreadable mark or scrub file causes a check, and the start writes both again", () =>
  withStore(async (lab) => {
    const { store } = lab;
    const nothing = { mark: null, diedInScrub: false, unreadable: [] };
    const opening = { state: "opening", deaths: 0, reason: "" };
    for (const [name, expected] of [
      ["mark", { mark: opening, diedInScrub: false, unreadable: ["mark"] }],
      ["scrub", { mark: null, diedInScrub: true, unreadable: ["scrub"] }],
    ] as const) {
      const path = join(store, name);
      const look = async () => {
        const { found: mark, diedInScrub, unreadable } = await StoreMark.read(store);
        return { mark, diedInScrub, unreadable };
      };
      if (name === "mark") await writeFile(path, JSON.stringify({ state: "young", deaths: 1, reason: "" }));
      assert.deepEqual(await withBadSector(path, [0, 512], look), expected);
      assert.equal(await slotAfter(lab, path, 0), 1);
      assert.deepEqual(await look(), nothing);
    }
    assert.equal(await readFile(join(store, "scrub"), "utf8"), "0");
    assert.deepEqual(lab.faults, []);
  }));
