// The commands for a stopped volume and its backups: import, extract, check, salvage and restore.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { open, rm } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { Random } from "../../src/base/random.js";
import { PROGRAM } from "../support/checkout.js";
import { run } from "../support/process.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { SEED } from "../support/seeded.js";
import { changeTables, LoneVolume, synod } from "./lone.js";

const BLOCK_BYTES = 4096;

async function succeeds(...args: string[]) {
  const { status, stdout, stderr } = await synod(args);
  assert.equal(status, 0, stdout + stderr);
  return stdout + stderr;
}

async function shell(folder: string, script: string) {
  const { status, stdout, stderr } = await run("bash", ["-euc", script], { cwd: folder });
  assert.equal(status, 0, stderr);
  return stdout;
}

test("import and extract take a tree that is deeper than any path can be", async () => {
  const volume = new LoneVolume();
  const source = join(volume.folder, "source");
  const out = join(volume.folder, "out");
  mkdirSync(source);
  const deepen = `
import os
top = os.open(".", 0)
for level in range(3000):
    os.mkdir("level"); os.chdir("level")
open("deep", "w").write("text"); os.link("deep", "linked", dst_dir_fd=top); os.symlink("deep", "soft")`;
  const listing = "find . -printf '%d %f %y %m %n %l\\n' | sort; find . -type f -execdir cat {} +";
  try {
    const original = await shell(source, `python3 -c '${deepen}'; ${listing}`);
    await succeeds("volume", "import", source, "--data-dir", volume.dataDir);
    await succeeds("snapshot", "extract", volume.dataDir, out);
    assert.equal(await shell(out, listing), original);
    // It fails at the deepest entry, and must still leave nothing.
    await changeTables(volume, "UPDATE volume_entries SET name = x'2e2e' WHERE name = CAST('soft' AS BLOB)");
    const { stderr } = await synod(["snapshot", "extract", volume.dataDir, `${out}-2`]);
    assert.match(stderr, /has an entry that no volume can have/);
    assert.deepEqual(readdirSync(volume.folder).sort(), ["data", "out", "source"]);
  } finally {
    // Node.js cannot delete them.
    await shell(volume.folder, "rm -rf source out");
  }
});

test("an import names the ACLs and attributes that it drops, and opens no file to more users", async () => {
  const volume = new LoneVolume();
  const source = join(volume.folder, "source");
  const out = join(volume.folder, "out");
  mkdirSync(source);
  const prepare = `
import os, struct
def give(name, *entries):
    open(name, "w").close()
    packed = b"".join(struct.pack("<HHi", *each) for each in entries)
    os.setxattr(name, "system.posix_acl_access", struct.pack("<I", 2) + packed)
give("granted", (1, 6, -1), (2, 6, 1000), (4, 0, -1), (16, 6, -1), (32, 0, -1))
give("denied", (1, 6, -1), (2, 0, 1000), (4, 4, -1), (16, 4, -1), (32, 4, -1))
open("photo", "w").close(); os.chmod("photo", 0o644); os.setxattr("photo", "user.type", b"image")`;
  await shell(source, `python3 -c '${prepare}'`);
  const said = await succeeds("volume", "import", source, "--data-dir", volume.dataDir);
  assert.match(said, /cannot keep the ACL of \.\/denied, \.\/granted\n/);
  assert.match(said, /cannot keep the extended attribute user\.type of \.\/photo\n/);
  assert.match(said, /have lost permissions on \.\/denied, \.\/granted\n/);
  await succeeds("snapshot", "extract", volume.dataDir, out);
  assert.equal(await shell(out, "stat -c '%n %a' *"), "denied 600\ngranted 600\nphoto 644\n");
});

test("an import names each link that leaves the tree, and no other", async () => {
  const { folder, dataDir } = new LoneVolume();
  await shell(
    folder,
    `mkdir -p source/sub disk source-2; ln -s source current; cd source; touch file
    ln -s ${folder}/disk uploads; ln -s ../../source-2 sub/sibling; ln -s ../missing dangling
    ln -s ../file sub/near; ln -s ${folder}/source/file absolute; ln -s ${folder}/current/later later; ln -s loop loop`,
  );
  const output = await succeeds("volume", "import", join(folder, "current"), "--data-dir", dataDir);
  const named = output.matchAll(/the link (\S+) leads out of the directory, to (\S+), .* not replicated/g);
  assert.deepEqual(Array.from(named, ([, link, target]) => `${link} ${target}`).sort(), [
    "./dangling ../missing",
    "./sub/sibling ../../source-2",
    `./uploads ${folder}/disk`,
  ]);
});

