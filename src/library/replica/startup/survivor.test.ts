// The log of a replica that is left: each command is executed once, even if the state is saved in between.
import assert from "node:assert/strict";
import { test } from "node:test";
import { chosen, ManualClock, vote, WalLife } from "../../../../test/support/wal-life.js";
import { ballotOf } from "../../../paxos/terms/ballot.js";
import { encodeBatch, NOOP } from "../../../paxos/terms/value.js";
import { jsonMachine } from "../../machine/json-machine.js";
import type { DurableState } from "../../machine/machine.js";
import { NodeClock } from "../../node/node-clock.js";
import { MemoryDisk } from "../../wal/memory-disk.js";
import { mergeLogs, SurvivingLog } from "../../wal/surviving-log.js";
import { executeSurviving, ReplayDiffers } from "./survivor.js";

const BALLOT = ballotOf(2, 1);

function machineOf(saved: { slot: number; meta: Uint8Array; done: readonly string[] }) {
  const machine = jsonMachine({
    initial: { done: [...saved.done] },
    apply: (state, name: string) => void state.done.push(name),
    query: (state, _query: null) => state.done,
  });
  let { slot, meta } = saved;
  const saves: (typeof saved)[] = [];
  const durable: DurableState = {
    held: () => ({ slot, meta }),
    commit: async (upTo, next) => {
      slot = upTo;
      meta = next.slice();
      saves.push({ slot, meta, done: [...((await machine.query(null)) as string[])] });
    },
    uncommittedBytes: () => 2 ** 40,
    close: async () => {},
  };
  return { machine: { ...machine, durable }, saves };
}

test("each command is executed once, from any state that was saved", async () => {
  const { machine } = machineOf({ slot: 0, meta: new Uint8Array(0), done: [] });
  const value = (number: number, name: string) =>
    encodeBatch([{ origin: 1, incarnation: 1, number, settled: 0, payload: machine.encode(name) }]);
  const disk = new MemoryDisk();
  const life = await WalLife.open(disk);
  // A new leader has proposed "b" again, because it could not know that it was in the log.
  life.append([vote(1, BALLOT, value(1, "a")), vote(2, BALLOT, value(2, "b"))], BALLOT);
  life.append([chosen(1)]);
  life.append([vote(3, BALLOT, value(2, "b")), vote(4, BALLOT, NOOP), vote(5, BALLOT, value(3, "c"))]);
  await life.wal.close();

  // Every look at the clock takes so long that a turn executes a single slot.
  let time = 0;
  const clock = Object.assign(new ManualClock(), { now: () => (time += 10) });
  const run = async (from: Parameters<typeof machineOf>[0]) => {
    const log = await SurvivingLog.open(disk, from.slot, clock);
    const { machine, saves } = machineOf(from);
    const { slot } = await executeSurviving(machine, log, clock);
    await log.close();
    assert.equal(slot, 5);
    assert.deepEqual(await machine.query(null), ["a", "b", "c"]);
    return saves;
  };
  const saves = await run({ slot: 0, meta: new Uint8Array(0), done: [] });
  assert.deepEqual(
    saves.map(({ slot }) => slot),
    [1, 2, 3, 4, 5],
  );
  for (const saved of saves) await run(saved);
});

const NOTHING_SAVED = { slot: 0, meta: new Uint8Array(0), done: [] };

/** A log with a vote for each name, from slot 1 on, each in the round that follows it. Round 0 is a gap. */
async function logOf(votes: readonly (readonly [name: string, round: number])[]): Promise<SurvivingLog> {
  const { machine } = machineOf(NOTHING_SAVED);
  const disk = new MemoryDisk();
  const life = await WalLife.open(disk);
  const records = votes.flatMap(([name, round], i) => {
    if (round === 0) return [];
    const command = { origin: 1, incarnation: 1, number: i + 1, settled: 0, payload: machine.encode(name) };
    return vote(i + 1, ballotOf(round, 1), encodeBatch([command]));
  });
  life.append(records, ballotOf(9, 1));
  await life.wal.close();
  return SurvivingLog.open(disk, 0, new ManualClock());
}

test("of several logs, each slot gets the value with the highest ballot, also after a gap in one", async () => {
  const logs = [
    await logOf([
      ["a", 3],
      ["outvoted", 1],
      ["c", 3],
      ["", 0],
      ["e", 3],
    ]),
    await logOf([
      ["outvoted", 1],
      ["b", 2],
      ["outvoted", 2],
      ["d", 2],
    ]),
  ];
  for (const ordered of [logs, logs.toReversed()]) {
    const { machine } = machineOf(NOTHING_SAVED);
    await executeSurviving(machine, mergeLogs(ordered, 0), new NodeClock());
    assert.deepEqual(await machine.query(null), ["a", "b", "c", "d", "e"]);
  }
});

test("a replay that does not give the digest from before is refused", async () => {
  const { machine } = machineOf(NOTHING_SAVED);
  const digests = [{ slot: 1, digest: 1 }];
  await assert.rejects(
    executeSurviving(machine, await logOf([["a", 1]]), new NodeClock(), { digests }),
    ReplayDiffers,
  );
});
