// The order of a turn: `accept` before the own write, and nothing that speaks for the disk before its proof (S13, A7).
import assert from "node:assert/strict";
import { test } from "node:test";
import { syncedUpTo } from "../../../../verify/explore/proof.js";
import type { Event } from "../../../paxos/terms/event.js";
import { Memberships, majorityOf } from "../../../paxos/terms/membership.js";
import { Outbox } from "../../../paxos/terms/outbox.js";
import { CommandPath, type Core } from "./command-path.js";

type Step = (event: Event, outbox: Outbox) => void;

/** A core that does what the test says, with what its driver does, in order, in `trace`. */
function fixture(step: Step, awaitsSync = true) {
  const trace: string[] = [];
  const tasks: (() => void)[] = [];
  const core: Core = {
    isConfirmed: () => false,
    step: (event, _now, outbox) => step(event, outbox),
    endTurn: () => {},
    deadline: Number.POSITIVE_INFINITY,
    leader: 0,
    way: 0,
    ballot: 0,
    isLeading: false,
    awaitsSync,
    isHolding: false,
    declinesVotes: false,
    positions: () => [],
    chosenUpTo: 0,
    heardUpTo: 0,
    promised: 0,
    memberships: new Memberships(majorityOf([1]), 1),
    syncedUpTo: () => 0,
    holdsLease: () => false,
    mayRefuse: () => false,
    knowsToBeFull: () => false,
    knowsToBeUnready: () => false,
    health: () => ({ toleratedFailures: 0, ailing: [] }),
    waitsToVote: () => false,
  };
  const requests: Event[] = [];
  const executed = { upTo: 0 };
  const path = new CommandPath({
    core,
    log: {
      saveLease: () => {},
      append: (turn, promise, records, urgent) =>
        trace.push(`append ${turn} p${promise} r${records.length} ${urgent ? "urgent" : "lazy"}`),
    },
    network: { send: (to, message) => trace.push(`send ${message.kind} to ${to.join()}`) },
    clock: {
      now: () => 0,
      wallNow: () => 0,
      at: () => 0,
      cancel: () => {},
      soon: (task) => tasks.push(task),
    },
    requests: [{ take: () => requests.splice(0) }],
    executor: {
      enqueue: (entries) => {
        trace.push(`chosen ${entries.length}`);
        executed.upTo = entries.at(-1)!.slot;
      },
      run: () => {},
      canRun: false,
      needsLog: false,
      refill: async () => false,
      get appliedUpTo() {
        return executed.upTo;
      },
    },
    onNotice: (notice) => trace.push(`notice ${notice.kind}`),
    onStep: () => trace.push("step"),
    onBroken: (error) => trace.push(`broken ${error.message}`),
  });
  const settle = () => {
    while (tasks.length > 0) tasks.shift()!();
  };
  const synced = (turn: number) => path.onSynced(syncedUpTo(turn));
  return { path, trace, settle, synced, requests };
}

const tick: Event = { kind: "tick" };

test("a turn sends what may go now, then writes, then hands out; after the proof it sends the rest", () => {
  const { path, trace, settle, synced } = fixture((event, outbox) => {
    if (event.kind !== "tick") return;
    outbox.records.push({ kind: "accepted", slot: 1, ballot: 65537, value: Uint8Array.of(0) });
    outbox.send([2, 3], { kind: "accept", ballot: 65537, firstSlot: 1, values: [], chosenUpTo: 0 });
    outbox.sendAfterSync([2], { kind: "accepted", ballot: 65537, upTo: 1, slots: [] });
    outbox.chosen.push({ slot: 1, value: Uint8Array.of(0) });
  });
  path.post(tick);
  assert.deepEqual(trace, []);
  settle();
  assert.deepEqual(trace.splice(0), ["send accept to 2,3", "append 1 p0 r1 urgent", "chosen 1", "step"]);
  synced(1);
  assert.deepEqual(trace.splice(0), ["send accepted to 2"]);
  settle();
  assert.deepEqual(trace, ["step"]);
});

