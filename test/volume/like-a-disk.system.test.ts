// Where a volume must behave as the local disk does.
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../support/checkout.js";
import { freePort } from "../support/free-port.js";
import { run } from "../support/process.js";
import { SEED } from "../support/seeded.js";
import { LoneVolume, synod } from "./lone.js";

const SCRIPT = join(ROOT, "test/volume/file-script.py");
const OWNERS = 3;
const OPERATIONS = 1500;

async function assertSound({ dataDir }: LoneVolume) {
  const { stdout } = await synod(["check", dataDir]);
  assert.match(stdout, /^ok$/m);
}

test("a random script has the same results on a volume and on the local disk, under one owner after another", async () => {
  const volume = new LoneVolume();
  const disk = join(volume.folder, "disk");
  mkdirSync(disk);
  for (let owner = 0; owner < OWNERS; owner += 1) {
    const line = `python3 ${SCRIPT} ${SEED * OWNERS + owner} ${OPERATIONS}`;
    const expected = await run("bash", ["-c", line], { cwd: disk });
    assert.equal(expected.status, 0, expected.stderr);
    const found = (await volume.shell(line)).split("\n");
    for (const [i, result] of expected.stdout.split("\n").entries()) assert.equal(found[i], result, line);
  }
  await assertSound(volume);
});

test("a file keeps its creation time, and reports the blocks that it has", async () => {
  const volume = new LoneVolume();
  const since = Math.floor(Date.now() / 1000);
  const facts = "stat -c '%n %s %b' *; stat -c %.9W born";
  const before = await volume.shell(`
    echo text >born; fallocate -l 1G reserved
    head -c 8192 /dev/urandom >sparse; truncate -s 64M sparse; echo end >>sparse
    head -c 20M /dev/urandom >punched; fallocate --punch-hole -o 4097 -l 19M punched
    ${facts}; sleep 0.1; chmod 600 born`);
  const lines = before.trimEnd().split("\n");
  assert.ok(Number(lines.pop()) >= since);
  assert.deepEqual(lines, [
    "born 5 8",
    "punched 20971520 2056",
    "reserved 1073741824 0",
    "sparse 67108868 24",
  ]);
  assert.equal(await volume.shell(facts), before);
  await assertSound(volume);
});

test("fallocate is refused beyond the free space", async () => {
  const output = await new LoneVolume().shell(
    "fallocate -l $(($(stat -f -c '%a * %S' .) + 2 ** 30)) file 2>&1 || stat -c %s file",
  );
  assert.match(output, /No space left on device\n0\n$/);
});

test("a file of release 0.8.0 was created at its last change, and reports its full size", async () => {
  const volume = new LoneVolume();
  const backup = join(ROOT, "test/golden/format/volume-1.backup");
  assert.equal((await synod(["volume", "restore", backup, "--data-dir", volume.dataDir])).status, 0);
  const output = await volume.shell("find . -type f -exec stat -c '%.9W %.9Z %b %s' {} +");
  for (const line of output.trimEnd().split("\n")) {
    const [born, changed, blocks, size] = line.split(" ");
    assert.deepEqual([born, Number(blocks)], [changed, Math.ceil(Number(size) / 512)]);
  }
});

test("a backup has neither the bytes nor the size of deleted files, and restores into a sound volume", async () => {
  const volume = new LoneVolume();
  // The files are written in turns, so that those which stay share pages with those which go.
  const fill = `
import os, random
dice = random.Random(${SEED})
names = [dice.choice(["kept", "secret", "secret"]) + f"-{i}" for i in range(900)]
for name in names + dice.sample(names, 300):
    with open(name, "a") as file:
        file.write(f"{name};" * dice.choice([1, 20, 150, 400, 9000] if "secret" in name else [1, 20, 400]))
    if dice.random() < 0.1: os.fsync(os.open(".", 0))
os.fsync(os.open(".", 0))
for name in dice.sample(names, len(names)):
    if "secret" in name: os.unlink(name)
    if dice.random() < 0.1: os.fsync(os.open(".", 0))`;
  const kept = await volume.shell(`python3 -c '${fill}'; sleep 1; cat kept-* | cksum`);
  const backup = join(volume.folder, "backup.snap");
  assert.equal((await synod(["snapshot", "save", backup, "--data-dir", volume.dataDir])).status, 0);
  assert.equal(readFileSync(backup, "latin1").split("secret").length - 1, 0);
  assert.ok(statSync(backup).size < statSync(join(volume.dataDir, "database/state-1.pages")).size / 5);

  const restored = new LoneVolume();
  assert.equal((await synod(["volume", "restore", backup, "--data-dir", restored.dataDir])).status, 0);
  assert.equal(await restored.shell("head -c 20M /dev/urandom >new; cat kept-* | cksum"), kept);
  await assertSound(restored);
});

test("operations are counted by name and error, and one that a volume lacks is logged once", async () => {
  const volume = new LoneVolume();
  const url = `http://127.0.0.1:${await freePort()}`;
  const lacking = `python3 -c 'import os; os.open(".", os.O_TMPFILE | os.O_RDWR)' 2>/dev/null || true`;
  const supervisor = volume.start(
    `mkdir -p full/inner; rmdir full || true; ${lacking}; ${lacking}; echo done; exec sleep 600`,
    ["--listen-metrics-urls", url],
  );
  await supervisor.line("done");
  const metrics = await (await fetch(`${url}/metrics`)).text();
  await supervisor.stop("SIGTERM");
  assert.match(metrics, /^synod_volume_operations_total\{operation="mkdir",error=""\} 2$/m);
  assert.match(metrics, /^synod_volume_operations_total\{operation="rmdir",error="ENOTEMPTY"\} 1$/m);
  assert.match(metrics, /^synod_volume_operation_seconds_total\{operation="mkdir"\} 0\.\d*[1-9]/m);
  assert.equal(supervisor.output.split("the operation tmpfile").length - 1, 1);
});
