// The volumes that `synod run` of a released version has left on disk open completely. It needs root and FUSE.

import assert from "node:assert/strict";
import { cpSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { openDatabase } from "../../src/database/index.js";
import type { Connection } from "../../src/volume/store/connection.js";
import { connectionTo } from "../../src/volume/store/database-connection.js";
import { readSurroundings } from "../../src/volume/store/upgrade.js";
import { run } from "../support/process.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { LoneVolume, synod } from "../volume/lone.js";
import { unpackDirectory } from "./packed-directory.js";
import { released } from "./released-members.js";
import { ATTRIBUTES, BIRTHS_AND_BLOCKS, CONTENTS, linesOf, type RecordedVolume } from "./released-volume.js";

const STOPPED = "directory of a supervisor that was stopped";

/** Each gets the unpacked recording, and makes a data directory of it. */
const SOURCES: Readonly<Record<string, (folder: string, dataDir: string) => unknown>> = {
  [STOPPED]: (folder, dataDir) => cpSync(join(folder, "stopped"), dataDir, { recursive: true }),
  "directory of an owner that has died": (folder, dataDir) =>
    cpSync(join(folder, "running"), dataDir, { recursive: true }),
  "snapshot and the log after it"(folder, dataDir) {
    cpSync(join(folder, "running"), dataDir, { recursive: true });
    rmSync(join(dataDir, "database"), { recursive: true });
  },
  async backup(folder, dataDir) {
    const { status, stderr } = await synod(["sql", "restore", join(folder, "backup"), "--data-dir", dataDir]);
    assert.equal(status, 0, stderr);
  },
};

/** The write to `half-swept` waits until its old chunks are deleted. */
const CHANGES = `
  echo new >many/new; echo more >>linked; echo more >>a/small; mv a/b/moved .; rm -r names
  printf x | dd of=half-swept bs=1 seek=9000 conv=notrunc status=none`;

const CHANGED = `
  cat many/new a/b/hard relative moved/inside; test ! -e names
  tail -c +5001 half-swept | tr -d '\\0'; echo
  ls -U many | sed -n 1p; stat -c %i many/new`;

async function readIn<T>(dataDir: string, read: (connection: Connection) => Promise<T>): Promise<T> {
  const database = openDatabase({ dataDir });
  try {
    await database.ready();
    return await read(connectionTo(database));
  } finally {
    await database.close();
  }
}

function readLeftovers(connection: Connection): Promise<unknown> {
  return connection.read("SELECT id FROM volume_inodes WHERE links = 0 OR stale_from IS NOT NULL");
}

for (const version of ["0.8.0", "0.9.0"]) {
  const recorded = join(released(version), "volume");
  const expected = JSON.parse(readFileSync(`${recorded}.json`, "utf8")) as RecordedVolume;
  const unpacked = (): string => {
    const folder = scratchFolder();
    unpackDirectory(recorded, folder);
    return folder;
  };

  for (const [source, prepare] of Object.entries(SOURCES)) {
    test(`a volume of ${version} keeps its files and its last owner, and takes changes: from the ${source}`, async () => {
      const volume = new LoneVolume();
      await prepare(unpacked(), volume.dataDir);
      const { status, stdout, stderr } = await synod(volume.args(`${ATTRIBUTES}; ${CONTENTS}; ${CHANGES}`));
      assert.equal(status, 0, stderr);
      // Release 0.8.0 has listed a directory from its oldest entry on.
      assert.deepEqual(linesOf(stdout).sort(), [...expected.attributes, ...expected.contents].sort());
      // Only an owner that has not released the volume is waited for (M6).
      const takeover =
        source === STOPPED ? `epoch ${expected.epoch + 2}$` : `epoch ${expected.epoch + 1}, and waits 2 s`;
      assert.match(stderr, new RegExp(takeover, "m"));

      const changed = `new\nlinked\nmore\nsmall\nmore\ninside\nx\nnew\n${expected.lastInode + 1}\n`;
      assert.equal(await volume.shell(CHANGED), changed);
      assert.deepEqual(await readIn(volume.dataDir, readLeftovers), []);
    });

    if (version === "0.8.0") continue;
    test(`a volume of ${version} keeps its host name, path, stop, creation times and blocks: from the ${source}`, async () => {
      const volume = new LoneVolume();
      await prepare(unpacked(), volume.dataDir);
      assert.deepEqual(await readIn(volume.dataDir, readSurroundings), expected.surroundings);
      const [hostname, ...lines] = linesOf(await volume.shell(`uname -n; ${BIRTHS_AND_BLOCKS}`));
      assert.equal(hostname, expected.surroundings!.hostname);
      assert.deepEqual(lines, expected.birthsAndBlocks);
    });
  }

  if (version !== "0.8.0") {
    test(`a volume of 0.8.0 that ${version} has upgraded keeps its files`, async () => {
      const volume = new LoneVolume();
      unpackDirectory(join(recorded, "upgraded"), volume.dataDir);
      const description = await volume.shell(`${ATTRIBUTES}; ${CONTENTS}; ${BIRTHS_AND_BLOCKS}`);
      assert.deepEqual(linesOf(description), expected.upgraded);
    });
  }

  test(`the files of a volume of ${version} are extracted from its backup`, async () => {
    const folder = unpacked();
    const files = join(folder, "files");
    const { status, stderr } = await synod(["snapshot", "extract", join(folder, "backup"), files]);
    assert.equal(status, 0, stderr);
    const { stdout } = await run("bash", ["-euc", CONTENTS], { cwd: files });
    assert.deepEqual(linesOf(stdout), expected.contents);
  });

  test(`an import that ${version} has not finished is refused`, async () => {
    const volume = new LoneVolume();
    unpackDirectory(join(recorded, "importing"), volume.dataDir);
    const { status, stderr } = await synod(volume.args("true"));
    assert.equal(status, 1);
    assert.match(stderr, /the import into .* has not finished/);
  });
}
