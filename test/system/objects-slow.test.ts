// Real processes with a command that is slower than an election, and one that never returns.

import assert from "node:assert/strict";
import { after, describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { shardOf } from "../../src/objects/machine/ids.js";
import { freePorts } from "../support/free-port.js";
import { IDS, MemberProcesses } from "../support/member-processes.js";
import { stopAll } from "../support/process.js";
import { until } from "../support/until.js";
import type { Requests } from "./objects-slow-member.js";

const PATIENCE = { timeoutMs: 90_000 };
const FOR_EVER = 1e9;

async function threeNodes(form: string) {
  const members = new MemberProcesses<Requests>(
    new URL("./objects-slow-member.js", import.meta.url),
    await freePorts(IDS),
    form,
  );
  await Promise.all(IDS.map((id) => members.start(id)));
  await until(async () => typeof (await members.ask(1, "tick")) === "number");
  const leader = await until(async () => {
    const { leader, placement } = await members.ask(1, "status");
    return placement?.shards[shardOf("worker/a", 2)]?.leader ?? leader;
  });
  const [one, other] = IDS.filter((id) => id !== leader) as [number, number];
  /** Resolves when a call is answered. A node that is blocked does not answer its parent. */
  const serves = (id: number) =>
    until(
      async () => typeof (await Promise.race([members.ask(id, "tick"), sleep(15_000)])) === "number",
      () => `node ${id} does not serve`,
      PATIENCE,
    );
  return { members, leader, one, other, serves };
}

describe("a command that blocks", { concurrency: true }, () => {
  after(stopAll);

  for (const form of ["one shard", "threads"]) {
    test(`for longer than an election takes effect once, among other calls, with ${form}`, async () => {
      const { members, one, other } = await threeNodes(form);
      let isOver = false;
      const load = (async () => {
        for (; !isOver; await sleep(5)) await members.ask(other, "tick");
      })();
      await members.ask(one, "work", 1500);
      await members.ask(one, "later", 1600);
      const done = () => members.ask(one, "done");
      await until(
        async () => String(await done()).includes("1600"),
        () => "the alarm has not run",
        PATIENCE,
      );
      isOver = true;
      await load;
      assert.deepEqual(await done(), [1500, 1600]);
    });

    test(`for ever stops one node, however often it is called, with ${form}`, async () => {
      const { members, one, other, serves } = await threeNodes(form);
      for (const id of [one, other]) {
        // Once it has hit the limit, it gets only the short one.
        const codes = /^(OUTCOME_UNKNOWN|TOOK_TOO_LONG|OVERLOADED)$/;
        assert.match(String(await members.ask(id, "work", FOR_EVER)), codes);
        await serves(one);
        await serves(other);
      }
      assert.deepEqual(await members.ask(one, "done"), []);
    });
  }

  test("for ever on the leader's own node stops no other, where it is called among many", async () => {
    const { members, leader, one, other, serves } = await threeNodes("one shard");
    // That process is killed when the tests end.
    void Promise.allSettled([members.ask(leader, "work", FOR_EVER)]);
    await until(async () => ![0, leader].includes((await members.ask(one, "status")).leader));
    await serves(one);
    await members.ask(one, "crowd", FOR_EVER);
    await serves(one);
    await serves(other);
  });

  test("for ever in an alarm stops one node, and is shown as failing", async () => {
    const { members, one, other, serves } = await threeNodes("one shard");
    await members.ask(one, "later", FOR_EVER);
    await until(
      async () => /was stopped after/.test(String(await members.ask(one, "alarms"))),
      () => "it has not failed",
      PATIENCE,
    );
    await serves(other);
  });
});
