// The part of `record.ts` that records a volume of `synod run`, with all that its tables can hold. It needs root, FUSE
// and Python.

import assert from "node:assert/strict";
import { cpSync, existsSync, readdirSync, writeFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { openDatabase } from "../../src/database/index.js";
import { NodeClock } from "../../src/library/node/node-clock.js";
import { FileSystem } from "../../src/volume/files/file-system.js";
import { VOLUME_SIZES } from "../../src/volume/files/sizes.js";
import type { Connection } from "../../src/volume/store/connection.js";
import { connectionTo } from "../../src/volume/store/database-connection.js";
import { amendTenure, readTenureAgain } from "../../src/volume/store/tenure.js";
import { readSurroundings, recordSurroundings } from "../../src/volume/store/upgrade.js";
import { ROOT } from "../support/checkout.js";
import { startSynod } from "../support/process.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { until } from "../support/until.js";
import { LoneVolume } from "../volume/lone.js";
import { assertOmitsFreePages } from "./free-pages.js";
import { packDirectory, unpackDirectory } from "./packed-directory.js";
import { released } from "./released-members.js";
import { ATTRIBUTES, BIRTHS_AND_BLOCKS, CONTENTS, linesOf, type RecordedVolume } from "./released-volume.js";

const HOSTNAME = "first-owner";

/** The deleted file leaves free pages in the database. */
const IN_THE_SNAPSHOT = `
  yes deleted | head -c 1M >deleted; sync deleted
  mkdir -p a/b/c empty-directory many names special shared moved
  touch empty; echo small >a/small; echo deep >a/b/c/deep; echo inside >moved/inside
  seq 4000 >chunks; seq 4000 | head -c 4096 >one-chunk; seq 4000 >truncated; seq 4000 >overwritten
  echo start >sparse; truncate -s 1M sparse; echo middle >>sparse; truncate -s 2M sparse
  truncate -s 1T huge; echo end >>huge
  seq 9000 >punched; fallocate --punch-hole -o 100 -l 20000 punched
  echo short >grown; truncate -s 10000 grown
  yes stale | head -c 200K >half-swept
  echo linked >linked; ln linked a/b/hard; ln linked unlinked-name
  ln -s a/small relative; ln -s /nowhere dangling; ln -s $'\\xff\\xfe' not-utf-8
  for name in 'grüße' '日本語 🙂' $'\\xff\\n' $(printf 'n%.0s' {1..255}); do echo "$name" >"names/$name"; done
  touch many/{9..1}
  mkfifo special/fifo; mknod special/character c 240 3; mknod special/block b 241 70000
  python3 -c 'import socket; socket.socket(socket.AF_UNIX).bind("special/socket")'
  chown 12:34 linked; chown -h 56:78 relative; chown 4000000000:4000000001 empty; chown :90 shared
  chmod 4711 chunks; chmod 0 empty; chmod 2770 shared; chmod 1777 empty-directory; chmod 750 .
  touch -m -d '1960-01-02 03:04:05.123456789 UTC' linked; touch -a -d '2200-01-02 03:04:05.987654321 UTC' linked
  truncate -s 0 deleted; rm deleted`;

/** It ends with a file that is open without a name, and has deleted the one with the highest inode number. */
const IN_THE_LOG = `
  truncate -s 5000 truncated
  printf 'across two chunks' | dd of=overwritten bs=1 seek=4090 conv=notrunc status=none
  mv moved a/b/; rm unlinked-name many/{2,5}; touch many/5; mkdir shared/inherited
  echo old >replaced; echo new >replacement; mv replacement replaced
  seq 3000 >open; exec 3<open; rm open
  touch last; rm last
  sync .; echo "synced $(stat -c %i half-swept)"; exec sleep infinity`;

/** Writes the folder `recorded`, and beside it what this release finds in it. */
export async function recordVolume(recorded: string): Promise<void> {
  const folder = scratchFolder();
  const volume = new LoneVolume();
  await volume.shell(IN_THE_SNAPSHOT, ["--hostname", HOSTNAME]);
  await leaveSnapshot(volume.dataDir);
  const killed = volume.start(IN_THE_LOG);
  const halfSwept = Number((await killed.line("synced ")).split(" ")[1]);
  await killed.stop("SIGKILL");

  const database = openDatabase({ dataDir: volume.dataDir });
  await database.ready();
  const connection = connectionTo(database);
  await interruptTruncation(connection, halfSwept);
  const leftovers = "SELECT sum(links = 0), count(stale_from) FROM volume_inodes";
  assert.deepEqual(await connection.read(leftovers), [[1n, 1n]]);
  await assertUsesEveryColumn(connection);
  const surroundings = await readSurroundings(connection);
  assert.equal(surroundings.hostname, HOSTNAME);
  const [head] = await connection.read("SELECT epoch, last_inode FROM volume_head");
  cpSync(volume.dataDir, join(folder, "running"), { recursive: true });
  await writeFile(join(folder, "backup"), (await database.snapshot()).pieces);
  await database.close();
  assertOmitsFreePages(join(folder, "backup"));

  const described = await volume.shell(`${ATTRIBUTES}; echo; ${CONTENTS}; echo; ${BIRTHS_AND_BLOCKS}`);
  const [attributes, contents, birthsAndBlocks] = described.split("\n\n");
  cpSync(volume.dataDir, join(folder, "stopped"), { recursive: true });
  await interruptImport(join(folder, "importing"));
  const upgraded = await upgradeFirstFormat(join(folder, "upgraded"));
  packDirectory(folder, recorded);
  const expected: RecordedVolume = {
    epoch: Number(head![0]),
    lastInode: Number(head![1]),
    attributes: linesOf(attributes!),
    contents: linesOf(contents!),
    birthsAndBlocks: linesOf(birthsAndBlocks!),
    surroundings,
    upgraded,
  };
  writeFileSync(`${recorded}.json`, `${JSON.stringify(expected, null, 1)}\n`);
}

/** Only a supervisor with others beside it names a successor. */
async function assertUsesEveryColumn(connection: Connection): Promise<void> {
  const columns = await connection.read(
    "SELECT t.name, c.name FROM sqlite_schema t, pragma_table_info(t.name) c WHERE t.type = 'table'",
  );
  for (const [table, column] of columns) {
    if (column === "successor") continue;
    const used = await connection.read(`SELECT 1 FROM ${table} WHERE ${column} IS NOT NULL LIMIT 1`);
    assert.equal(used.length, 1, `the recording does not use the column ${column} of ${table}`);
  }
}

/**
 * Upgrades the volume of 0.8.0, whose untouched rows keep null in the added columns, and copies it to `dataDir`.
 * Resolves with the description of its files.
 */
async function upgradeFirstFormat(dataDir: string): Promise<string[]> {
  const volume = new LoneVolume();
  unpackDirectory(join(released("0.8.0"), "volume/stopped"), volume.dataDir);
  await volume.shell("echo new >born-later; echo more >>a/small; echo emptied >overwritten");
  const description = await volume.shell(`${ATTRIBUTES}; ${CONTENTS}; ${BIRTHS_AND_BLOCKS}`);
  cpSync(volume.dataDir, dataDir, { recursive: true });
  return linesOf(description);
}

/** A database writes one only when it is asked for it. */
async function leaveSnapshot(dataDir: string): Promise<void> {
  const database = openDatabase({ dataDir });
  await database.ready();
  for await (const _ of (await database.snapshot()).pieces);
  await database.close();
}

/**
 * An owner that dies after it has truncated a file and extended it again, and before it has deleted the old chunks.
 * Under a supervisor, that takes a very large file and luck, so this one runs here, with tiny steps. Its record also
 * has a relay port, failures and a stop in another cluster, which a lone supervisor never writes.
 */
async function interruptTruncation(connection: Connection, inode: number): Promise<void> {
  const last = await readTenureAgain(connection);
  const claim = { ...last, epoch: last.epoch + 1, claim: "interrupted", relayPort: 2381, timeoutMs: 2000 };
  const over = new AbortController();
  const ports = {
    connection,
    clock: new NodeClock(),
    signal: over.signal,
    giveUp: (cause: unknown) => assert.ok(over.signal.aborted, String(cause)),
    sizes: { ...VOLUME_SIZES, batchBytes: 1, stepChunks: 1 },
    disk: () => ({ totalBytes: 2 ** 40, freeBytes: 2 ** 40 }),
  };
  const files = await FileSystem.takeOver(ports, claim, { uid: 0, gid: 0 });
  await files.contents.setAttributes(inode, { size: 5000 });
  await files.contents.setAttributes(inode, { size: 100_000 });
  await files.sync();
  over.abort();
  await connection.transact((run) => amendTenure(run, claim.epoch, { failures: 2 }));
  await connection.transact((run) => recordSurroundings(run, claim.epoch, { stoppedIn: "0".repeat(16) }));
}

async function interruptImport(dataDir: string): Promise<void> {
  const importing = startSynod(["volume", "import", join(ROOT, "src/base"), "--data-dir", dataDir]);
  await until(() => existsSync(dataDir) && readdirSync(dataDir).includes("identity"), undefined, {
    everyMs: 1,
  });
  assert.equal(await importing.stop("SIGKILL"), "SIGKILL");
}
