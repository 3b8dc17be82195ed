// The log's thread does what the pool does, reports the same errors, and lives for as long as it is used.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { test } from "node:test";
import threads from "node:worker_threads";
import { start } from "../../../../test/support/process.js";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { WitnessMachine } from "../../replica/state/witness-machine.js";
import { settled } from "../../wal/promise-file.js";
import { type FileCalls, POOL_CALLS, settle } from "./file-calls.js";
import { LogThread } from "./log-thread.js";
import { PLACES } from "./log-thread-program.js";
import { NodeDisk } from "./node-disk.js";
import { openStorage } from "./storage.js";

const SEGMENT = "log-0000000001";
const DEVICE = 1;

test("it writes and reads parts of buffers, small and large, and leaves them to their owner", async (t) => {
  const thread = await LogThread.join(DEVICE);
  t.after(() => thread.leave());
  const disk = NodeDisk.in(scratchFolder(), thread);
  const file = await disk.open(SEGMENT, true);
  const all = Uint8Array.from({ length: 200_000 }, (_, i) => i % 251);
  let size = 0;
  for (const length of [1, 32 << 10, 7, (32 << 10) + 1, 100_000]) {
    const part = all.subarray(size, size + length);
    await settled((done) => file.writeAndSync!(size, part, done));
    assert.deepEqual(await file.read(size, length + 10), part);
    size += length;
  }
  await disk.syncDirectory();
  assert.equal(await file.size(), size);
  await file.close();
  assert.deepEqual(await disk.read(SEGMENT), all.subarray(0, size));
});

test("its errors are those of the pool", async (t) => {
  const thread = await LogThread.join(DEVICE);
  t.after(() => thread.leave());
  const missing = join(scratchFolder(), "missing");
  const errorOf = (calls: FileCalls): Promise<unknown> =>
    settle<number>((done) => calls.open(missing, "r", done)).catch((error: Error) => [
      error.message,
      { ...error, message: "" },
    ]);
  assert.deepEqual(await errorOf(thread), await errorOf(POOL_CALLS));
});

test("a short write that fails reports the error, and is not repeated", async (t) => {
  const thread = await LogThread.join(DEVICE);
  t.after(() => thread.leave());
  const path = join(scratchFolder(), "read-only");
  writeFileSync(path, "abc");
  const descriptor = await settle<number>((done) => thread.open(path, "r", done));
  await assert.rejects(
    settle<number>((done) => thread.write(descriptor, Uint8Array.of(1), 0, done)),
    { code: "EBADF", syscall: "write" },
  );
  assert.equal(await settle<number>((done) => thread.size(descriptor, done)), 3);
  await settle((done) => thread.close(descriptor, done));
});

test("calls that are made at once happen in their order, and each gets its own reply", async (t) => {
  const thread = await LogThread.join(DEVICE);
  t.after(() => thread.leave());
  const path = join(scratchFolder(), "file");
  const descriptor = await settle<number>((done) => thread.open(path, "w", done));
  const write = (text: string): Promise<number> =>
    settle((done) => thread.write(descriptor, Buffer.from(text), 0, done));
  assert.deepEqual(await Promise.all(["aaaa", "bbb", "", "cc", "d"].map(write)), [4, 3, 0, 2, 1]);
  assert.equal(await write(""), 0);
  await settle((done) => thread.close(descriptor, done));
  assert.equal(readFileSync(path, "utf8"), "dcba");
});

