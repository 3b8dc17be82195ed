// A damaged store is set aside and replaced by an empty one, even if the damage crashes the process, or the power fails
// meanwhile.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, open, readdir, readFile, rename, rm, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, test } from "node:test";
import { checkpointing } from "../../../test/support/checkpointing.js";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { NodeDisk } from "../../library/node/directory/node-disk.js";
import { createLog } from "../../library/wal/open-log.js";
import { encodePromise } from "../../library/wal/promise-file.js";
import type { KvMachine } from "../kv/machine.js";
import { compact, put } from "../kv/requests/requests-for-tests.js";
import { openKv } from "./kv-opening.js";
import { checkInChild } from "./store-check.js";
import { StoreMark } from "./store-mark.js";

const RECORDS = 200;
/** The index checkpoint covers earlier records, so they are not read when the store is opened. */
const CHECKPOINTED = 150;
const PACE = checkpointing(100, 1_000, 0, 40);

interface Lab {
  readonly dataDir: string;
  readonly file: string;
  readonly mark: string;
  readonly faults: string[];
  open(isAlone?: boolean): Promise<KvMachine>;
  /** Names of the store and of those that were set aside. */
  stores(): Promise<string[]>;
}

/** A data directory with a store of many records, closed properly. */
async function withLab(run: (lab: Lab) => Promise<void>): Promise<void> {
  const dataDir = scratchFolder();
  const faults: string[] = [];
  const lab: Lab = {
    dataDir,
    file: join(dataDir, "store", "data.mdb"),
    mark: join(dataDir, "store", "mark"),
    faults,
    open: (isAlone = false) => openKv(dataDir, { isAlone, sizes: PACE, tell: (fault) => faults.push(fault) }),
    stores: async () => (await readdir(dataDir)).filter((name) => name.startsWith("store")).sort(),
  };
  await createLog(await NodeDisk.open(dataDir));
  await fill(lab);
  await run(lab);
}

async function fill(lab: Lab): Promise<void> {
  const machine = await lab.open();
  for (let i = 0; i < RECORDS; i += 1) {
    machine.apply(put(`key-${i}`, `value of ${i}`.repeat(20)));
    if (i + 1 === CHECKPOINTED) await machine.commit(i + 1, new Uint8Array(0));
  }
  await machine.commit(RECORDS, new Uint8Array(0));
  await machine.close();
}

/**
 * `needle` must end inside its record, because lmdb does not initialize the padding byte after records of odd length.
 */
async function flipIn(path: string, needle: string): Promise<void> {
  const bytes = await readFile(path);
  let at = bytes.indexOf(needle);
  assert.ok(at >= 0, `${needle} is in the file`);
  for (; at >= 0; at = bytes.indexOf(needle, at + 1)) bytes[at]! ^= 4;
  await writeFile(path, bytes);
}

/** Writes a promise file according to which the log begins after `slot`. */
async function compactLog({ dataDir }: Lab, slot: number): Promise<void> {
  const bytes = encodePromise({ promised: 65_537, lowest: 1, highest: 1, sequence: 1, compactedUpTo: slot });
  for (const name of ["promise-a", "promise-b"]) await writeFile(join(dataDir, name), bytes);
}

async function assertReplaced(lab: Lab, reason: RegExp, name = "store.damaged-1"): Promise<void> {
  const machine = await lab.open();
  assert.equal(machine.held().slot, 0);
  await machine.close();
  assert.deepEqual(await lab.stores(), ["store", name]);
  assert.equal(lab.faults.length, 1);
  assert.match(lab.faults[0]!, reason);
  assert.ok(lab.faults[0]!.includes(name));
}

async function assertKept(lab: Lab): Promise<void> {
  const machine = await lab.open();
  assert.equal(machine.held().slot, RECORDS);
  await machine.close();
  assert.deepEqual(await lab.stores(), ["store"]);
  assert.deepEqual(lab.faults, []);
}

