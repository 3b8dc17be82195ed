// The room that a replica needs to copy another's state.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { freePort } from "../../test/support/free-port.js";
import { scratchFolder } from "../../test/support/scratch-folder.js";
import { until } from "../../test/support/until.js";
import { numbers, onCluster } from "./cluster-for-tests.js";
import { openDatabase } from "./index.js";
import { openServedDatabase } from "./open-database.js";
import { PageStore } from "./replica/pages/store.js";

const ROWS = 30;
const COPY_BYTES = ROWS * 100_000;

for (const crashes of [false, true])
  test(`room for one more copy is enough${crashes ? ", also after a crash in the middle" : ""}`, () =>
    onCluster(async ({ id }, { client }, cluster) => {
      await client.execute(`CREATE TABLE t AS SELECT zeroblob(100000) AS a FROM ${numbers(ROWS)}`);
      await cluster.sleep(2000);
      cluster.kill(id);
      for (let row = 1; row <= 5; row += 1)
        await client.execute(`UPDATE t SET a = randomblob(100000) WHERE rowid = ${row}`);
      await cluster.sleep(2000);
      const { memory } = cluster.disk(id);
      memory.quota = memory.used + 1.15 * COPY_BYTES;
      const parts = (): string[] => memory.names().filter((name) => name.startsWith("snapshot-"));
      if (crashes) {
        const { disk, ended } = cluster.start(id);
        disk.beforeChange = () => {
          if (parts().length > 1 && parts().length < 16) cluster.crash(id);
        };
        assert.equal(await Promise.race([ended.then(() => true), cluster.sleep(30_000)]), true);
      }
      const { machine } = cluster.start(id);
      await cluster.sleep(30_000);
      assert.equal(machine.digest(), cluster.life(cluster.leader).machine.digest());
      assert.deepEqual(parts(), []);
    }));

test("an alarm says beforehand that this room is missing, unless a passing copy has it", async (t) => {
  const members = { 1: `127.0.0.1:${await freePort()}`, 2: `127.0.0.1:${await freePort()}` };
  t.after(() => Promise.all([one.close(), other.close()]));
  const dataDir = scratchFolder();
  // The mock reaches only a replica in this thread.
  const one = openServedDatabase({ id: 1, members, dataDir }).on("fault", () => {});
  const other = openDatabase({ id: 2, members, dataDir: scratchFolder() }).on("fault", () => {});
  await one.ready();
  const isRaised = (): boolean => /no room for another copy .* keep .* free/.test(one.status().alarms.join());
  t.mock.method(PageStore.prototype, "room", () => 1000);
  await until(isRaised);
  writeFileSync(join(dataDir, "database/scratch-backup"), new Uint8Array(40 << 20));
  await until(() => !isRaised());
});