test("no write takes another's bytes, with fewer or more calls in flight than there are shared places", async (t) => {
  const thread = await LogThread.join(DEVICE);
  t.after(() => thread.leave());
  for (const writers of [2, PLACES - 1, PLACES, PLACES + 1, 3 * PLACES]) {
    const path = join(scratchFolder(), "file");
    const descriptor = await settle<number>((done) => thread.open(path, "w", done));
    // Every seventh is too long for a place, and so travels as a message between the others.
    const pieces = Array.from({ length: 20 * PLACES }, (_, i) =>
      Buffer.alloc(i % 7 === 0 ? 40_000 : 1 + i, i),
    );
    const left = pieces.values();
    let end = 0;
    const keepWriting = async (): Promise<void> => {
      for (const piece of left) {
        const position = end;
        end += piece.length;
        assert.equal(
          await settle<number>((done) => thread.write(descriptor, piece, position, done)),
          piece.length,
        );
      }
    };
    await Promise.all(Array.from({ length: writers }, keepWriting));
    await settle((done) => thread.close(descriptor, done));
    assert.ok(readFileSync(path).equals(Buffer.concat(pieces)), `with ${writers} writers`);
  }
});

test("replicas share it, and it ends after the last of them and the last open file", async () => {
  const thread = await LogThread.join(DEVICE);
  assert.equal(await LogThread.join(DEVICE), thread);
  const file = await NodeDisk.in(scratchFolder(), thread).open(SEGMENT, true);
  thread.leave();
  thread.leave();
  await settled((done) => file.write(0, Uint8Array.of(1), done));
  await file.close();
  // The number of the descriptor may belong to another file by now.
  await assert.rejects(file.size(), /the thread of the log has ended/);
  const next = await LogThread.join(DEVICE);
  next.leave();
  assert.notEqual(next, thread);
});

test("another disk gets its own thread, and many logs on one disk get up to four", async (t) => {
  const joined: LogThread[] = [];
  t.after(() => {
    for (const thread of joined) thread.leave();
  });
  const threadsAfter = async (device: number, replicas: number): Promise<number> => {
    for (let i = 0; i < replicas; i += 1) joined.push(await LogThread.join(device));
    return new Set(joined).size;
  };
  assert.equal(await threadsAfter(DEVICE, 3), 1);
  assert.equal(await threadsAfter(DEVICE + 1, 1), 2);
  assert.equal(await threadsAfter(DEVICE, 20), 5);
});

// This needs a process of its own, because the test runner keeps its process alive.
test("if it dies during a call, the process stays alive until the call has got the reason", async () => {
  const program = `
    import { syncBuiltinESMExports } from "node:module";
    import threads from "node:worker_threads";
    threads.Worker = class extends threads.Worker {
      constructor(program, options) {
        super('require("node:fs").fstatSync = () => process.exit(3);' + program, options);
      }
    };
    syncBuiltinESMExports();
    const { LogThread } = await import(${JSON.stringify(new URL("log-thread.js", import.meta.url))});
    (await LogThread.join(${DEVICE})).size(0, (error) => console.log(error.message));`;
  const output = await start(process.execPath, ["--input-type=module", "--eval", program]).succeeded();
  assert.match(output, /the thread of the log has ended: it has exited with status 3/);
});

test("where no thread can start, the log uses the pool, and the operator is told", async (t) => {
  const { Worker } = threads;
  t.after(() => {
    threads.Worker = Worker;
    syncBuiltinESMExports();
  });
  let isPortClosed = false;
  threads.Worker = class extends Worker {
    constructor(_program: string | URL, options?: threads.WorkerOptions) {
      // If the system refuses a thread, Node.js has already taken the port.
      const { port } = options!.workerData;
      structuredClone(port, { transfer: [port] }).on("close", () => {
        isPortClosed = true;
      });
      super(assert.fail("threads are forbidden"));
    }
  };
  syncBuiltinESMExports();
  const { disk, faults, release } = await openStorage(
    scratchFolder(),
    () => new WitnessMachine(),
    async () => {},
  );
  t.after(release);
  assert.match(String(faults), /the thread of the log cannot start \(threads are forbidden\)/);
  const file = await disk.open(SEGMENT, true);
  await settled((done) => file.writeAndSync!(0, Uint8Array.of(1), done));
  await file.close();
  assert.deepEqual(await disk.read(SEGMENT), Uint8Array.of(1));
  assert.ok(isPortClosed, "the port that was meant for the thread is still open");
});