describe("opening the key-value store", () => {
  test("an intact store is opened, and leaves no mark", () => withLab(assertKept));

  for (const [name, damage, reason] of [
    ["a record", (lab: Lab) => flipIn(lab.file, "value of 177value"), /revision 179\.0 is damaged/],
    ["the first page", (lab: Lab) => writeAt(lab.file, 0, Buffer.alloc(4096)), /not a store/],
    ["both first pages", (lab: Lab) => writeAt(lab.file, 0, Buffer.alloc(8192, 9)), /not a store/],
    ["everything after them", zeroPages, /./],
    ["a directory in place of the file", asDirectory, /data\.mdb is not a file/],
    ["the end of the file", (lab: Lab) => truncate(lab.file, 5 * 4096), /./],
  ] as const) {
    test(`damage to ${name}: the store is set aside and replaced by an empty one`, () =>
      withLab(async (lab) => {
        await damage(lab);
        const damaged = await readFile(lab.file).catch(() => Buffer.alloc(0));
        await assertReplaced(lab, reason);
        if (damaged.length === 0) return;
        // It is kept as it was, except for what lmdb itself may have written.
        assert.equal(
          (await readFile(join(lab.dataDir, "store.damaged-1", "data.mdb"))).length,
          damaged.length,
        );
      }));
  }

  test("a file in place of the store is refused with advice, and not changed", () =>
    withLab(async (lab) => {
      const place = join(lab.dataDir, "store");
      await rm(place, { recursive: true });
      await writeFile(place, "mine");
      await assert.rejects(lab.open(), {
        name: "DataDirectoryError",
        message: /store is not a directory: move it away and start again/,
      });
      assert.equal(await readFile(place, "utf8"), "mine");
    }));

  test("a store that was marked as damaged is not opened again", () =>
    withLab(async (lab) => {
      const machine = await lab.open();
      await machine.condemn("record of revision 5.0 is damaged");
      await machine.close();
      await assertReplaced(lab, /\(record of revision 5\.0 is damaged\)/);
      // Only once: the new store is opened normally.
      await fill(lab);
      const again = await lab.open();
      assert.equal(again.held().slot, RECORDS);
      await again.close();
      assert.equal(lab.faults.length, 1);
    }));

  test("the two newest damaged stores are kept", () =>
    withLab(async (lab) => {
      for (let round = 1; round <= 4; round += 1) {
        const machine = await lab.open();
        await machine.condemn(`round ${round}`);
        await machine.close();
      }
      await (await lab.open()).close();
      assert.deepEqual(await lab.stores(), ["store", "store.damaged-3", "store.damaged-4"]);
    }));

  test("after a power failure right after the rename, the new store is not set aside", () =>
    withLab(async (lab) => {
      const machine = await lab.open();
      await machine.condemn("damage");
      await machine.close();
      await rename(join(lab.dataDir, "store"), join(lab.dataDir, "store.damaged-1"));
      await fill(lab);
      const again = await lab.open();
      assert.equal(again.held().slot, RECORDS);
      await again.close();
      assert.deepEqual(await lab.stores(), ["store", "store.damaged-1"]);
    }));

  test("a new data directory contains only directories", () =>
    withLab(async (lab) => {
      const dataDir = join(lab.dataDir, "new");
      const machine = await openKv(dataDir, { isAlone: false, tell: () => {} });
      // A data directory with files but no identity would be refused.
      const entries = await readdir(dataDir, { withFileTypes: true });
      assert.deepEqual(
        entries.filter((entry) => !entry.isDirectory()),
        [],
      );
      await machine.close();
    }));
});

