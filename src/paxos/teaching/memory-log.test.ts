// The log in memory: what its proofs cover, what a crash destroys, and that it recovers the same state as the log on
// disk.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../test/support/seeded.js";
import { LittleDisk } from "../../../verify/explore/little-disk.js";
import { describeValue } from "../describe.js";
import { Paxos } from "../paxos.js";
import { ballotOf, type ReplicaId, type Slot } from "../terms/ballot.js";
import type { Event } from "../terms/event.js";
import { Memberships, majorityOf } from "../terms/membership.js";
import type { Message } from "../terms/message.js";
import { type LogRecord, Outbox } from "../terms/outbox.js";
import { MemoryLog } from "./memory-log.js";

const X = Uint8Array.of(1, 0x0a);
const Y = Uint8Array.of(1, 0x0b);

function outboxOf(turn: number, records: readonly LogRecord[], promise = 0): Outbox {
  const outbox = new Outbox(turn);
  outbox.records.push(...records);
  outbox.promise = promise;
  return outbox;
}

test("a proof opens the outboxes of the turns written before it, but not of later ones", () => {
  const log = new MemoryLog();
  const first = new Outbox(1);
  const second = new Outbox(2);
  first.sendAfterSync([2], { kind: "prepare", ballot: ballotOf(1, 1), fromSlot: 1 });
  log.write(first);
  const proof = log.sync();
  assert.equal(first.releaseAfterSync(proof).length, 1);
  log.write(second);
  assert.throws(() => second.releaseAfterSync(proof), /before their turn was synced/);
  assert.throws(() => log.write(second), /written once, in order/);
});

test("after a restart, synced records are there, and those that were only written are gone", () => {
  const log = new MemoryLog();
  const low = ballotOf(1, 1);
  const high = ballotOf(2, 2);
  log.write(outboxOf(1, [{ kind: "accepted", slot: 1, ballot: low, value: X }]));
  log.write(outboxOf(2, [{ kind: "learned", slot: 3, value: Y }], high));
  log.sync();
  log.write(outboxOf(3, [{ kind: "accepted", slot: 2, ballot: high, value: Y }], ballotOf(3, 3)));
  const recovered = log.recover();
  log.sync();
  assert.deepEqual(log.recover(), recovered, "what a crash took does not come back");
  assert.deepEqual(recovered, {
    promised: high,
    chosenUpTo: 0,
    compactedUpTo: 0,
    accepted: [{ slot: 1, ballot: low, value: X }],
    learned: [{ slot: 3, value: Y }],
    faulty: [],
  });
});

test("it recovers the same state as the log on disk, whatever a replica writes", async () => {
  const write = fc.record({
    kind: fc.constantFrom("accepted", "learned", "chosen"),
    slot: fc.integer({ min: 1, max: 6 }),
    round: fc.integer({ min: 1, max: 4 }),
  });
  await fc.assert(
    fc.property(fc.array(write, { maxLength: 30 }), (writes) => {
      const log = new MemoryLog();
      const records: LogRecord[] = [];
      const known = new Set<Slot>();
      const shown = new Set<Slot>();
      for (const { kind, slot, round } of writes) {
        if (kind === "chosen") {
          // L5: a watermark never covers a slot whose value is missing.
          let upTo = 0;
          while (upTo < slot && shown.has(upTo + 1)) upTo += 1;
          for (let each = 1; each <= upTo; each += 1) known.add(each);
          records.push({ kind, upTo });
        } else if (!known.has(slot)) {
          const value = Uint8Array.of(1, round);
          shown.add(slot);
          if (kind === "learned") known.add(slot);
          records.push(
            kind === "learned" ? { kind, slot, value } : { kind, slot, ballot: ballotOf(round, 1), value },
          );
        }
      }
      log.write(outboxOf(1, records));
      log.sync();
      const disk = new LittleDisk(0, []).write(0, records);
      assert.deepEqual(log.recover(), disk.recover());
      assert.deepEqual(log.chosen(), disk.chosenFrom(1));
    }),
  );
});

/** Three replicas, with all messages between them as data. */
class Trio {
  now = 0;
  readonly logs = [1, 2, 3].map(() => new MemoryLog());
  readonly executed: string[][] = [[], [], []];
  cores = this.#start(1);
  network: { from: ReplicaId; to: ReplicaId; message: Message }[] = [];

  #start(incarnation: number): Paxos[] {
    const memberships = new Memberships(majorityOf([1, 2, 3]), 64);
    const timing = { now: this.now, heartbeatMs: 50, electionMs: 500 };
    return this.logs.map((log, at) => {
      this.executed[at] = log.chosen().map(({ value }) => describeValue(value));
      return new Paxos({
        self: at + 1,
        incarnation,
        memberships,
        recovered: log.recover(),
        seed: at,
        ...timing,
      });
    });
  }

  connect(): void {
    for (const id of [1, 2, 3]) {
      for (const peer of [1, 2, 3]) if (peer !== id) this.step(id, { kind: "linkUp", peer });
    }
  }

  /** The power fails at all replicas, and they restart. */
  restart(): void {
    this.network = [];
    this.cores = this.#start(2);
    this.connect();
  }

  step(id: ReplicaId, event: Event): void {
    const core = this.cores[id - 1]!;
    const log = this.logs[id - 1]!;
    const outbox = new Outbox(log.turn + 1);
    core.step(event, this.now, outbox);
    core.endTurn(this.now, outbox);
    log.write(outbox);
    for (const { to, message } of [...outbox.sendNow, ...outbox.releaseAfterSync(log.sync())]) {
      for (const target of to) this.network.push({ from: id, to: target, message });
    }
    for (const { value } of outbox.chosen) this.executed[id - 1]!.push(describeValue(value));
    if (outbox.isUrgent) this.step(id, { kind: "synced", turn: outbox.turn });
  }

  /** Delivers the newest message first, and drops those that `isLost` selects. */
  deliver(isLost: (to: ReplicaId) => boolean = () => false): void {
    for (let next = this.network.pop(); next !== undefined; next = this.network.pop()) {
      if (!isLost(next.to)) this.step(next.to, { kind: "message", from: next.from, message: next.message });
    }
  }

  elect(id: ReplicaId): void {
    this.now += 1000;
    this.step(id, { kind: "tick" });
    this.deliver();
  }
}

test("a cluster that uses it still has its chosen values after all replicas lose power", () => {
  const trio = new Trio();
  trio.connect();
  trio.elect(1);
  trio.step(1, { kind: "propose", number: 1, settled: 0, payload: new TextEncoder().encode("x") });
  trio.deliver((to) => to === 3);
  assert.deepEqual(trio.executed, [['["x"]'], [], []]);
  trio.restart();
  trio.elect(3);
  for (let heartbeats = 0; heartbeats < 5; heartbeats += 1) {
    trio.now += 50;
    for (const id of [1, 2, 3]) trio.step(id, { kind: "tick" });
    trio.deliver();
  }
  assert.deepEqual(trio.executed, [['["x"]'], ['["x"]'], ['["x"]']]);
});
