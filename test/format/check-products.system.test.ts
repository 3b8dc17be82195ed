// `synod check` and `synod status` on the directories that the last release has left, for every product.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { OWN_MACHINE, PRODUCTS, productOfDirectory } from "../../src/cli/offline/products.js";
import { DATABASE } from "../../src/database/product.js";
import { OBJECTS, SHARDED_OBJECTS } from "../../src/objects/offline/products.js";
import { SERVER } from "../../src/server/product.js";
import { LOGGED_SQL, NAMED_SQL } from "../../src/sqlite/products.js";
import { VOLUME } from "../../src/volume/product.js";
import { PROGRAM } from "../support/checkout.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { fingerprint } from "./own-member.js";
import { unpackDirectory } from "./packed-directory.js";
import { released } from "./released-members.js";

const PAGES = "database/state-1.pages";

/** For each product: its recording, the file with its state, and what `status` says about that. */
const RECORDINGS = new Map([
  [SERVER, { recording: "alone", file: "store/data.mdb", state: /, in the store/ }],
  [VOLUME, { recording: "volume/stopped", file: PAGES, state: /slot [1-9]\d*, in the database, / }],
  [DATABASE, { recording: "pages/data", file: PAGES, state: /slot [1-9]\d*, in the database, / }],
  [
    LOGGED_SQL,
    { recording: "database", file: "sqlite/state-1.db", state: /slot [1-9]\d*, in the database, / },
  ],
  [NAMED_SQL, { recording: "shop", file: "sqlite/state-1.db", state: /slot [1-9]\d*, in the database, / }],
  [OBJECTS, { recording: "orders", file: "objects/state-1.db", state: /in the database of the objects/ }],
  [SHARDED_OBJECTS, { recording: "mail-shards/3", file: "shards/1-1/objects/state-1.db", state: /shard 1 / }],
  [OWN_MACHINE, { recording: "ledger-snapshots", file: "snapshot-0000000000000033", state: /in a snapshot/ }],
]);

function unpacked(recording: string): string {
  const folder = scratchFolder();
  unpackDirectory(join(released(recording.startsWith("volume") ? "0.8.0" : "0.7.0"), recording), folder);
  return folder;
}

/** Also asserts that the command leaves the directory as it is. */
function synod(command: string, dataDir: string, env = {}) {
  const before = fingerprint(dataDir);
  const options = { encoding: "utf8", env: { ...process.env, ...env } } as const;
  const { status, stdout, stderr } = spawnSync(process.execPath, [PROGRAM, command, dataDir], options);
  assert.deepEqual(fingerprint(dataDir), before);
  return { status, said: stdout + stderr };
}

/** By default, all but the first third. */
function overwrite(path: string, from?: number, to?: number): void {
  const bytes = readFileSync(path);
  writeFileSync(path, bytes.fill(0xa5, from ?? Math.floor(bytes.length / 3), to));
}

function assertProblem(dataDir: string, line: RegExp): void {
  const { status, said } = synod("check", dataDir);
  assert.match(said, line);
  assert.equal(status, 1);
}

test("every product has a recording here", () => {
  assert.deepEqual(new Set(RECORDINGS.keys()), new Set([...PRODUCTS, OWN_MACHINE]));
});

for (const [product, { recording, file, state }] of RECORDINGS) {
  test(`${product.name}: check passes ${recording}, and fails once ${file} is overwritten`, async () => {
    const dataDir = unpacked(recording);
    assert.equal(await productOfDirectory(dataDir), product);
    assert.deepEqual(synod("check", dataDir), { status: 0, said: "ok\n" });
    assert.match(synod("status", dataDir).said, state);
    const named = new RegExp(`^${file.replace(/\/state-1\.db$/, "")}[:,] `, "m");
    overwrite(join(dataDir, file));
    assertProblem(dataDir, named);
    overwrite(join(dataDir, file), 0);
    assertProblem(dataDir, named);
  });
}

test("the directory of a database that was killed has no problem", () => {
  assert.match(
    synod("check", unpacked("pages/running")).said,
    /did not stop cleanly; nothing is lost\nok\n$/,
  );
});

test("one wrong byte in the pages or in the checksums of a database is found", () => {
  const pages = unpacked("pages/data");
  overwrite(join(pages, PAGES), 5000, 5001);
  assertProblem(
    pages,
    /^database\/state-1\.pages: the block at byte 4096 has a wrong checksum; .*\n1 problem/,
  );
  const sums = unpacked("pages/data");
  overwrite(join(sums, "database/state-1.sums"), 5, 6);
  assertProblem(sums, /^database\/state-1\.sums: it has a wrong checksum; /);
});

test("a database that has lost its heads, or was set aside, has a problem until it is rebuilt", () => {
  const dataDir = unpacked("pages/data");
  for (const kind of ["head", "intent"]) rmSync(join(dataDir, `database/state-1.${kind}`));
  assertProblem(dataDir, /^database: its heads are lost; /m);
  renameSync(join(dataDir, PAGES), join(dataDir, "database/damaged.db"));
  assertProblem(
    dataDir,
    /^database: it was damaged, and is not rebuilt yet: .* synod sql salvage \S+ saved\.db$/m,
  );
  assert.match(synod("status", dataDir).said, /leftover: database\/damaged\.db/);
});

test("a database whose pages were deleted has a problem", () => {
  const dataDir = unpacked("pages/data");
  rmSync(join(dataDir, PAGES));
  assertProblem(dataDir, /^database: its pages are missing; /m);
});

test("the folder of another product does not change whose directory it is", async () => {
  for (const [product, { recording }] of RECORDINGS) {
    if (product === DATABASE || product === VOLUME) continue;
    const dataDir = unpacked(recording);
    mkdirSync(join(dataDir, "database"));
    // The first is left by a mistaken `openDatabase`.
    writeFileSync(join(dataDir, "database", product === OWN_MACHINE ? "app.db" : "state-1.pages"), "");
    assert.equal(await productOfDirectory(dataDir), product);
  }
});

test("a temporary folder that cannot be used is not blamed on the data directory", () => {
  for (const recording of ["pages/data", "mail-shards/3"]) {
    const { status, said } = synod("check", unpacked(recording), {
      TMPDIR: join(scratchFolder(), "missing"),
    });
    assert.match(said, /^Error: cannot copy the state to .*; set TMPDIR to a directory/);
    assert.equal(status, 1);
  }
});