describe("a store that crashes the process that opens it", () => {
  test("a durable mark exists while the store is opened", () =>
    withLab(async (lab) => {
      const mark = await StoreMark.read(join(lab.dataDir, "store"));
      assert.equal(mark.found, null);
      await mark.opening();
      assert.equal((await StoreMark.read(join(lab.dataDir, "store"))).found?.state, "opening");
      await mark.closed();
    }));

  test("if the process died while opening an intact store, the store is checked and kept", () =>
    withLab(async (lab) => {
      await dieWhileOpening(lab);
      await assertKept(lab);
    }));

  test("if the process died while opening a damaged store, another process detects the damage", () =>
    withLab(async (lab) => {
      // In a place that is not read when the store is opened.
      await dieWhileOpening(lab);
      await flipIn(lab.file, "value of 12value");
      await assertReplaced(lab, /revision 14\.0 is damaged/);
    }));

  test("an intact store that was compacted since its last index checkpoint is checked and kept", () =>
    withLab(async (lab) => {
      const machine = await lab.open();
      for (let i = 0; i < 1_200; i += 1) machine.apply(put(`more-${i}`, "1"));
      for (let i = 0; i < 1_200; i += 1) machine.apply(put(`more-${i}`, "2"));
      await machine.commit(RECORDS, new Uint8Array(0));
      for (let i = 0; i < 4; i += 1) await machine.commit(RECORDS, new Uint8Array(0));
      machine.apply(compact(RECORDS + 2_401));
      await machine.commit(RECORDS, new Uint8Array(0));
      await machine.settled();
      await machine.close();
      await dieWhileOpening(lab);
      await assertKept(lab);
    }));

  for (const text of ["", "{", "null", '{"state":"?"}', "\0\0\0\0"]) {
    test(`a mark that contains ${JSON.stringify(text)} causes a check`, () =>
      withLab(async (lab) => {
        await writeFile(lab.mark, text);
        assert.equal((await StoreMark.read(join(lab.dataDir, "store"))).found?.state, "opening");
        await assertKept(lab);
      }));
  }

  test("after two processes in a row died soon after opening the store, the third start checks it", () =>
    withLab(async (lab) => {
      const script = `
        import { openKv } from ${JSON.stringify(new URL("./kv-opening.js", import.meta.url).href)};
        await openKv(process.argv[1], { isAlone: false, tell: (fault) => console.log(fault) });
        process.kill(process.pid, "SIGKILL");`;
      for (let death = 1; death <= 2; death += 1) {
        const arguments_ = ["--input-type=module", "-e", script, lab.dataDir];
        assert.equal(spawnSync(process.execPath, arguments_).signal, "SIGKILL");
        const { found } = await StoreMark.read(join(lab.dataDir, "store"));
        assert.deepEqual(found, { state: "young", deaths: death, reason: "" });
      }
      await flipIn(lab.file, "value of 12value");
      await assertReplaced(lab, /revision 14\.0 is damaged/);
      assert.equal(existsSync(lab.mark), false);
    }));

  test("if the process dies during a scrub, the next start checks the store", () =>
    withLab(async (lab) => {
      const script = `
        import { readFileSync } from "node:fs";
        import { openKv } from ${JSON.stringify(new URL("./kv-opening.js", import.meta.url).href)};
        const machine = await openKv(process.argv[1], { isAlone: false, tell: (fault) => console.log(fault) });
        const isSaid = () => readFileSync(process.argv[1] + "/store/scrub", "utf8") === "1";
        machine.scrub(() => {
          for (let tries = 0; process.argv[2] === "while" && tries < 100_000; tries += 1)
            if (isSaid()) process.kill(process.pid, "SIGKILL");
          return false;
        });
        await machine.close();`;
      const path = join(lab.dataDir, "store");
      for (const when of ["after", "while"]) {
        const arguments_ = ["--input-type=module", "-e", script, lab.dataDir, when];
        assert.equal(spawnSync(process.execPath, arguments_).signal, when === "while" ? "SIGKILL" : null);
        assert.equal((await StoreMark.read(path)).diedInScrub, when === "while");
      }
      await assertKept(lab);
      assert.equal((await StoreMark.read(path)).diedInScrub, false);
      await writeFile(join(path, "scrub"), "1");
      await flipIn(lab.file, "value of 12value");
      await assertReplaced(lab, /revision 14\.0 is damaged/);
    }));

  const answering = `
    import { answerWith } from ${JSON.stringify(new URL("./reader-process.js", import.meta.url).href)};
    const answer = (fault) => answerWith(async () => ({ fault, isUnknown: false }));`;
  const endless = "while (true) {}";
  const programs: readonly (readonly [string, string | RegExp | null])[] = [
    ["await answer(null)", null],
    ['console.log("opened"); await answer("it is so")', "it is so"],
    ['await answer(null); process.on("exit", () => { for (;;); })', null],
    ["await answer(null); process.abort()", null],
    ['process.kill(process.pid, "SIGBUS"); setInterval(() => {}, 1000)', /crashed the process with SIGBUS/],
    ["process.abort()", /crashed the process with SIGABRT/],
    [endless, /reading it never finishes/],
  ];
  for (const [program, expected] of programs) {
    test(`the result of the checking process is understood: ${program}`, async () => {
      const folder = scratchFolder();
      const path = join(folder, "check.mjs");
      await writeFile(path, answering + program);
      const found = await checkInChild(folder, path, program === endless ? 1_000 : 60_000);
      if (expected instanceof RegExp) assert.match(found ?? "", expected);
      else assert.equal(found, expected);
    });
  }

  test("if the check fails for another reason, the store does not count as damaged", async () => {
    const folder = scratchFolder();
    const path = join(folder, "check.mjs");
    for (const program of [
      'throw new Error("no memory")',
      "process.exit(0)",
      'process.kill(process.pid, "SIGTERM"); setInterval(() => {}, 9)',
      'process.kill(process.pid, "SIGKILL"); setInterval(() => {}, 9)',
      // V8's message for this, followed by a long stack trace.
      'process._rawDebug("FATAL ERROR: Reached heap limit - JavaScript heap out of memory\\n" + " at\\n".repeat(2_000)); process.abort()',
    ]) {
      await writeFile(path, program);
      await assert.rejects(checkInChild(folder, path), /start again/);
    }
  });

  test("a check that makes progress is not aborted because this process was suspended", async () => {
    const folder = scratchFolder();
    const path = join(folder, "check.mjs");
    await writeFile(
      path,
      `${answering} setInterval(() => console.log("opening"), 10); setTimeout(answer, 900, null)`,
    );
    const checked = checkInChild(folder, path, 600);
    await new Promise(setImmediate);
    for (const until = performance.now() + 700; performance.now() < until;);
    assert.equal(await checked, null);
  });

  test("the checking process may use as much memory as this one", async () => {
    const folder = scratchFolder();
    const path = join(folder, "check.mjs");
    await writeFile(
      path,
      `${answering} import v8 from "node:v8"; await answer(v8.getHeapStatistics().heap_size_limit)`,
    );
    const script = `
      import { checkInChild } from ${JSON.stringify(new URL("./store-check.js", import.meta.url).href)};
      console.log(await checkInChild(".", process.argv[1]));`;
    const limitWith = (megabytes: number) => {
      const args = [`--max-old-space-size=${megabytes}`, "--input-type=module", "-e", script, path];
      return Number(spawnSync(process.execPath, args, { encoding: "utf8" }).stdout);
    };
    assert.ok(limitWith(9_000) >= 9_000 * 2 ** 20);
    // Each of the two processes adds its young generation, which has 192 MiB on Node.js 24.
    assert.ok(limitWith(300) < 700 * 2 ** 20);
  });
});

