// The pages, backups and log archive that `openDatabase` of a released version has left on disk open completely.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { PROGRAM } from "../support/checkout.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { unpackDirectory } from "./packed-directory.js";
import { type Expected, released } from "./released-members.js";
import { openPages } from "./released-pages.js";

/** Each gets the unpacked recording, and returns the options that open it. */
const SOURCES = {
  pages: (folder: string) => ({ dataDir: join(folder, "data") }),
  "directory of a replica that was running": (folder: string) => ({ dataDir: join(folder, "running") }),
  log(folder: string) {
    rmSync(join(folder, "running/database"), { recursive: true });
    return { dataDir: join(folder, "running") };
  },
  backup: (folder: string) => ({ dataDir: join(folder, "new"), restore: join(folder, "backup") }),
  archive(folder: string) {
    const restore = join(folder, "rewound");
    const rewind = ["snapshot", "rewind", join(folder, "backups"), "--until", "latest", restore];
    execFileSync(process.execPath, [PROGRAM, ...rewind], { stdio: "pipe" });
    return { dataDir: join(folder, "new"), restore };
  },
};

for (const version of ["0.6.0", "0.7.0", "0.8.0", "0.9.0"]) {
  for (const [source, optionsFor] of Object.entries(SOURCES)) {
    test(`openDatabase of ${version} keeps its schema and rows: from the ${source}`, async (t) => {
      const folder = scratchFolder();
      const recorded = join(released(version), "pages");
      unpackDirectory(recorded, folder);
      const { database, client, content } = await openPages(optionsFor(folder));
      t.after(() => database.close());
      const { state } = JSON.parse(readFileSync(`${recorded}.json`, "utf8")) as Expected;
      assert.deepEqual(await content(), state);
      assert.equal((await client.execute("INSERT INTO things (shelf) VALUES (1)")).rowid, 14n);
      if (version !== "0.6.0") {
        const nearest = "SELECT vector_extract(at) FROM places ORDER BY vector_distance_l2(at, '[0, 0]')";
        assert.deepEqual(await client.rows(nearest), [["[0.5,-1]"], ["[3,4]"]]);
      }
      // This row takes the free pages, which a backup leaves out from 0.9.0 on.
      await client.execute("INSERT INTO files VALUES (zeroblob(300000))");
      assert.deepEqual(await client.rows("PRAGMA integrity_check"), [["ok"]]);
    });
  }
}
