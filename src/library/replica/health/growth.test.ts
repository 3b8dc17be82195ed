// What is refused and what is dropped while there is no disk space.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ManualClock } from "../../../../test/support/wal-life.js";
import type { Event } from "../../../paxos/terms/event.js";
import { DiskSpace } from "../../wal/disk-space.js";
import { admitted, refusalOf } from "./growth.js";

const machine = { decode: (payload: Uint8Array) => payload[0]!, grows: (command: number) => command === 1 };

const command = (number: number) => ({
  origin: 2,
  incarnation: 1,
  number,
  settled: 0,
  payload: Uint8Array.of(number),
});

const forward = (...numbers: number[]): Event => ({
  kind: "message",
  from: 2,
  message: { kind: "forward", commands: numbers.map(command), hops: 1 },
});

test("while too few replicas have disk space, the leader refuses and drops commands that add data, and says why", () => {
  const told: string[] = [];
  const tell = (text: string) => void told.push(text);
  const space = new DiskSpace(new ManualClock(), { onFault: tell, onWell: tell, onBroken: assert.ifError });
  const gate = { machine, space, wal: { isStuck: false }, core: { isLeading: true } };
  assert.deepEqual(admitted(forward(1, 2), gate), forward(1, 2));
  assert.equal(refusalOf(1, machine, space), null);
  space.setQuorumFull(true);
  assert.deepEqual(admitted(forward(1, 2), gate), forward(2));
  assert.equal(admitted(forward(1), gate), null);
  // A follower passes them on.
  assert.deepEqual(admitted(forward(1), { ...gate, core: { isLeading: false } }), forward(1));
  assert.deepEqual(space.counters, { fullDisks: 0, droppedForRoom: 2 });
  const refusal = refusalOf(1, machine, space);
  assert.match(refusal!.message, /^the command was not proposed: the disks of too many voters are full, /);
  assert.equal(refusalOf(2, machine, space), null);
  space.setQuorumFull(false);
  assert.equal(refusalOf(1, machine, space), null);
  assert.deepEqual(space.alarms, []);
  assert.match(told.join("; "), /^the disks of too many .*; enough voters have free disk space again$/);
});

test("while the log waits for space or a descriptor, messages that would be recorded are dropped", () => {
  const space = new DiskSpace(new ManualClock());
  const gate = { machine, space, wal: { isStuck: true }, core: { isLeading: false } };
  const transfer: Event = { kind: "message", from: 2, message: { kind: "transfer", ballot: 1, to: 1 } };
  assert.equal(admitted(transfer, { ...gate, wal: { isStuck: false } }), transfer);
  // A log that waits for a descriptor is stuck too, although no command is refused.
  assert.equal(admitted(transfer, gate), null);
  void space.lacks("the log");
  assert.equal(admitted(transfer, gate), null);
  assert.deepEqual(admitted(forward(1), gate), forward(1));
  space.endWaiting();
});