describe("a member without peers", () => {
  test("with its whole log: the store is set aside as usual", () =>
    withLab(async (lab) => {
      await flipIn(lab.file, "value of 177value");
      const machine = await lab.open(true);
      assert.equal(machine.held().slot, 0);
      await machine.close();
      assert.deepEqual(await lab.stores(), ["store", "store.damaged-1"]);
    }));

  for (const isCondemned of [false, true]) {
    test(`with a compacted log${isCondemned ? " and a store marked as damaged" : ""}: refused without changing anything`, () =>
      withLab(async (lab) => {
        await compactLog(lab, 150);
        if (isCondemned) {
          const machine = await lab.open(true);
          await machine.condemn("record of revision 179.0 is damaged");
          await machine.close();
        } else {
          await flipIn(lab.file, "value of 177value");
        }
        const stores = await lab.stores();
        for (let start = 1; start <= 3; start += 1) {
          await assert.rejects(lab.open(true), {
            name: "DataDirectoryError",
            message:
              /revision 179\.0 is damaged.*slots 1-150 .*restore the whole data directory from a backup/,
          });
          assert.deepEqual(await lab.stores(), stores);
        }
        assert.deepEqual(lab.faults, []);
      }));
  }
});

async function writeAt(path: string, position: number, bytes: Uint8Array): Promise<void> {
  const file = await open(path, "r+");
  await file.write(bytes, 0, bytes.length, position);
  await file.close();
}

/** Leaves the mark of a process that has died while it was opening the store. */
async function dieWhileOpening(lab: Lab): Promise<void> {
  const mark = await StoreMark.read(join(lab.dataDir, "store"));
  await mark.opening();
  const left = await readFile(lab.mark);
  await mark.closed();
  await writeFile(lab.mark, left);
}

async function asDirectory({ file }: Lab): Promise<void> {
  await rm(file);
  await mkdir(file);
}

async function zeroPages({ file }: Lab): Promise<void> {
  const { length } = await readFile(file);
  await writeAt(file, 8192, Buffer.alloc(length - 8192));
}
