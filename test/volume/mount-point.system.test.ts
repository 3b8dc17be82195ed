// Where the volume is not mounted, its path fails, unless the directory could not be done without (M9).
import assert from "node:assert/strict";
import { chmodSync, chownSync, existsSync, lchownSync, lstatSync, mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { afterEach, test } from "node:test";
import { PROGRAM } from "../support/checkout.js";
import { run, start, stopAll } from "../support/process.js";
import { until } from "../support/until.js";
import { LoneVolume, NOBODY, synod } from "./lone.js";

const WAITS = "echo running; exec sleep 600";

afterEach(stopAll);

/** The reasons of all warnings about a directory that stays. */
function reasonsIn(log: string) {
  return Array.from(log.matchAll(/stays as an empty directory .* because (.*?)\. A job/g), ([, why]) => why);
}

test("the directory is gone after a stop, and after a kill of the supervisor", async () => {
  const volume = new LoneVolume();
  mkdirSync(volume.path);
  for (const signal of ["SIGTERM", "SIGKILL"] as const) {
    const running = volume.start(WAITS, ["--failover-timeout", "1s"]);
    await running.line("running");
    await running.stop(signal);
    assert.ok(!existsSync(volume.path), signal);
    assert.deepEqual(reasonsIn(running.output), []);
  }
});

test("a mount that fails leaves no directory", async () => {
  const volume = new LoneVolume();
  const withoutFuse = ["--mount", "sh", "-c", 'mount -t tmpfs tmpfs /dev; exec "$@"', "sh"];
  const { stderr } = await run("unshare", [
    ...withoutFuse,
    process.execPath,
    PROGRAM,
    ...volume.args("true"),
  ]);
  assert.match(stderr, /cannot be mounted/);
  assert.ok(!existsSync(volume.path));
});

test("the directory stays where any user could take its name", async () => {
  const volume = new LoneVolume();
  chmodSync(volume.folder, 0o1777);
  assert.deepEqual(reasonsIn((await synod(volume.args("true"))).stderr), [
    "any user could put a link in its place",
  ]);
  assert.ok(existsSync(volume.path));
});

test("a link stays, and leads to the volume again", async () => {
  const volume = new LoneVolume();
  const target = join(volume.folder, "disk");
  mkdirSync(target);
  symlinkSync(target, volume.path);
  await volume.shell("echo text >file");
  assert.deepEqual([lstatSync(volume.path).isSymbolicLink(), existsSync(target)], [true, false]);
  assert.equal(await volume.shell("cat file"), "text\n");
});

test("the directory stays if root may follow a link only because of who owns it", async () => {
  const volume = new LoneVolume();
  const target = join(volume.folder, "disk");
  chmodSync(volume.folder, 0o755);
  mkdirSync(target);
  chownSync(target, NOBODY, NOBODY);
  symlinkSync(target, volume.path);
  lchownSync(volume.path, NOBODY, NOBODY);
  for (let i = 0; i < 2; i += 1) {
    const { status, stderr } = await synod(volume.args("true", ["--user", "nobody"]));
    assert.deepEqual([status, reasonsIn(stderr)], [0, ["another user's link leads to it"]], stderr);
  }
});

test("the directory stays if it is the supervisor's working directory, also for the keeper", async () => {
  const volume = new LoneVolume();
  mkdirSync(volume.path);
  for (const signal of ["SIGTERM", "SIGKILL"] as const) {
    const running = volume.start(WAITS, ["--failover-timeout", "1s"], { cwd: volume.path });
    await running.line("running");
    await running.stop(signal);
    assert.ok(existsSync(volume.path), signal);
    assert.match(
      reasonsIn(running.output).join(),
      /^the supervisor starts with its working directory[^,]*,[^,]*$/,
    );
  }
});

test("the directory stays if it is another mount, or its parent cannot be changed", async () => {
  for (const [setUp, reason] of [
    ['mount -t tmpfs disk "$0"', /^another file system is mounted there$/],
    [
      'mount --bind -o ro "$0/.." "$0/.."',
      /^this supervisor cannot change the directory above it \(EROFS\)$/,
    ],
  ] as const) {
    const volume = new LoneVolume();
    const path = join(volume.folder, "app/data");
    mkdirSync(path, { recursive: true });
    const args = ["run", "--volume", path, "--data-dir", volume.dataDir, "--", "true"];
    const words = ["--mount", "sh", "-ec", `${setUp}; exec "$@"`, path, process.execPath, PROGRAM, ...args];
    const { status, stderr } = await run("unshare", words);
    assert.equal(status, 0, stderr);
    assert.match(reasonsIn(stderr).join(), reason);
    assert.ok(existsSync(path));
  }
});

test("a supervisor in another container with the same directory keeps its mount", async () => {
  const volume = new LoneVolume();
  const script = `echo text >file; echo running; until test -e ${volume.folder}/go; do sleep 0.1; done; cat "$0/file"`;
  const other = start("unshare", ["--mount", process.execPath, PROGRAM, ...volume.args(script)]);
  await other.line("running");
  const { stderr } = await synod(
    new LoneVolume().args("true", ["--volume", volume.path]).with(-1, volume.path),
  );
  assert.deepEqual(reasonsIn(stderr), ["another supervisor has mounted on the same directory"]);
  mkdirSync(join(volume.folder, "go"));
  assert.match(await other.succeeded(), /^text$/m);
  await until(() => !existsSync(volume.path));
});
