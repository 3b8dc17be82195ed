// Three real nodes of synod/objects under load, while one after the other is killed.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { freePorts } from "../support/free-port.js";
import { IDS, MemberProcesses } from "../support/member-processes.js";
import { stopAll } from "../support/process.js";
import { until } from "../support/until.js";
import type { Requests } from "./objects-member.js";

test("through 30 kills, every acknowledged command and every alarm runs once, and every effect runs", async (t) => {
  t.after(stopAll);
  const members = new MemberProcesses<Requests>(
    new URL("./objects-member.js", import.meta.url),
    await freePorts(IDS),
  );
  await Promise.all(IDS.map((id) => members.start(id)));
  let count = 0;
  let repeated = 0;
  let unanswered: string[] = [];
  /** Repeats the calls whose outcome is unknown, and makes `more` new ones. */
  const call = async (id: number, more: number) => {
    repeated += unanswered.length;
    const keys = [...unanswered, ...Array.from({ length: more }, () => String(count++))];
    const results = await members.ask(id, "make", keys).catch(() => keys.map(() => null));
    assert.deepEqual(
      results.filter((made) => made !== null && made !== 1),
      [],
    );
    unanswered = keys.filter((_, i) => results[i] === null);
  };

  for (let round = 1, kills = 0; kills < 30; round += 1) {
    const leader = await until(async () => (await members.ask(1, "status")).leader || null);
    const victims = round % 8 === 0 ? IDS : [round % 3 === 0 ? (leader % 3) + 1 : leader];
    await call((round % 3) + 1, 50);
    const inFlight = call(victims[0]!, 50);
    await sleep(round % 10);
    await Promise.all([inFlight, ...victims.map((id) => members.kill(id))]);
    if (victims.length === 1) await call((victims[0]! % 3) + 1, 50);
    await Promise.all(victims.map((id) => members.start(id)));
    kills += victims.length;
  }
  await until(async () => {
    await call(1, 0);
    return unanswered.length === 0;
  });

  const receipts = () =>
    new Set(readFileSync(join(members.folder, "receipts"), "utf8").split("\n").slice(0, -1));
  await until(
    () => receipts().size >= count,
    () => `${receipts().size} of ${count}`,
  );
  for (const id of IDS) {
    assert.deepEqual(await members.ask(id, "states"), Array(count).fill({ made: 1, settled: 1 }));
    assert.equal((await members.ask(id, "status")).counters.fences, 0);
  }
  assert.equal(receipts().size, count);
  t.diagnostic(`${count} commands, of which ${repeated} were repeated`);
});
