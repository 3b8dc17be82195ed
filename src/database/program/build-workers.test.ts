// `openDatabase` in the workers of Next.js and SvelteKit. test/frameworks/ runs the real ones.
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { test } from "node:test";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { openDatabase } from "../open-database.js";

for (const [name, value] of Object.entries({
  NEXT_PHASE: "phase-production-build",
  IS_NEXT_WORKER: "true",
  SVELTEKIT_FORK: "true",
})) {
  test(`with ${name}, a module can set its database up, but gets no replica and no data`, async (t) => {
    t.after(() => delete process.env[name]);
    process.env[name] = value;
    const dataDir = scratchFolder();
    const database = openDatabase({ dataDir });
    t.after(() => database.close());
    await database.on("fault", () => {}).ready();
    await database.exclusively(() => assert.fail("the migrator has run"));
    await database.listen({ address: "127.0.0.1:0", authToken: undefined });
    await assert.rejects(
      database.fetch("http://synod/v2"),
      name.includes("NEXT") ? /await connection\(\)/ : /prerender = false/,
    );
    assert.throws(() => new database.sqlite3.Database("synod"), /does not start a replica/);
    assert.deepEqual(readdirSync(dataDir), []);
  });
}
