// When a disk counts as slow.
import assert from "node:assert/strict";
import { test } from "node:test";
import { WritePace } from "../../wal/write-pace.js";
import { DiskWatch } from "./disk-watch.js";

const T = 500;

/** A log whose syncs take `syncMs`, and a watch that checks it with every heartbeat. */
class Watched {
  readonly pace = new WritePace();
  readonly watch = new DiskWatch({
    heartbeatMs: 50,
    electionMs: T,
    log: { pace: this.pace, restate: () => this.#probe() },
  });
  now = 0;
  syncMs = 1;
  probes = 0;
  #write: { endsAt: number } | null = null;

  write(bytes: number, syncs = 1): void {
    if (this.#write !== null) return;
    this.pace.begin(this.now);
    this.pace.add(syncs, bytes);
    this.#write = { endsAt: this.now + syncs * this.syncMs };
  }

  #probe(): void {
    this.probes += 1;
    this.write(0, 2);
  }

  /** Returns whether the disk has counted as slow at any time. */
  pass(ms: number, each = (): void => {}): boolean {
    let wasSlow = false;
    for (const end = this.now + ms; this.now < end; this.now += 1) {
      if (this.#write !== null && this.#write.endsAt <= this.now) {
        this.pace.end(this.now);
        this.#write = null;
      }
      each();
      if (this.now % 50 === 0) this.watch.check(this.now);
      wasSlow ||= this.watch.isSlow;
    }
    return wasSlow;
  }
}

test("a write that hangs makes the disk slow after some election timeouts", () => {
  const log = new Watched();
  log.syncMs = Number.POSITIVE_INFINITY;
  log.write(100);
  assert.equal(log.pass(4 * T), false);
  assert.equal(log.pass(2 * T), true);
});

test("in an idle cluster, probes confirm a slow disk after one write, and notice when it has recovered", () => {
  const log = new Watched();
  log.syncMs = 300;
  log.write(100);
  assert.equal(log.pass(6 * T), true);
  log.syncMs = 1;
  log.pass(3 * T);
  const { probes } = log;
  assert.equal(log.pass(20 * T), false);
  assert.equal(log.probes, probes);
});

test("one slow write, and a steady stream of long batches, do not make a disk slow", () => {
  const log = new Watched();
  log.syncMs = 2 * T;
  log.write(100);
  log.syncMs = 100;
  assert.equal(log.pass(20 * T), false);
  log.syncMs = 400;
  assert.equal(
    log.pass(20 * T, () => log.write(4 << 20)),
    false,
  );
});

test("a pause of the process in the middle of a write does not make a disk slow", () => {
  const log = new Watched();
  log.pass(T);
  log.write(100);
  log.now += 100 * T;
  log.watch.check(log.now);
  assert.equal(log.pass(20 * T), false);
});

test("an event loop that is blocked again and again does not make a disk slow, but a hung disk is still found", () => {
  const log = new Watched();
  const blockOften = (): boolean => {
    let wasSlow = false;
    for (let i = 0; i < 400; i += 1) {
      log.write(100);
      log.now += 199;
      // The timers of the event loop come before the callback of the write.
      log.watch.check(log.now);
      wasSlow ||= log.pass(1);
    }
    return wasSlow;
  };
  assert.equal(blockOften(), false);
  assert.equal(log.watch.waitMs, 0);
  log.syncMs = Number.POSITIVE_INFINITY;
  assert.equal(blockOften(), true);
});

test("short pauses of the process do not make it forget that the disk is slow", () => {
  const log = new Watched();
  log.syncMs = 300;
  log.write(100);
  log.pass(6 * T);
  for (let i = 0; i < 20; i += 1) {
    log.now += 200;
    log.pass(350);
    assert.equal(log.watch.isSlow, true);
  }
});
