// Tests of file systems that nobody here wrote, on a real mount.
import assert from "node:assert/strict";
import { chmodSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fromCrates } from "./installing.js";
import { LoneVolume } from "./lone.js";

const SEED = Number(process.env.SEED ?? 1);

test("fsx finds no wrong byte in reads, writes, mappings, truncations and holes", async () => {
  const volume = new LoneVolume();
  const config = join(volume.folder, "fsx.toml");
  // Most reads would otherwise come from the kernel's cache.
  writeFileSync(
    config,
    "flen = 2000000\n[weights]\nfsync = 1\nclose_open = 1\nposix_fadvise = 10\ninvalidate = 1\nposix_fallocate = 3\npunch_hole = 3\n",
  );
  const output = await volume.shell(
    `${await fromCrates("fsx", "0.3.2")} -N 20000 -S ${SEED} -f ${config} -P ${volume.folder} file 2>&1`,
  );
  assert.match(output, /All operations completed A-OK/);
});

test("pjdfstest passes, apart from what needs a remount, a second file system or a limit of links", async (t) => {
  const volume = new LoneVolume();
  chmodSync(volume.folder, 0o755);
  const config = join(volume.folder, "pjdfstest.toml");
  const lines = [
    ...["[features]", "posix_fallocate = {}", "rename_ctime = {}", "utime_now = {}", "utimensat = {}"],
    ...["[settings]", "naptime = 0.01", "allow_remount = false"],
    ...["[dummy_auth]", 'entries = [["nobody", "nogroup"], ["daemon", "daemon"], ["bin", "bin"]]'],
  ];
  writeFileSync(config, lines.join("\n"));
  const output = await volume.shell(`${await fromCrates("pjdfstest", "0.2.2")} -c ${config} -p "$0"`);
  t.diagnostic(output.trim().split("\n").at(-1)!);
  assert.match(output, / 0 failed, 16 skipped, 382 passed/);
});
