// The files of a real mount, and their way into and out of a volume.
import assert from "node:assert/strict";
import { existsSync, mkdirSync, readdirSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT, readText } from "../support/checkout.js";
import { freePort } from "../support/free-port.js";
import { run, startSynod } from "../support/process.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { until } from "../support/until.js";
import { changeTables, LoneVolume, synod } from "./lone.js";

const TREE = JSON.stringify(join(ROOT, "src/paxos"));
const EVERY_KIND = `
  cp -a ${TREE} tree; diff -r ${TREE} tree
  mkdir many; touch many/{1..700}; test $(ls many | wc -l) = 700
  echo text >$'\\xff\\n'; ln $'\\xff\\n' hard; ln -s /nowhere soft; mkfifo fifo
  python3 -c 'import socket; socket.socket(socket.AF_UNIX).bind("socket")'
  truncate -s 20M sparse; echo end >>sparse; truncate -s 21M sparse; head -c 3M /dev/urandom >large
  chown 12:34 hard; chmod 2750 tree; chmod 500 many; touch -d '1960-01-02 03:04:05.123456789' hard`;

/** `fields` are those of `find -printf`. */
function listing(fields: string, selection = "") {
  return `find . ${selection} -printf '%p %y %m %U:%G ${fields} %l\\n' | sort | cat -v; find . -type f -size -99M -print0 | sort -z | xargs -0 cat | cksum`;
}

async function inFolder(folder: string, script: string) {
  const { status, stdout, stderr } = await run("bash", ["-euc", script], { cwd: folder });
  assert.equal(status, 0, stderr);
  return stdout;
}

test("every kind of file is the same for the next owner", async () => {
  const volume = new LoneVolume();
  const all = listing("%n %i %s %T@");
  const before = await volume.shell(`${EVERY_KIND}; truncate -s 1T huge; echo end >>huge; ${all}`);
  const after = await volume.shell(`${all}; tail -c 4 huge; stat -c %s huge; rm -r ./*; ls -A`);
  assert.equal(after, `${before}end\n${2 ** 40 + 4}\n`);
});

test("a volume of format 1 has the files that it was recorded with", async () => {
  const volume = new LoneVolume();
  const backup = join(ROOT, "test/golden/format/volume-1.backup");
  assert.equal((await synod(["sql", "restore", backup, "--data-dir", volume.dataDir])).status, 0);
  const found = await volume.shell(`export LC_ALL=C; ${listing("%n %i %s %T@")}`);
  assert.equal(found, readText("test/golden/format/volume-1.txt"));
});

test("a file that is open stays readable without a name, and old bytes never reappear", async () => {
  const output = await new LoneVolume().shell(`
    echo kept >a; exec 3<a; rm a; sync .; ls; cat <&3
    yes | head -c 20M >b; truncate -s 1 b; truncate -s 20M b; echo x >>b
    dd if=b iflag=direct bs=64K status=none | tr -d '\\0'`);
  assert.equal(output, "kept\nyx\n");
});

