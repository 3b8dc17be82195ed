// Real nodes with twelve shards, discovery and zones, half of them with threads. No call has `once`.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import type { PlacedNode } from "../../src/objects/index.js";
import { freePorts } from "../support/free-port.js";
import { MemberProcesses } from "../support/member-processes.js";
import { stopAll } from "../support/process.js";
import { until } from "../support/until.js";
import type { Requests } from "./objects-member.js";

const PATIENCE = { timeoutMs: 180_000 };
/** Six nodes share the machine. A load that saturates it only makes the moves take longer. */
const LOAD = { calls: 5, pauseMs: 400 };

test("three nodes become five and then three others, with kills and SIGSTOP, and nothing is lost or doubled", async (t) => {
  const ports = await freePorts([1, 2, 3, 4, 5, 6]);
  const members = new MemberProcesses<Requests>(
    new URL("./objects-member.js", import.meta.url),
    ports,
    "shards",
  );
  /** By key: the result, or the code of the error. */
  const outcomes: (number | string)[] = [];
  const loads = new Map<number, Promise<void>>();
  const running = new Set<number>();
  t.after(() => {
    running.clear();
    return stopAll();
  });
  const load = async (id: number) => {
    for (; running.has(id); await sleep(LOAD.pauseMs)) {
      const keys = Array.from({ length: LOAD.calls }, () => outcomes.push("OUTCOME_UNKNOWN") - 1);
      const results = await members
        .ask(id, "route", keys.map(String))
        .catch((error) => (running.has(id) ? Promise.reject(error) : []));
      for (const [i, result] of results.entries()) outcomes[keys[i]!] = result;
    }
  };
  const start = (...ids: number[]) =>
    Promise.all(
      ids.map(async (id) => {
        await members.start(id);
        running.add(id);
        loads.set(id, load(id));
      }),
    );
  const kill = async (id: number) => {
    running.delete(id);
    await Promise.all([members.kill(id), loads.get(id)]);
  };
  const freeze = async (id: number) => {
    members.signal(id, "SIGSTOP");
    await sleep(2000);
    members.signal(id, "SIGCONT");
  };
  const untilHeld = (wanted: number[]) => {
    let seen = "";
    const isSo = async () => {
      const { nodes, shards, moves } = (await members.ask(5, "status")).placement!;
      const held = nodes.map(({ id }) => shards.filter(({ serving }) => serving.includes(id)).length);
      seen = JSON.stringify({ nodes, shards, moves });
      await sleep(100);
      return moves.length === 0 && String(held.sort((a, b) => a - b)) === String(wanted);
    };
    return until(isSo, () => seen, PATIENCE);
  };

  await start(1, 2, 3);
  await start(4, 5);
  await freeze(1);
  await kill(4);
  await start(4);
  // Node 3 is alone in its zone.
  await untilHeld([6, 6, 6, 6, 12]);

  await start(6);
  // A node refuses to drain until it is connected to those that will take its shards.
  for (const id of [1, 2]) {
    const nodes = async () => (await members.ask(id, "status")).placement!.nodes;
    await until(async () => (await nodes()).filter(({ isConnected }) => isConnected).length === 6);
  }
  await kill(3);
  const drains = [1, 2].map((id) => members.ask(id, "drain").then(() => kill(id)));
  const isStaying = ({ name, isDraining }: PlacedNode) => ["n1", "n2"].includes(name) && !isDraining;
  await until(async () => !(await members.ask(5, "status")).placement!.nodes.some(isStaying));
  await freeze(4);
  await Promise.all([...drains, untilHeld([12, 12, 12])]);
  await Promise.all([4, 5, 6].map(kill));
  await Promise.all([4, 5, 6].map((id) => members.start(id)));

  let unsettled = "";
  const settledStates = async () => {
    const all = await members.ask(6, "statesByKey");
    const keys = Object.keys(all).filter((key) => all[key]!.settled === 0);
    if (keys.length === 0) return all;
    unsettled = JSON.stringify({ keys, alarms: (await members.ask(6, "status")).alarms });
    return null;
  };
  const states = await until(settledStates, () => unsettled, PATIENCE);
  for (const [key, outcome] of outcomes.entries()) {
    const hasRun = outcome === "OUTCOME_UNKNOWN" ? key in states : typeof outcome === "number";
    assert.ok([1, "OUTCOME_UNKNOWN", "UNAVAILABLE", "CLOSED"].includes(outcome), `${key}: ${outcome}`);
    assert.deepEqual(states[key], hasRun ? { made: 1, settled: 1 } : undefined, `${key}: ${outcome}`);
  }
  const receipts = () =>
    new Set(readFileSync(join(members.folder, "receipts"), "utf8").split("\n").slice(0, -1));
  // An effect that has lost several leaders is paused for a minute or more.
  await until(() => receipts().size === Object.keys(states).length, undefined, PATIENCE);
  const answered = outcomes.filter((outcome) => outcome === 1).length;
  assert.ok(answered > outcomes.length / 2);
  t.diagnostic(`${answered} of ${outcomes.length} calls were answered`);
});