test("an import refuses files that a program still has open for writing, but not those that it reads", async () => {
  const volume = new LoneVolume();
  const source = join(volume.folder, "source");
  mkdirSync(source);
  const importing = ["volume", "import", source, "--data-dir", volume.dataDir];
  const writing = await open(join(source, "app.db"), "w");
  const { status, stderr } = await synod(importing);
  assert.notEqual(status, 0);
  assert.match(stderr, new RegExp(`process ${process.pid} .* has .*/source/app.db open for writing`));
  assert.deepEqual(readdirSync(volume.folder), ["source"]);
  await writing.close();

  const harmless = await Promise.all([
    open(join(source, "app.db"), "r"),
    open(`${source}.log`, "w"),
    open(join(source, "unlinked"), "w"),
  ]);
  await rm(join(source, "unlinked"));
  // The shell has a pipe of the tree open, and the import's log. `true` keeps it from replacing itself.
  await shell(
    source,
    `mkfifo pipe; exec 3<>pipe >log; "${process.execPath}" "${PROGRAM}" ${importing.join(" ")}; true`,
  );
  for (const file of harmless) await file.close();
});

test("extract writes one path of a backup, even if another part of that is damaged", async () => {
  const volume = new LoneVolume();
  await volume.shell(`mkdir -p uploads/größe; echo photo >uploads/größe/photo; ln -s uploads link
    head -c 3M /dev/urandom >deleted; sync .; head -c 9M /dev/urandom >large; rm deleted; sleep 0.5`);
  const backup = join(volume.folder, "backup.snap");
  const out = scratchFolder();
  await succeeds("snapshot", "save", backup, "--data-dir", volume.dataDir);
  const bytes = readFileSync(backup);
  writeFileSync(backup, bytes.fill(0, bytes.length >> 1, (bytes.length >> 1) + 8));
  const extract = (path: string, name: string) =>
    synod(["snapshot", "extract", backup, join(out, name), "--path", path]);
  assert.equal((await extract("uploads/größe/photo", "file")).status, 0);
  assert.equal((await extract("./uploads/", "folder")).status, 0);
  assert.equal(await shell(out, "cat file folder/größe/photo"), "photo\nphoto\n");
  assert.match((await extract("large", "x")).stderr, /is damaged: use another copy/);
  assert.match(
    (await extract("/srv/app/data/large", "x")).stderr,
    /has no \.\/srv: .* In \. it has large, link, uploads/,
  );
  assert.match((await extract("link/größe", "x")).stderr, /\.\/link is not a directory/);
  assert.deepEqual(readdirSync(out).sort(), ["file", "folder"]);
});

test("the archived log goes on from a backup without free pages, which later writes have used again", async () => {
  const volume = new LoneVolume();
  const archive = join(volume.folder, "archive");
  const rewound = join(volume.folder, "rewound.snap");
  await volume.shell("yes deleted | head -c 12M >file; sync file; rm file; sleep 0.5");
  // The second file has the bytes of the first, so many pages get exactly what they had.
  const written = await volume.shell(
    `until ls ${archive}/*.snap >/dev/null 2>&1; do sleep 0.1; done
    yes deleted | head -c 6M >again; head -c 3M /dev/urandom >other; sync .; sleep 3; cksum *`,
    ["--backup-dir", archive, "--backup-log-interval", "1s"],
  );
  const [backup = ""] = readdirSync(archive).filter((name) => name.endsWith(".snap"));
  assert.ok(statSync(join(archive, backup)).size < 1e6);
  await succeeds("snapshot", "rewind", archive, "--until", "latest", rewound);
  const restored = new LoneVolume();
  await succeeds("volume", "restore", rewound, "--data-dir", restored.dataDir);
  assert.equal(await restored.shell("cksum *"), written);
  assert.match(await succeeds("check", restored.dataDir), /^ok$/m);
});

test("the commands of a volume refuse an ordinary database", async () => {
  const database = new LoneVolume();
  await changeTables(database, "CREATE TABLE notes (text)");
  const backup = join(database.folder, "backup.snap");
  const dataDir = join(database.folder, "new");
  await succeeds("snapshot", "save", backup, "--data-dir", database.dataDir);
  const { stderr } = await synod(["volume", "restore", backup, "--data-dir", dataDir]);
  assert.match(stderr, /is not a backup of synod run.* synod sql restore/);
  assert.match(
    (await synod(["snapshot", "extract", backup, dataDir, "--path", "a"])).stderr,
    /remove --path/,
  );
  assert.ok(!existsSync(dataDir));
});

