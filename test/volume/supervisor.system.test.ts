// A lone supervisor with its keeper and its command, as real processes.
import assert from "node:assert/strict";
import { once } from "node:events";
import { chmodSync, chownSync, existsSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { PROGRAM, ROOT } from "../support/checkout.js";
import { freePort } from "../support/free-port.js";
import { allGone, childrenOf, processesWith, run } from "../support/process.js";
import { until } from "../support/until.js";
import { isMounted, LoneVolume, NOBODY, synod } from "./lone.js";

/** A script that leaves an orphan in a session of its own. The volume's path marks both. */
const WITH_ORPHAN = `(setsid bash -c 'sleep 600; :' "$0/orphan" &); echo "keeper $PPID"`;

async function gone({ path }: LoneVolume) {
  await allGone(`${path}/orphan`);
}

test("bad settings get a clear error, and create no data directory", async () => {
  const { folder, path, dataDir } = new LoneVolume();
  symlinkSync(path, join(folder, "link"));
  const usual = ["--volume", path, "--data-dir", dataDir];
  const cases: [string[], number, RegExp][] = [
    [["--", "true"], 2, /--volume is missing/],
    [usual, 2, /the command is missing/],
    [[...usual, "ls", "-l"], 2, /put -- before a command/],
    [[...usual, "--", "no-such-program"], 127, /cannot be found: install it/],
    [[...usual, "--", "npm start"], 127, /no shell is used/],
    [[...usual, "--", join(ROOT, "README.md")], 126, /is not executable/],
    [[...usual, "--forward", "8080", "true"], 2, /must be two addresses/],
    [[...usual, "--forward", "0.0.0.0:3000=localhost:3000", "true"], 2, /cannot both listen/],
    [[...usual, "--forward", "127.0.0.1:80=app:3000", "true"], 2, /runs on this machine/],
    [[...usual, "--failover-timeout", "5", "true"], 2, /use a duration/],
    [[...usual, "--start-timeout", "1m", "true"], 2, /would not be used: give --health-check or --forward/],
    [[...usual, "--health-check", "true", "--start-timeout", "90", "true"], 2, /use a duration/],
    [[...usual, "--relay-port", "2381", "true"], 2, /needs --discover/],
    [[...usual, "--cluster-size", "3", "true"], 2, /needs --discover/],
    [[...usual, "--user", "no-such-user", "true"], 2, /has no user/],
    [[...usual, "--listen-admin-urls", "http://127.0.0.1:1", "true"], 2, /needs one token/],
    [[...usual, "--backup-dir", join(folder, "link/backups"), "true"], 2, /backups .* is inside the volume/],
    [["--volume", folder, "--data-dir", dataDir, "true"], 2, /data directory .* is inside the volume/],
    [["--volume", join(dataDir, "volume"), "--data-dir", dataDir, "true"], 2, /inside the data directory/],
    [["--volume", join(ROOT, "README.md"), "--data-dir", dataDir, "true"], 1, /must be a directory/],
  ];
  for (const [args, expected, pattern] of cases) {
    const { status, stderr } = await synod(["run", ...args], { cwd: folder });
    assert.match(stderr, pattern);
    assert.equal(status, expected, stderr);
  }
  assert.ok(!existsSync(dataDir));
});

test("it exits with the command's status, after it has killed the descendants and committed the changes", async () => {
  const volume = new LoneVolume();
  assert.equal(await volume.start(`${WITH_ORPHAN}; echo unsynced >file; exit 7`).ended, 7);
  assert.deepEqual(processesWith(volume.path), []);
  assert.equal(await volume.shell("cat file"), "unsynced\n");
});

test("on SIGTERM the command can write its last changes, and one that ignores the signal is killed", async () => {
  const volume = new LoneVolume();
  const script = "trap 'echo last >file' TERM; echo running; while :; do sleep 0.05; done";
  const running = volume.start(script, ["--shutdown-timeout", "3s"]);
  await running.line("running");
  assert.equal(await running.stop("SIGTERM"), 137, running.output);
  assert.equal(await volume.shell("cat file"), "last\n");
});

test("an application behind a shell that dies of SIGTERM, as with npm start, gets the signal and its time", async () => {
  const volume = new LoneVolume();
  const application =
    "trap 'sleep 0.5; echo saved >file; exit' TERM; echo running; while :; do sleep 0.05; done";
  const running = volume.start('bash -c "$APPLICATION"; echo unreached', [], {
    env: { APPLICATION: application },
  });
  await running.line("running");
  assert.equal(await running.stop("SIGTERM"), 0, running.output);
  assert.equal(await volume.shell("cat file"), "saved\n");
});

test("the command dies with its lease, its keeper or its supervisor, and a dead mount is removed", async () => {
  const volume = new LoneVolume();
  const running = volume.start(
    `${WITH_ORPHAN}; echo run >>runs; sync runs; echo "run $(wc -l <runs)"; sleep 600`,
    ["--failover-timeout", "2s"],
  );
  await running.line("run 1");
  assert.match(
    (await synod(new LoneVolume().args("true", ["--volume", volume.path]))).stderr,
    /has mounted a volume at/,
  );
  running.process.kill("SIGSTOP");
  await gone(volume);
  running.process.kill("SIGCONT");
  await running.line("run 2");
  const [orphan] = processesWith(`${volume.path}/orphan`).filter(({ command }) =>
    command.startsWith("bash -c"),
  );
  process.kill(Number(running.lines.findLast((line) => line.startsWith("keeper "))!.slice(7)), "SIGKILL");
  await running.line("run 3");
  assert.ok(!existsSync(`/proc/${orphan!.pid}`));
  await running.stop("SIGKILL");
  await gone(volume);
  assert.ok(!isMounted(volume.path));
  // As systemd does it.
  const next = volume.start('echo "pids $PPID $$"; exec sleep 600', ["--failover-timeout", "2s"]);
  const pids = (await next.line("pids ")).split(" ").slice(1).map(Number);
  next.process.kill("SIGSTOP");
  for (const pid of [...pids, next.pid]) process.kill(pid, "SIGKILL");
  await next.ended;
  assert.ok(isMounted(volume.path));
  assert.match(await volume.shell("cat runs"), /^(run\n){3,}$/);
  assert.ok(!existsSync(volume.path));
});

test("a keeper that gets to the start only after a lease's time still starts the command", async () => {
  const volume = new LoneVolume();
  const go = join(volume.folder, "go");
  // With the volume mounted, the supervisor has a keeper, and asks it to start the command after the cleanup.
  const cleanup = `while grep -q " ${volume.path} " /proc/mounts && ! test -e ${go}; do sleep 0.05; done`;
  const running = volume.start("exit 5", ["--failover-timeout", "3s", "--cleanup", cleanup]);
  await running.line(/owns the volume/);
  const keeper = await until(() =>
    processesWith("volume-keeper").find(({ pid }) => childrenOf(running.pid).includes(pid)),
  );
  process.kill(keeper.pid, "SIGSTOP");
  writeFileSync(go, "");
  await sleep(4000);
  process.kill(keeper.pid, "SIGCONT");
  assert.equal(await running.ended, 5, running.output);
});

test("a command whose volume is unmounted lazily is killed, and starts again on a new mount", async () => {
  const volume = new LoneVolume();
  const running = volume.start("test -e ran && exit 5; exec 3>ran; sync ran; echo running; sleep 600", [
    "--failover-timeout",
    "2s",
  ]);
  await running.line("running");
  await run("umount", ["--lazy", volume.path]);
  assert.equal(await running.ended, 5);
  assert.match(running.output, /somebody has unmounted/);
});

test("the command's writes to a full pipe wait, although the supervisor logs to the same one", async () => {
  const args = [process.execPath, PROGRAM, ...new LoneVolume().args("sleep 1; head -c 1M /dev/zero")];
  const { stdout } = await run("bash", [
    "-c",
    '"$@" 2>&1 | (grep -q -m1 "has started"; sleep 2; tr -cd "\\0" | wc -c)',
    "bash",
    ...args,
  ]);
  assert.equal(stdout, `${1 << 20}\n`);
});

test("a connection that breaks on one side is reset on the other, also when the supervisor is killed", async () => {
  const volume = new LoneVolume();
  const port = await freePort();
  const target = await freePort();
  const server = `require("net").createServer((socket) => socket
    .on("data", (text) => String(text) === "close" ? socket.destroy() : String(text) === "more" || socket.write("got"))
    .on("end", () => socket.bytesRead > 0 && console.log("ended"))
    .on("error", ({ code }) => console.log(code))).listen(${target}, "127.0.0.1")`;
  const running = volume.start(
    'exec "$NODE" -e "$SERVER"',
    ["--forward", `127.0.0.1:${port}=127.0.0.1:${target}`],
    { env: { NODE: process.execPath, SERVER: server } },
  );
  await running.line(/has started/);
  const dial = async (text: string, event: string) => {
    const socket = connect({ port, host: "127.0.0.1", allowHalfOpen: true }).resume();
    socket.write(text);
    await once(socket, event);
    return socket;
  };
  (await dial("half an upload", "data")).resetAndDestroy();
  await running.line("ECONNRESET");
  // The supervisor finds the last data and the reset together.
  const hasty = await dial("an upload", "data");
  running.process.kill("SIGSTOP");
  await new Promise((resolve) => hasty.write("more", resolve));
  await once(hasty.resetAndDestroy(), "close");
  running.process.kill("SIGCONT");
  await until(() => running.lines.filter((line) => /^(ECONNRESET|EPIPE|ended)$/.test(line)).length === 2);
  assert.ok(!running.lines.includes("ended"), running.output);

  const writer = await dial("close", "end");
  writer.on("error", () => {});
  await until(() => writer.destroyed || !writer.write("more"));
  assert.match(String(writer.errored), /EPIPE|ECONNRESET/);

  const broken = once(await dial("waiting", "data"), "end");
  running.process.kill("SIGKILL");
  await assert.rejects(broken, { code: "ECONNRESET" });
  await running.ended;
});

test("with --user, the command has no privileges, secrets or descriptors of the supervisor", async () => {
  const volume = new LoneVolume();
  chmodSync(volume.folder, 0o755);
  const env = { SYNOD_ADMIN_TOKEN: "a".repeat(16), OWN: "kept" };
  const script = `id -u; id -G; touch file; stat -c %u . file; env | grep -e SYNOD -e ^OWN= -e NODE_CHANNEL
    ls -l /proc/$$/fd | grep -e fuse -e /data/ -e " 3 -> " | wc -l; grep -o " $0 .*nosuid,nodev" /proc/mounts | wc -l`;
  const output = await volume.shell(script, ["--user", "nobody"], { env });
  const denied = await volume.shell("touch own; ! touch file 2>&1", ["--user", "12:34"]).catch(String);
  assert.match(
    denied,
    /cannot create files there as user 12: give that user the same id.*cannot touch 'own': Permission denied/s,
  );
  assert.equal(output, `${`${NOBODY}\n`.repeat(4)}OWN=kept\n0\n1\n`);
});

test("a working directory in the volume is entered after the mount", async () => {
  const volume = new LoneVolume();
  await volume.shell("echo text >file");
  mkdirSync(volume.path);
  const args = ["run", "--volume", ".", "--data-dir", volume.dataDir, "--", "cat", "file"];
  assert.equal((await synod(args, { cwd: volume.path })).stdout, "text\n");
});

test("a user who is not root mounts with fusermount3, and is told if the device is not theirs", async () => {
  const volume = new LoneVolume();
  const { folder } = volume;
  chownSync(folder, NOBODY, NOBODY);
  // That user may be unable to reach the checkout or Node.js, and the machine's device is left as it is.
  const asNobody = (mode: number, script: string) =>
    run(
      "unshare",
      [
        "--mount",
        "bash",
        "-euc",
        `
      cd "$0"; mkdir -p synod device; touch node
      mount --bind "$1" synod; mount --bind "$2" node; mount -t tmpfs tmpfs device
      mknod -m ${mode} device/fuse c 10 229; mount --bind device/fuse /dev/fuse
      setpriv --reuid ${NOBODY} --regid ${NOBODY} --clear-groups ./node synod/bin/synod.js "\${@:3}"
      ! grep fuse.synod /proc/mounts | grep "$0"`,
        folder,
        ROOT,
        process.execPath,
        ...volume.args(script),
      ],
      { env: { NODE_COMPILE_CACHE: "", PATH: `${volume.path}/bin:${process.env.PATH}` } },
    );
  assert.match((await asNobody(600, "true")).stderr, /must be allowed to write .* to \/dev\/fuse/);
  const first = await asNobody(666, "echo text >file");
  assert.equal(first.status, 0, first.stderr);
  assert.equal((await asNobody(666, "cat file; stat -c %u file")).stdout, `text\n${NOBODY}\n`);
});

test("without FUSE, the start fails with the remedy", async () => {
  const script = 'mount -t tmpfs tmpfs /dev; exec "$@"';
  const { status, stderr } = await run("unshare", [
    "--mount",
    "sh",
    "-c",
    script,
    "sh",
    process.execPath,
    PROGRAM,
    ...new LoneVolume().args("true"),
  ]);
  assert.equal(status, 1);
  assert.match(stderr, /modprobe fuse.*--device \/dev\/fuse/);
});

test("the command does not start while another program has its port", async (t) => {
  const listen = await freePort();
  const target = await freePort();
  const other = createServer((socket) => socket.destroy()).listen(target, "127.0.0.1");
  t.after(() => other.close());
  await once(other, "listening");
  const { status, stdout, stderr } = await synod(
    new LoneVolume().args("echo started", ["--forward", `127.0.0.1:${listen}=127.0.0.1:${target}`]),
  );
  assert.deepEqual([status, stdout], [126, ""]);
  assert.match(stderr, /another process listens at/);
});

test("a command that does not listen raises an alarm, and does not count as running", async () => {
  const metrics = `http://127.0.0.1:${await freePort()}`;
  const forward = `127.0.0.1:${await freePort()}=127.0.0.1:${await freePort()}`;
  const running = new LoneVolume().start("sleep 600", [
    "--forward",
    forward,
    "--listen-metrics-urls",
    metrics,
  ]);
  await running.line(/the command runs, but does not listen at/);
  const { stdout } = await synod(["admin", metrics, "status"]);
  assert.equal(await running.stop("SIGTERM"), 0);
  assert.match(stdout, /The command is starting.*Alarm on replica 1: the command runs, but does not listen/s);
});
