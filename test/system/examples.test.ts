// Runs the single-file programs in examples/, each as three processes, and kills some of them.

import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT, readText } from "../support/checkout.js";
import { Example, IDS } from "../support/example.js";
import { followCurls, orderDuringFailover } from "../support/example-requests.js";

const INDEX = "examples/README.md";

test("the index links to every example, and has its command", () => {
  const index = readText(INDEX);
  for (const name of readdirSync(join(ROOT, "examples"))) {
    if (name === "README.md" || name === "data") continue;
    const command = name.endsWith(".ts") ? `node ${name} 1` : `cd ${name} && node server.ts 1`;
    assert.ok(index.includes(`[${name}](${name}`), name);
    assert.ok(index.includes(command), command);
  }
});

test("examples/sqlite-shop: every order is there once, although the leader dies meanwhile", async (t) => {
  const shop = await Example.start(t, "sqlite-shop");
  await orderDuringFailover(shop);
  const [order, retried, orders] = await followCurls(shop, INDEX, "## Calling the shop");
  assert.deepEqual(retried, order);
  assert.deepEqual((orders as unknown[])[0], order);
});

test("examples/job-queue: jobs are done whichever replica dies", async (t) => {
  const queue = await Example.start(t, "job-queue");
  for (const id of IDS) {
    await queue.kill(id);
    queue.launch(id, `job ${id}`);
    await queue.says((worker) => `worker ${worker}: job ${id}`);
  }
});

test("examples/accounts: transfers survive, refused ones leave no trace", async (t) => {
  const accounts = await Example.start(t, "accounts");
  await accounts.allSay('{"ann":100,"bob":100}');
  for (const id of IDS) {
    await accounts.kill(id);
    accounts.launch(id, "ann", "bob", "30");
    await accounts.allSay(`{"ann":${100 - 30 * id},"bob":${100 + 30 * id}}`);
  }
  await accounts.kill(1);
  accounts.launch(1, "ann", "carl", "11");
  await accounts.says("refused: ann does not have 11");
});

test("examples/nightly-report: one process reports, and another goes on when it dies", async (t) => {
  const reports = await Example.start(t, "nightly-report");
  await reports.says("report of ");
  const first = await reports.says("process ");
  await reports.kill(first);
  const second = await reports.says((id) => (id === first ? "nothing" : "process "));
  assert.notEqual(second, first);
});

test("examples/large-state: a hundred thousand records reach every replica, and one that restarts", async (t) => {
  const stock = await Example.start(t, "large-state");
  await stock.allSay("100000 items, item-99999: 999");
  await stock.kill(2);
  stock.launch(2);
  await stock.allSay("100000 items, item-99999: 999");
});