test("a directory is refused until it is imported, and comes out of a backup as it went in", async () => {
  const volume = new LoneVolume();
  mkdirSync(volume.path);
  const exact = listing("%T@");
  const original = await inFolder(volume.path, `${EVERY_KIND}; ${exact}`);
  const refused = await synod(volume.args("true"));
  assert.equal(refused.status, 1);
  assert.ok(!existsSync(volume.dataDir));
  const [, importing = "", moving = ""] = /run "synod (.*?)" on one machine only.* "(mv .*?)"/.exec(
    refused.stderr,
  )!;
  const imported = await synod(importing.split(" "));
  assert.equal(imported.status, 0, imported.stderr);
  assert.match((await synod(importing.split(" "))).stderr, /already contains data/);
  assert.equal(await inFolder(volume.path, exact), original);

  const hiding = await synod(volume.args(exact));
  assert.equal(hiding.stdout, original);
  assert.match(hiding.stderr, /has files on this machine's own disk, which are not replicated/);
  await inFolder("/", moving);

  const backup = join(volume.folder, "backup.snap");
  const out = join(volume.folder, "out");
  assert.equal((await synod(["snapshot", "save", backup, "--data-dir", volume.dataDir])).status, 0);
  const extracted = await synod(["snapshot", "extract", backup, out]);
  assert.equal(extracted.status, 0, extracted.stderr);
  assert.deepEqual(extracted.stderr.match(/\S+(?= is a special file)/g)!.sort(), ["./fifo", "./socket"]);
  const ordinary = listing("%n %TF %TH:%TM", "! -type p ! -type s");
  assert.equal(await inFolder(out, ordinary), await inFolder(`${volume.path}.before-synod`, ordinary));

  const restored = new LoneVolume();
  assert.equal((await synod(["volume", "restore", backup, "--data-dir", restored.dataDir])).status, 0);
  assert.equal(await restored.shell(exact), original);

  const serving = await synod(
    [
      "sql",
      "serve",
      "--data-dir",
      restored.dataDir,
      "--listen-client-urls",
      `http://127.0.0.1:${await freePort()}`,
    ],
    { env: { SYNOD_TOKEN: "t".repeat(16) } },
  );
  assert.equal(serving.status, 1);
  assert.match(serving.stderr, /this database is a volume/);
});

test("an import that fails leaves nothing, and one that was cut short is refused", async () => {
  const volume = new LoneVolume();
  const source = scratchFolder();
  writeFileSync(join(source, "file"), "text");
  const args = ["volume", "import", source, "--data-dir"];
  assert.match((await synod([...args, join(source, "data")])).stderr, /is inside/);
  // It has no file of the tree open, for which the import would not even begin.
  const next = join(scratchFolder(), "next");
  const writer = setInterval(() => {
    writeFileSync(next, String(Math.random()));
    renameSync(next, join(source, "file"));
  }, 1);
  const busy = await synod([...args, volume.dataDir]).finally(() => clearInterval(writer));
  assert.match(busy.stderr, /has changed during the import/);
  assert.deepEqual(readdirSync(volume.dataDir), []);
  const interrupted = startSynod([...args, volume.dataDir]);
  await until(() => readdirSync(volume.dataDir).length > 1, undefined, { everyMs: 1 });
  await interrupted.stop("SIGINT");
  assert.match((await synod(volume.args("true"))).stderr, /the import into .* has not finished/);
});

test("extract writes nothing outside its directory, whatever names the backup has", async () => {
  const volume = new LoneVolume();
  const outside = scratchFolder();
  await volume.shell(`ln -s ${outside} link; echo text >file; mkdir folder`);
  const changes = [
    "UPDATE volume_entries SET name = CAST('link/file' AS BLOB) WHERE inode = 3",
    "UPDATE volume_entries SET name = CAST('..' AS BLOB) WHERE inode = 3",
    "DELETE FROM volume_entries WHERE inode = 3; UPDATE volume_entries SET inode = 1 WHERE inode = 4",
  ];
  for (const sql of changes) {
    await changeTables(volume, sql);
    const { stderr } = await synod(["snapshot", "extract", volume.dataDir, join(volume.folder, "out")]);
    assert.match(stderr, /has an entry that no volume can have/, sql);
    assert.deepEqual([readdirSync(outside), readdirSync(volume.folder).sort()], [[], ["data"]]);
  }
});

test("an ordinary database is refused, and stays as it is", async () => {
  const volume = new LoneVolume();
  await changeTables(volume, "CREATE TABLE notes (text)");
  const { status, stderr } = await synod(volume.args("true"));
  assert.equal(status, 1);
  assert.match(stderr, /this is an ordinary database/);
  await assert.rejects(changeTables(volume, "SELECT * FROM volume_head"), /no such table/);
});
