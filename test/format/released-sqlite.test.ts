// The data that a released version's SQLite machines have left on disk after a migration can be opened completely.

import assert from "node:assert/strict";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../support/scratch-folder.js";
import { unpackDirectory } from "./packed-directory.js";
import { openDatabase } from "./released-database.js";
import { type Expected, released } from "./released-members.js";
import { openNotes } from "./released-notes.js";
import { openShop } from "./released-shop.js";

for (const version of ["0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0", "0.9.0"]) {
  for (const source of ["database", "log", "backup"]) {
    test(`an SQLite machine of ${version} keeps its rows, times and random numbers: from the ${source}`, async (t) => {
      const dataDir = join(scratchFolder(), "shop");
      const recorded = join(released(version), "shop");
      if (source !== "backup") unpackDirectory(recorded, dataDir);
      if (source === "log") rmSync(join(dataDir, "sqlite"), { recursive: true });
      const replica = await openShop(dataDir, 2, source === "backup" ? `${recorded}.backup` : undefined);
      t.after(() => replica.close());
      const { state } = JSON.parse(readFileSync(`${recorded}.json`, "utf8")) as Expected;
      assert.deepEqual([JSON.stringify(await replica.queries.all())], state);
      assert.equal(await replica.commands.ship(Number(await replica.commands.order("after the upgrade"))), 1);
    });
  }
}

for (const version of ["0.4.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0", "0.9.0"]) {
  for (const source of ["database", "log", "backup"]) {
    test(`a Drizzle machine of ${version} keeps its rows, times and random numbers: from the ${source}`, async (t) => {
      const dataDir = join(scratchFolder(), "notes");
      const recorded = join(released(version), "notes");
      if (source !== "backup") unpackDirectory(recorded, dataDir);
      if (source === "log") rmSync(join(dataDir, "sqlite"), { recursive: true });
      const replica = await openNotes(dataDir, 2, source === "backup" ? `${recorded}.backup` : undefined);
      t.after(() => replica.close());
      const { state } = JSON.parse(readFileSync(`${recorded}.json`, "utf8")) as Expected;
      assert.deepEqual([JSON.stringify(await replica.queries.all())], state);
      assert.equal(await replica.commands.write(await replica.commands.join("after the upgrade")), 4);
    });
  }
}

for (const version of ["0.5.0", "0.6.0", "0.7.0", "0.8.0", "0.9.0"]) {
  for (const source of ["database", "log", "backup"]) {
    test(`createDatabase of ${version} keeps its schema, rows, times and random numbers: from the ${source}`, async (t) => {
      const dataDir = join(scratchFolder(), "database");
      const recorded = join(released(version), "database");
      if (source !== "backup") unpackDirectory(recorded, dataDir);
      if (source === "log") rmSync(join(dataDir, "sqlite"), { recursive: true });
      const restore = source === "backup" ? `${recorded}.backup` : undefined;
      const { database, client, content } = await openDatabase(dataDir, restore);
      t.after(() => database.close());
      const { state } = JSON.parse(readFileSync(`${recorded}.json`, "utf8")) as Expected;
      assert.deepEqual(await content(), state);
      assert.equal((await client.execute("INSERT INTO things (shelf) VALUES (1)")).rowid, 14n);
    });
  }
}
