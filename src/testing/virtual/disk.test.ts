// The disk in virtual time: operations end later, and a process that has died gets no answer and changes nothing.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../base/random.js";
import { VirtualDisk } from "./disk.js";
import { EventQueue } from "./event-queue.js";
import { ProcessLife } from "./process-life.js";

function fixture() {
  const queue = new EventQueue();
  const disk = new VirtualDisk(queue, new Random(1));
  const begin = () => {
    const life = new ProcessLife(queue, new Random(2), 1, 0);
    return { life, view: disk.view(life) };
  };
  const settle = () => {
    while (queue.step());
  };
  return { queue, disk, begin, settle };
}

test("a sync takes virtual time, and what it covers survives a power failure", async () => {
  const { queue, disk, begin, settle } = fixture();
  const first = begin();
  const file = await first.view.open("a", true);
  await first.view.syncDirectory();
  const done: string[] = [];
  file.write(0, Uint8Array.of(1), () => done.push("write"));
  file.sync(() => done.push("sync"));
  assert.deepEqual(done, []);
  settle();
  assert.deepEqual(done, ["write", "sync"]);
  assert.ok(queue.now > 0);
  first.life.die();
  disk.losePower();
  assert.deepEqual(await begin().view.read("a"), Uint8Array.of(1));
});

test("a dead process gets no answers, and can no longer change files", async () => {
  const { disk, begin, settle } = fixture();
  const first = begin();
  const file = await first.view.open("a", true);
  file.write(0, Uint8Array.of(1), () => assert.fail("it is dead"));
  first.life.die();
  disk.endProcess();
  const second = begin();
  file.write(0, Uint8Array.of(2), () => assert.fail("it is dead"));
  file.sync(() => assert.fail("it is dead"));
  first.view.remove("a").then(() => assert.fail("it is dead"), assert.fail);
  settle();
  assert.deepEqual(await second.view.read("a"), Uint8Array.of(1));
});
