// The objects that a released version has left on disk can be opened completely, with one shard and with several: their
// states, their alarms, the results of calls with `once`, and the effects and messages that were still pending.

import assert from "node:assert/strict";
import { readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { saveStopped } from "../../src/objects/offline/save-stopped.js";
import { ProgramNeeded } from "../../src/objects/offline/surviving-shard.js";
import { driver } from "../../src/sqlite/machines-for-tests.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { until } from "../support/until.js";
import { unpackDirectory } from "./packed-directory.js";
import { MAIL_CLUSTERS, openMail } from "./released-mail.js";
import { type Expected, released } from "./released-members.js";
import { openOrders } from "./released-orders.js";
import { NODE_IDS, openWallets, WALLET_CLUSTERS, WALLET_KEYS, walletType } from "./released-wallets.js";

function removeDatabases(folder: string): void {
  const entries = readdirSync(folder, { recursive: true, withFileTypes: true });
  const databases = entries.filter((entry) => entry.isDirectory() && entry.name === "objects");
  assert.notEqual(databases.length, 0);
  for (const { parentPath, name } of databases) rmSync(join(parentPath, name), { recursive: true });
}

async function savedOffline(recorded: string): Promise<string> {
  const folder = scratchFolder();
  unpackDirectory(recorded, folder);
  const file = join(folder, "backup");
  const { caveats } = await saveStopped(file, {
    dataDirs: NODE_IDS.map((id) => join(folder, `${id}`)),
    driver,
    objects: { wallet: walletType(() => {}) },
    allowsMissing: false,
    warn: assert.fail,
  });
  assert.equal(caveats, null);
  return file;
}

test("the calls that 0.4.0 has logged are not saved offline without the program", async () => {
  const folder = scratchFolder();
  unpackDirectory(join(released("0.4.0"), Object.keys(WALLET_CLUSTERS)[0]!), folder);
  removeDatabases(folder);
  const dataDirs = NODE_IDS.map((id) => join(folder, `${id}`));
  const saving = { dataDirs, driver, objects: undefined, allowsMissing: false, warn() {} };
  await assert.rejects(saveStopped(join(folder, "backup"), saving), ProgramNeeded);
});

for (const version of ["0.4.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0", "0.9.0"]) {
  for (const [name, shards] of Object.entries(WALLET_CLUSTERS)) {
    for (const source of ["databases", "logs", "backup", "directories, saved offline"]) {
      test(`objects of ${version} in ${shards} shards keep all that they had: from the ${source}`, async (t) => {
        const folder = scratchFolder();
        const recorded = join(released(version), name);
        let restore = source === "backup" ? `${recorded}.backup` : undefined;
        if (source === "directories, saved offline") restore = await savedOffline(recorded);
        if (restore === undefined) unpackDirectory(recorded, folder);
        if (source === "logs") removeDatabases(folder);
        const receipts = new Set<string>();
        const cluster = await openWallets({
          folder,
          shards,
          restore,
          sendReceipt: (receipt) => receipts.add(JSON.stringify(receipt)),
        });
        t.after(() => cluster.close());
        const { state, outcomes } = JSON.parse(readFileSync(`${recorded}.json`, "utf8")) as Expected;
        for (const [i, key] of WALLET_KEYS.entries()) {
          const { commands, queries } = cluster.wallet.get(key);
          assert.equal(await commands.deposit(7, { once: "first" }), 100 + i);
          await assert.rejects(commands.deposit(7, { once: "refused" }), /must be positive/);
          await until(async () => (await queries.reminders()) === 1);
        }
        assert.deepEqual(await cluster.money(), state);
        await until(() => receipts.size >= outcomes.length);
        assert.deepEqual([...receipts].sort(), outcomes);
        assert.equal(await cluster.wallet.get("ann").commands.deposit(9), 110);
        assert.doesNotMatch(cluster.faults.join("\n"), /differ/);
      });
    }
  }
}

for (const version of ["0.5.0", "0.6.0", "0.7.0", "0.8.0", "0.9.0"]) {
  for (const [name, shards] of Object.entries(MAIL_CLUSTERS)) {
    for (const source of ["databases", "logs", "backup"]) {
      test(`packed objects of ${version} in ${shards} shards get their waiting messages: from the ${source}`, async (t) => {
        const folder = scratchFolder();
        const recorded = join(released(version), name);
        const restore = source === "backup" ? `${recorded}.backup` : undefined;
        if (restore === undefined) unpackDirectory(recorded, folder);
        if (source === "logs") removeDatabases(folder);
        const cluster = await openMail({ folder, shards, restore, hasBug: false });
        t.after(() => cluster.close());
        const { state } = JSON.parse(readFileSync(`${recorded}.json`, "utf8")) as Expected;
        // The last message is the refusal of this sender's empty letter.
        await until(async () => (await cluster.mailbox.get("box 32").queries.letters()).length >= 2);
        await until(async () => (await cluster.waiting()).length === 0);
        assert.deepEqual(await cluster.letters(), state);
        assert.doesNotMatch(cluster.faults.join("\n"), /differ/);
      });
    }
  }
}

for (const version of ["0.7.0", "0.8.0", "0.9.0"]) {
  for (const source of ["database", "log", "backup"]) {
    test(`objects of ${version} keep a final refusal, and retry an alarm that timed out: from the ${source}`, async (t) => {
      const dataDir = scratchFolder();
      const recorded = join(released(version), "orders");
      const restore = source === "backup" ? `${recorded}.backup` : undefined;
      if (restore === undefined) unpackDirectory(recorded, dataDir);
      if (source === "log") removeDatabases(dataDir);
      const { node, order } = await openOrders({ dataDir, restore, hasBugs: false });
      t.after(() => node.close());
      await until(async () => (await order.get("declined").queries.steps()).includes("settled"));
      assert.deepEqual(await order.get("declined").queries.steps(), ["canceled", "settled"]);
      if (source !== "backup") {
        const { value: alarm } = await node.pending({ kind: "alarm" })[Symbol.asyncIterator]().next();
        assert.equal(alarm.isSetAside, true);
        await node.retry(alarm);
      }
      await until(async () => (await order.get("slow").queries.steps()).includes("reported"));
    });
  }
}