test("a follower answers as soon as it has synced, and its core is told first thing in the next turn", () => {
  const seen: string[] = [];
  const { path, trace, settle, synced } = fixture((event, outbox) => {
    seen.push(`${outbox.turn} ${event.kind}`);
    if (event.kind === "tick")
      outbox.sendAfterSync([2], { kind: "accepted", ballot: 65537, upTo: 1, slots: [] });
  }, false);
  path.post(tick);
  settle();
  synced(1);
  settle();
  assert.equal(trace.at(-1), "send accepted to 2");
  path.post({ kind: "linkUp", peer: 2 });
  settle();
  assert.deepEqual(seen, ["1 tick", "2 synced", "2 linkUp"]);
});

test("everything that waits is one turn, and the callers' wishes come with it", () => {
  const seen: string[] = [];
  const { path, settle, requests } = fixture((event, outbox) => seen.push(`${outbox.turn} ${event.kind}`));
  path.post(tick);
  path.post({ kind: "linkUp", peer: 2 });
  requests.push({ kind: "read", id: 1 });
  settle();
  path.wake();
  path.post(tick);
  settle();
  assert.deepEqual(seen, ["1 tick", "1 linkUp", "1 read", "2 tick"]);
});

test("A7: outboxes are released in the order of their turns, each by a proof that covers it", () => {
  let kind: "promise" | "accepted" = "promise";
  const { path, trace, settle, synced } = fixture((event, outbox) => {
    if (event.kind !== "tick") return;
    if (kind === "accepted") outbox.sendAfterSync([3], { kind: "accepted", ballot: 1, upTo: 0, slots: [] });
    else outbox.sendAfterSync([2], { kind: "prepare", ballot: 1, fromSlot: 1 });
    kind = "accepted";
  });
  for (let i = 0; i < 3; i += 1) {
    path.post(tick);
    settle();
  }
  trace.length = 0;
  synced(2);
  assert.deepEqual(trace.splice(0), ["send prepare to 2", "send accepted to 3"]);
  synced(3);
  assert.deepEqual(trace, ["send accepted to 3"]);
});

test("a turn with nothing for the disk asks nothing of it; one with only a watermark does not hurry", () => {
  let records = 0;
  const { path, trace, settle } = fixture((_event, outbox) => {
    if (records > 0) outbox.records.push({ kind: "chosen", upTo: records });
  });
  path.post(tick);
  settle();
  records = 1;
  path.post(tick);
  settle();
  assert.deepEqual(trace, ["step", "append 2 p0 r1 lazy", "step"]);
});

test("after a failed assertion nothing of the turn leaves; after a stop nothing does", () => {
  const { path, trace, settle, synced } = fixture((event, outbox) => {
    outbox.send([2], { kind: "learn", fromSlot: 1 });
    outbox.sendAfterSync([2], { kind: "prepare", ballot: 1, fromSlot: 1 });
    if (event.kind === "linkUp") throw new Error("bug");
  });
  path.post(tick);
  settle();
  trace.length = 0;
  path.post({ kind: "linkUp", peer: 2 });
  settle();
  assert.deepEqual(trace.splice(0), ["broken bug"]);
  path.stop();
  synced(1);
  path.post(tick);
  settle();
  assert.deepEqual(trace, []);
});

test("an outbox that is used again carries nothing over, and none that waits for the disk is used again", () => {
  let isFirst = true;
  const { path, trace, settle } = fixture((_event, outbox) => {
    if (isFirst) outbox.send([2], { kind: "learn", fromSlot: 1 });
    isFirst = false;
  });
  for (let i = 0; i < 2; i += 1) {
    path.post(tick);
    settle();
  }
  assert.deepEqual(
    trace.filter((line) => line.startsWith("send")),
    ["send learn to 2"],
  );
  const waiting = new Outbox(1);
  waiting.sendAfterSync([2], { kind: "prepare", ballot: 1, fromSlot: 1 });
  assert.throws(() => waiting.begin(2), /is not used again/);
  const written = new Outbox(1);
  written.records.push({ kind: "chosen", upTo: 1 });
  assert.throws(() => written.begin(2), /is not used again/);
});