test("check finds wrong entries, link counts and chunks, and names their files", async () => {
  const volume = new LoneVolume();
  await volume.shell("mkdir folder; head -c 10000 /dev/urandom >folder/file; touch empty");
  assert.match(await succeeds("check", volume.dataDir), /^ok$/m);
  const flaws: [sql: string, finding: RegExp][] = [
    [
      "UPDATE volume_inodes SET links = 2 WHERE id = 3",
      /\.\/folder\/file has a link count that does not match/,
    ],
    ["DELETE FROM volume_inodes WHERE id = 4", /\.\/empty is a name for an inode that is missing/],
    ["DELETE FROM volume_entries WHERE inode = 2", /inode 2 cannot be reached from the root/],
    ["DELETE FROM volume_chunks WHERE key % 2 = 1", /\.\/folder\/file has another number of chunks/],
    [
      "UPDATE volume_inodes SET size = 9000 WHERE id = 3",
      /\.\/folder\/file has stored bytes that do not belong/,
    ],
    ["DROP TABLE volume_chunks", /the tables of the volume cannot be read \(no such table/],
  ];
  for (const [sql, finding] of flaws) {
    const copy = new LoneVolume();
    cpSync(volume.dataDir, copy.dataDir, { recursive: true });
    await changeTables(copy, sql);
    const { status, stdout } = await synod(["check", copy.dataDir]);
    assert.match(stdout, finding);
    assert.equal(status, 1);
  }
});

test("whichever pages are damaged, salvage gives a sound volume, and names each file that differs", async () => {
  const source = scratchFolder();
  const random = new Random(SEED);
  const files = new Map<string, Buffer>();
  for (let i = 0; i < 240; i += 1) {
    const path = `./folder-${i % 3}/file-${i}`;
    files.set(
      path,
      createHash("shake128", { outputLength: [10, 3000, 30_000][random.below(3)]! })
        .update(path)
        .digest(),
    );
    mkdirSync(join(source, path, ".."), { recursive: true });
    writeFileSync(join(source, path), files.get(path)!);
  }
  const imported = new LoneVolume();
  await succeeds("volume", "import", source, "--data-dir", imported.dataDir);
  const [pagesName = ""] = readdirSync(join(imported.dataDir, "database")).filter((name) =>
    name.endsWith(".pages"),
  );
  const sound = readFileSync(join(imported.dataDir, "database", pagesName));
  const anyBlock = () => 1 + random.below(sound.length / BLOCK_BYTES - 1);
  // The head, the root of the inodes, a page of them, that of some entries, and then whatever is hit.
  const damages = [
    [1],
    [2],
    [8],
    [Math.floor(sound.indexOf("file-5") / BLOCK_BYTES)],
    Array.from({ length: 25 }, anyBlock),
  ];
  for (const blocks of damages) {
    const damaged = new LoneVolume();
    cpSync(imported.dataDir, damaged.dataDir, { recursive: true });
    const pages = Buffer.from(sound);
    for (const block of blocks) pages.fill(0xa5, block * BLOCK_BYTES, (block + 1) * BLOCK_BYTES);
    writeFileSync(join(damaged.dataDir, "database", pagesName), pages);
    renameSync(join(damaged.dataDir, "database", pagesName), join(damaged.dataDir, "database/damaged.db"));
    assert.match((await synod(["check", damaged.dataDir])).stdout, /it was damaged, and is not rebuilt yet/);
    const saved = join(damaged.folder, "saved.db");
    const out = join(damaged.folder, "out");
    const said = await succeeds("volume", "salvage", damaged.dataDir, saved);
    const restored = new LoneVolume();
    await succeeds("volume", "restore", saved, "--data-dir", restored.dataDir);
    assert.match(await succeeds("check", restored.dataDir), /^ok$/m);
    await restored.shell(`cp -a . ${out}`);
    const named = new Set(said.match(/(?<=^Warning: )\.\S*/gm));
    let intact = 0;
    for (const [path, bytes] of files) {
      const isThere = statSync(join(out, path), { throwIfNoEntry: false }) !== undefined;
      if (isThere && readFileSync(join(out, path)).equals(bytes)) intact += 1;
      // The name of a lost entry is known to nobody, so the salvage names a directory above it.
      else
        assert.ok(
          isThere ? named.has(path) : named.has(path.slice(0, 10)) || named.has("."),
          `${path}: ${said}`,
        );
    }
    assert.ok(intact > 0 || existsSync(join(out, "lost+found")), `blocks ${blocks}: ${said}`);
  }
});
