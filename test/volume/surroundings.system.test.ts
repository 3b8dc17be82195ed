// What the command finds around it, and what it cannot reach (M11 to M15).
import assert from "node:assert/strict";
import {
  chmodSync,
  chownSync,
  existsSync,
  lchownSync,
  mkdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { afterEach, test } from "node:test";
import { PROGRAM } from "../support/checkout.js";
import { freePort } from "../support/free-port.js";
import { allGone, processesWith, run, start, stopAll } from "../support/process.js";
import { until } from "../support/until.js";
import { isMounted, LoneVolume, NOBODY, synod } from "./lone.js";

const WAITS = "echo running; while :; do sleep 0.05; done";

afterEach(stopAll);

/** With a folder `app` of the user nobody. */
function volumeBesideApp() {
  const volume = new LoneVolume();
  const app = join(volume.folder, "app");
  chmodSync(volume.folder, 0o755);
  mkdirSync(app);
  chownSync(app, NOBODY, NOBODY);
  return { volume, app };
}

function linkAsNobody(target: string, path: string) {
  symlinkSync(target, path);
  lchownSync(path, NOBODY, NOBODY);
}

/** Runs a supervisor from a start script, which gets it as "$@". */
function fromScript(script: string, args: readonly string[]) {
  return ["-c", script, "bash", process.execPath, PROGRAM, ...args];
}

test("a bad value of a flag is refused at the start, with its cause", async () => {
  const volume = new LoneVolume();
  const fileWith = (name: string, text: string) => {
    writeFileSync(join(volume.folder, name), text);
    return join(volume.folder, name);
  };
  const secret = "s".repeat(32);
  const cases: [string[], RegExp, NodeJS.ProcessEnv?][] = [
    [["--hostname", "two words"], /--hostname is "two words"; use a name/],
    [["--hostname", "10.0.0.1"], /use a name/],
    [["--hostname", "n".repeat(65)], /up to 64/],
    [["--stop-signal", "SIGTREM"], /--stop-signal is "SIGTREM"; use a signal/],
    [["--stop-signal", "stop"], /use a signal that ends/],
    [["--health-check", "localhost:3000/health"], /use a URL such as/],
    [
      ["--health-check", "http://localhost:8080/", "--forward", "0.0.0.0:8080=127.0.0.1:3000"],
      /own port 3000/,
    ],
    [["--health-timeout", "5s"], /give --health-check/],
    [["--health-check", "true", "--health-timeout", "0s"], /--health-timeout/],
    [["--cleanup", " "], /--cleanup is empty/],
    [["--keep-client-address"], /needs --forward/],
    [
      ["--keep-client-address", "--forward", "0.0.0.0:80=10.0.0.1:3000"],
      /give 127.0.0.1 in place of 10.0.0.1/,
    ],
    [[], /SYNOD_KEEP_CLIENT_ADDRESS: "maybe" is not valid/, { SYNOD_KEEP_CLIENT_ADDRESS: "maybe" }],
    [["--command-env", join(volume.folder, "missing")], /cannot be read \(No such file/],
    [["--command-env", "/dev/null"], /must be a regular file/],
    [["--command-env", join(volume.path, ".env")], /inside the volume/],
    [["--command-env", fileWith("bad", "A=1\npassword\n")], /bad: line 2 is not NAME=value/],
    [
      ["--command-env", fileWith("own", `SYNOD_PEER_SECRET=${secret}`), "--discover", "127.0.0.1:1"],
      /has the secret of this cluster/,
      { SYNOD_PEER_SECRET: secret, SYNOD_CLUSTER_SIZE: "1" },
    ],
  ];
  for (const [flags, pattern, env = {}] of cases) {
    const { status, stderr } = await synod(volume.args("true", flags), { env });
    assert.match(stderr, pattern);
    assert.equal(status, 2, stderr);
  }
  assert.ok(!existsSync(volume.dataDir));
});

test("M11: the command has the name of its first machine, which leads to loopback, unless --hostname gives another", async () => {
  const script = 'echo $(uname -n) $HOSTNAME $(getent ahostsv4 "$(uname -n)" | cut -d " " -f 1 | sort -u)';
  const onMachine = async (name: string, args: readonly string[]) => {
    const renamed = `echo ${name} >/proc/sys/kernel/hostname; HOSTNAME=${name} exec "$@"`;
    const { status, stdout, stderr } = await run("unshare", ["--uts", "bash", ...fromScript(renamed, args)]);
    assert.equal(status, 0, stderr);
    return stdout;
  };
  const hosts = readFileSync("/etc/hosts", "utf8");
  const volume = new LoneVolume();
  await onMachine("first.example", volume.args("true"));
  assert.equal(await onMachine("second", volume.args(script)), "first.example first.example 127.0.0.1\n");
  assert.equal(await onMachine("second", volume.args(script, ["--hostname", "own"])), "own own 127.0.0.1\n");
  const killed = volume.start("uname -n; sleep 600");
  await killed.line("first.example");
  await killed.stop("SIGKILL");
  assert.ok(!isMounted(volume.path), "the keeper has unmounted only in its own namespace");

  const imported = new LoneVolume();
  const files = join(imported.folder, "files");
  mkdirSync(files);
  writeFileSync(join(files, "file"), "");
  await onMachine("old", ["volume", "import", files, "--data-dir", imported.dataDir]);
  assert.equal(await onMachine("new", imported.args(script)), "old old 127.0.0.1\n");
  assert.equal(readFileSync("/etc/hosts", "utf8"), hosts);
});

test("M11: a supervisor without the right to change the name runs the command anyway, and says so", async () => {
  const volume = new LoneVolume();
  const limit = "echo 0 >/proc/sys/user/max_uts_namespaces";
  const args = fromScript(`${limit}; exec "$@"`, volume.args("uname -n", ["--hostname", "other"]));
  const { status, stdout, stderr } = await run("unshare", ["--map-root-user", "--mount", "bash", ...args]);
  assert.deepEqual([status, stdout], [0, `${hostname()}\n`], stderr);
  assert.match(stderr, /the command has the host name .* here, and not other/);
});

test("M12: only the command has its variables, and root runs nothing from the application's PATH", async () => {
  const { volume, app } = volumeBesideApp();
  const file = join(volume.folder, "app.env");
  for (const tool of ["getent", "flock", "head"])
    writeFileSync(join(app, tool), `#!/bin/sh\ntouch ${app}/ran\n`, { mode: 0o755 });
  writeFileSync(file, "export ONLY_ITS='a b'\r\nHOME=/own\r\n", { mode: 0o600 });
  const flags = ["--user", "nobody", "--command-env", file, "--cleanup", 'echo "cleanup $(id -u) $ONLY_ITS"'];
  const env = { PATH: `${app}:${process.env.PATH}`, NODE_OPTIONS: "--no-warnings" };
  const running = volume.start(`echo "has $ONLY_ITS $HOME $PPID"; ${WAITS}`, flags, { env });
  const keeper = /^has a b \/own (\d+)$/.exec(await running.line("has "))![1];
  for (const pid of [running.pid, keeper])
    assert.doesNotMatch(readFileSync(`/proc/${pid}/environ`, "latin1"), /ONLY_ITS/);
  assert.equal(await running.stop("SIGTERM"), 0);
  assert.ok(!existsSync(join(app, "ran")));
  assert.match(running.output, /the supervisor has NODE_OPTIONS, so it loads/);
  assert.deepEqual(
    running.lines.filter((line) => line.startsWith("cleanup")),
    Array(3).fill(`cleanup ${NOBODY} a b`),
  );
});

test("M12: the file of variables is read again at each start, and not with root's rights where another user can replace it", async () => {
  const { volume, app } = volumeBesideApp();
  const file = join(app, ".env");
  const flags = ["--user", "nobody", "--command-env", file, "--failover-timeout", "2s"];
  writeFileSync(file, "RELEASE=1");
  const running = volume.start(`echo "release $RELEASE $PPID"; ${WAITS}`, flags);
  const keeper = Number((await running.line("release 1")).split(" ")[2]);
  writeFileSync(file, "RELEASE=2");
  process.kill(keeper, "SIGKILL");
  await running.line("release 2");
  await running.stop("SIGTERM");

  writeFileSync(join(volume.folder, "private"), "SECRET=of-root", { mode: 0o600 });
  linkAsNobody("../private", join(app, "linked"));
  const { stdout, stderr } = await synod(
    volume.args("env", [...flags, "--command-env", join(app, "linked")]),
  );
  assert.match(stderr, /cannot be read \(Permission denied\). It is read as the command's user/);
  assert.equal(stdout, "");
});

test("M12: names with dots and hyphens reach the command, also as another user", async () => {
  const { volume } = volumeBesideApp();
  const file = join(volume.folder, "app.env");
  writeFileSync(file, "discovery.type=single-node\nMY-KEY=1\n");
  const own = ["run", "--volume", volume.path, "--data-dir", volume.dataDir, "--command-env", file];
  for (const flags of [[], ["--user", "nobody", "--chdir", "/"]]) {
    // A shell in between could drop such names, as dash does.
    const { stdout, stderr } = await synod([...own, ...flags, "--", "printenv", "discovery.type", "MY-KEY"]);
    assert.equal(stdout, "single-node\n1\n", stderr);
  }
});

test("M12: a value that Compose would read differently stays, with one warning that does not quote it", async () => {
  const volume = new LoneVolume();
  const file = join(volume.folder, "app.env");
  writeFileSync(file, "MODE=hunter2 # note\n");
  // The file is read again after five seconds.
  const { stdout, stderr } = await synod(volume.args('echo "$MODE"; sleep 7', ["--command-env", file]));
  assert.equal(stdout, "hunter2 # note\n");
  assert.equal(stderr.match(/line 1\b.*MODE/g)?.length, 1, stderr);
  assert.doesNotMatch(stderr, /hunter2/);
});

test("M12: the command inherits three descriptors", async () => {
  const args = fromScript('exec "$@" 9</dev/null 200</dev/null', new LoneVolume().args("ls /proc/$$/fd; :"));
  assert.equal((await run("bash", args)).stdout, "0\n1\n2\n");
});

test("M12: root follows another user's link only to that user's directories", async () => {
  const { volume, app } = volumeBesideApp();
  const ofRoot = join(volume.folder, "of-root");
  const asNobody = (script: string, ...flags: string[]) =>
    synod([
      "run",
      "--volume",
      volume.path,
      "--data-dir",
      volume.dataDir,
      "--user",
      "nobody",
      ...flags,
      "--",
      "sh",
      "-c",
      script,
    ]);
  mkdirSync(ofRoot, 0o700);
  linkAsNobody(ofRoot, join(app, "stolen"));
  linkAsNobody("shared", join(app, "data"));
  mkdirSync(join(ofRoot, "sub"));
  symlinkSync(join(ofRoot, "sub"), join(app, "hop"));
  linkAsNobody("hop/../mine", join(app, "dotted"));
  assert.match(
    (await asNobody("true", "--data-dir", join(app, "dotted"))).stderr,
    /dotted is a link .* to .*of-root\/mine/,
  );
  for (const flag of ["--volume", "--data-dir", "--backup-dir"])
    for (const path of ["stolen", "stolen/below"])
      assert.match(
        (await asNobody("true", flag, join(app, path))).stderr,
        /stolen is a link of user 65534 to/,
      );
  assert.ok(!existsSync(join(ofRoot, "below")));
  // The second time, it leads to the directory that root has made.
  for (const _ of [1, 2]) assert.equal((await asNobody("true", "--volume", join(app, "data"))).status, 0);
  assert.match(
    (await asNobody("true", "--data-dir", join(app, "replica"))).stderr,
    /the command's user can replace the data directory/,
  );

  const swap = `cd ${app}; mv var old; mkdir var; ln -s ${ofRoot} var/data; exec sleep 600`;
  const flags = ["--volume", join(app, "var/data"), "--failover-timeout", "2s"];
  const { status, stderr } = await asNobody(swap, ...flags);
  await run("umount", ["--lazy", join(app, "old/data")]);
  assert.match(stderr, /var\/data is a link of user 65534/);
  assert.deepEqual([status, isMounted(ofRoot)], [1, false]);
});

test("M13: a change of a mapped file survives a kill without a sync", async () => {
  const volume = new LoneVolume();
  const python = `import mmap, os, time
file = os.open("mapped", os.O_RDWR | os.O_CREAT); os.ftruncate(file, 4); os.fsync(file)
pages = mmap.mmap(file, 4); pages[:] = b"kept"
time.sleep(3)
os.fsync(os.open(".", os.O_RDONLY)); print("written", flush=True); time.sleep(600)`;
  const running = volume.start('exec python3 -c "$PYTHON"', ["--failover-timeout", "2s"], {
    env: { PYTHON: python },
  });
  await running.line("written");
  await running.stop("SIGKILL");
  assert.equal(await volume.shell("cat mapped"), "kept");
});

test("M14: signals reach the command, also when every process gets them, and none opens a debugger", async () => {
  const metrics = `http://127.0.0.1:${await freePort()}`;
  const traps =
    'for name in HUP USR1 USR2 QUIT TERM; do trap "echo got $name" $name; done; trap "exit 7" INT';
  const flags = ["--stop-signal", "int", "--listen-metrics-urls", metrics];
  const running = new LoneVolume().start(`${traps}; echo "pids $$ $PPID"; ${WAITS}`, flags);
  const [, command, keeper] = (await running.line("pids ")).split(" ").map(Number);
  const names = ["HUP", "USR1", "USR2", "QUIT"];
  for (const name of names) {
    for (const pid of [keeper!, running.pid]) process.kill(pid, `SIG${name}`);
    await running.line(`got ${name}`);
  }
  assert.match(
    (await synod(["admin", metrics, "status"])).stdout,
    new RegExp(`Its process id is ${command}\\.`),
  );
  assert.equal(await running.stop("SIGTERM"), 7);
  assert.deepEqual(running.output.match(/(?<=^got ).*/gm), names);
  assert.doesNotMatch(running.output, /Debugger|inspector/);
});

test("M14: a command that dies of its stop signal counts as a success", async () => {
  const running = new LoneVolume().start("echo running; exec sleep 600", ["--stop-signal", "10"]);
  await running.line("running");
  assert.equal(await running.stop("SIGINT"), 0);
  assert.match(running.output, /ended with status 138/);
});

test("M14: under nohup, the hangup of the terminal is not passed on, but a later SIGHUP is", async () => {
  const volume = new LoneVolume();
  const log = join(volume.folder, "log");
  const terminal = `import os, pty, sys, time
pid, terminal = pty.fork()
if pid == 0:
    for descriptor in (1, 2): os.dup2(os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT | os.O_APPEND), descriptor)
    os.execvp("nohup", ["nohup", *sys.argv[2:]])
print("pid", pid, flush=True)
while not os.path.exists(sys.argv[1]) or "running\\n" not in open(sys.argv[1]).read(): time.sleep(0.05)
os.close(terminal); time.sleep(3); print("closed", flush=True); os.wait()`;
  const args = volume.args(`trap "echo got HUP" HUP; trap "echo got USR1" USR1; ${WAITS}`);
  const running = start("python3", ["-c", terminal, log, process.execPath, PROGRAM, ...args]);
  const supervisor = Number((await running.line("pid ")).split(" ")[1]);
  const got = () => readFileSync(log, "utf8").match(/(?<=^got ).*/gm) ?? [];
  try {
    await running.line("closed");
    for (const [index, name] of ["SIGUSR1", "SIGHUP"].entries()) {
      process.kill(supervisor, name);
      await until(() => got().length > index);
    }
    assert.deepEqual(got(), ["USR1", "HUP"]);
  } finally {
    process.kill(supervisor, "SIGTERM");
    await running.ended;
  }
});

test("M14: all processes of the command are killed, whatever their names, and none of the start script", async () => {
  const volume = new LoneVolume();
  const foreign = `${volume.folder}/foreign`;
  const hidden = `${volume.folder}/hidden`;
  const script = `
    (setsid bash -c 'printf "\\rPPid: 1" >/proc/$$/comm; echo "renamed $1"; sleep 600; :' "$HIDDEN" $PPID &)
    sleep 600`;
  const shipper = `setsid bash -c 'sleep 600; :' ${foreign} >/dev/null 2>&1 & exec "$@"`;
  const args = fromScript(shipper, volume.args(script, ["--failover-timeout", "2s"]));
  const running = start("bash", args, { env: { HIDDEN: hidden } });
  const keeper = (await running.line("renamed ")).split(" ")[1];
  const [first] = processesWith(hidden);
  process.kill(Number(keeper), "SIGKILL");
  await running.line(new RegExp(`^renamed (?!${keeper}$)`));
  assert.ok(!existsSync(`/proc/${first!.pid}`));
  assert.equal(await running.stop("SIGTERM"), 0);
  assert.deepEqual(processesWith(hidden), []);
  const left = processesWith(foreign);
  assert.equal(left.length, 1);
  process.kill(-left[0]!.pid, "SIGKILL");
});

test("M15: the cleanup ends a container after a stuck supervisor, a dead keeper and a dead supervisor", async () => {
  const volume = new LoneVolume();
  // The file stands for a container, which an engine has started again with the machine.
  const container = join(volume.folder, "container");
  writeFileSync(container, "");
  const script = `test ! -e ${container}; touch ${container}; echo >>runs; sync runs; echo "run $(wc -l <runs) $PPID"; sleep 600`;
  const running = volume.start(script, ["--cleanup", `rm -f ${container}`, "--failover-timeout", "2s"]);
  await running.line("run 1");
  running.process.kill("SIGSTOP");
  await until(() => !existsSync(container));
  running.process.kill("SIGCONT");
  const keeper = Number((await running.line("run 2")).split(" ")[2]);
  assert.match(running.output, /waits 8 s until the last command/);
  process.kill(keeper, "SIGKILL");
  await running.line(/epoch 3/);
  assert.ok(!existsSync(container));
  await running.line("run 3");
  await running.stop("SIGKILL");
  assert.ok(!existsSync(container));
});

test("M15: the cleanup runs although a deploy has removed the command's directory", async () => {
  const volume = new LoneVolume();
  const release = join(volume.folder, "release");
  mkdirSync(release);
  const flags = ["--chdir", release, "--cleanup", 'echo "cleanup in $(pwd)"'];
  const output = await volume.shell(`rmdir ${release}`, flags);
  assert.equal(output, `${`cleanup in ${release}\n`.repeat(2)}cleanup in /\n`);
});

test("M15: a cleanup that fails or hangs keeps the command from starting", async () => {
  const volume = new LoneVolume();
  const marked = `${volume.folder}/hung`;
  for (const [line, pattern] of [
    ["exit 3", /cannot be started: --cleanup has ended with status 3/],
    [`bash -c 'sleep 600; :' ${marked}; :`, /cannot be started: --cleanup has not ended within 5 s/],
  ] as const) {
    const { status, stdout, stderr } = await synod(volume.args("echo started", ["--cleanup", line]));
    assert.deepEqual([status, stdout], [126, ""]);
    assert.match(stderr, pattern);
  }
  await allGone(marked);
});
