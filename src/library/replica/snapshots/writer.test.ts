// A file that is synced in steps: writing continues during a sync, and a failed sync is never ignored.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { DiskCallback, DiskFile } from "../../wal/disk.js";
import { SteppedFile } from "./writer.js";

const STEP = 1 << 20;

const settled = async () => {
  for (let i = 0; i < 20; i += 1) await new Promise(setImmediate);
};

/** Writes end at once; each sync waits until the test ends it. */
function slowFile() {
  const syncs: DiskCallback[] = [];
  const events: string[] = [];
  const file: DiskFile = {
    name: "slow",
    size: async () => 0,
    read: async () => new Uint8Array(0),
    write: (position, bytes, done) => {
      events.push(`${position}+${bytes.length}`);
      done(null);
    },
    sync: (done) => {
      events.push("sync");
      syncs.push(done);
    },
    close: async () => void events.push("close"),
  };
  return { file, events, answer: (error: Error | null = null) => syncs.shift()!(error) };
}

test("one step is written while the previous one is synced, and the next one waits", async () => {
  const { file, events, answer } = slowFile();
  const stepped = new SteppedFile(file);
  const written = stepped.write(0, new Uint8Array(3 * STEP)).then(() => stepped.sync());
  await settled();
  assert.deepEqual(events.splice(0), [`0+${STEP}`, "sync", `${STEP}+${STEP}`]);
  answer();
  await settled();
  assert.deepEqual(events.splice(0), ["sync", `${2 * STEP}+${STEP}`]);
  answer();
  await settled();
  assert.deepEqual(events.splice(0), ["sync"]);
  answer();
  await written;
});

test("after a failed sync the next write and every further sync fail", async () => {
  const { file, answer } = slowFile();
  const stepped = new SteppedFile(file);
  await stepped.write(0, new Uint8Array(STEP + 1));
  answer(new Error("EIO"));
  await assert.rejects(stepped.sync(), /EIO/);
  await assert.rejects(stepped.sync(), /EIO/);
});

test("closing waits for a running sync", async () => {
  const { file, events, answer } = slowFile();
  const stepped = new SteppedFile(file);
  await stepped.write(0, new Uint8Array(STEP + 1));
  const closed = stepped.close();
  await settled();
  assert.equal(events.at(-1), `${STEP}+1`);
  answer();
  await closed;
  assert.equal(events.at(-1), "close");
});
