// A supervisor stops or moves a broken command, and leaves a healthy command running (M8, M15, M18 to M20, M23).
import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { createServer as createHttpServer } from "node:http";
import { connect, createServer } from "node:net";
import { dirname, join } from "node:path";
import { afterEach, describe, test } from "node:test";
import { isAlive } from "../../src/cli/run/system/descendants.js";
import { freePort } from "../support/free-port.js";
import { run, start, startSynod, stopAll } from "../support/process.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { until } from "../support/until.js";
import { HOSTS, Port, withHosts } from "./hosts.js";
import { LoneVolume, synod } from "./lone.js";

const NODE = JSON.stringify(process.execPath);

const ask = async (url: string) => (await fetch(url, { headers: { connection: "close" } })).text();

/** A line for the shell that answers each request with the value of this expression. */
function server(port: number, expression: string): string {
  return `exec ${NODE} -e 'require("http").createServer((_, r) => r.end(String(${expression}))).listen(${port}, "127.0.0.1")'`;
}

describe("a lone supervisor", () => {
  afterEach(stopAll);

  test("M19: after an import, no answer leaves under a mistyped path", async () => {
    const { folder, dataDir } = new LoneVolume();
    const files = join(folder, "files");
    const port = await freePort();
    const target = await freePort();
    mkdirSync(files);
    writeFileSync(join(files, "orders"), "five");
    assert.equal(
      (await synod(["volume", "import", "files", "--data-dir", dataDir], { cwd: folder })).status,
      0,
    );
    renameSync(files, `${files}.before-synod`);
    const startOn = (volume: string) =>
      startSynod([
        ...["run", "--volume", volume, "--data-dir", dataDir],
        ...[
          "--forward",
          `127.0.0.1:${port}=127.0.0.1:${target}`,
          "--",
          "sh",
          "-c",
          server(target, '"saved"'),
        ],
      ]);
    const mistyped = startOn(join(folder, "flies"));
    await mistyped.line(/has started/);
    await assert.rejects(ask(`http://127.0.0.1:${port}/`));
    assert.notEqual(await mistyped.ended, 0);
    assert.ok(
      mistyped.output.includes(`without using the volume, which it has used as ${files}:`),
      mistyped.output,
    );
    // Under the path of the import, a program may open its files as late as it likes.
    await startOn(files).line(/has started/);
    assert.equal(await ask(`http://127.0.0.1:${port}/`), "saved");
  });

  test("M15: no connection outlasts a term whose application may live on", async (t) => {
    for (const failsOpenly of [true, false]) {
      const volume = new LoneVolume();
      const port = await freePort();
      const target = await freePort();
      const admin = `http://127.0.0.1:${await freePort()}`;
      const env = { SYNOD_ADMIN_TOKEN: "a".repeat(32) };
      const hung = join(volume.folder, "hung");
      // This process is the engine, whose container no kill reaches.
      const container = createServer((socket) => socket.on("error", () => {}).pipe(socket));
      t.after(() => container.close());
      const flags = [
        ...["--forward", `127.0.0.1:${port}=127.0.0.1:${target}`, "--listen-admin-urls", admin],
        ...["--cleanup", `test ! -e ${hung} ${failsOpenly ? "" : "|| true"}`],
      ];
      const running = volume.start("echo running; exec sleep 600", flags, { env });
      await running.line("running");
      container.listen(target, "127.0.0.1");
      const pooled = connect(port, "127.0.0.1").resume();
      t.after(() => pooled.destroy());
      pooled.write("echo");
      await once(pooled, "data");
      const errors: unknown[] = [];
      pooled.on("error", ({ code }: NodeJS.ErrnoException) => errors.push(code));
      // Only the status of the cleanup tells of a container that no longer accepts connections.
      if (failsOpenly) container.close();
      writeFileSync(hung, "");
      assert.equal((await synod(["admin", admin, "stop-command"], { env })).status, 0);
      await until(
        () => errors.length > 0,
        () => running.output,
      );
      assert.deepEqual(errors, ["ECONNRESET"]);
      const { stdout } = await synod(["admin", admin, "status"], { env });
      assert.match(stdout, /an operator stopped it\. A part of it outlived its kill or its cleanup/);
    }
  });

  test("M23: a restored backup does not take its old owner for lost", async () => {
    const admin = `http://127.0.0.1:${await freePort()}`;
    const env = { SYNOD_ADMIN_TOKEN: "a".repeat(32) };
    const backup = join(scratchFolder(), "backup");
    const startOn = async (volume: LoneVolume) => {
      const running = volume.start(
        "touch file; sync file; echo running; exec sleep 600",
        ["--listen-admin-urls", admin],
        { env },
      );
      await running.line("running");
      return running;
    };
    const original = await startOn(new LoneVolume());
    assert.equal((await synod(["admin", admin, "backup", backup], { env })).status, 0);
    await original.stop("SIGTERM");
    const restored = new LoneVolume();
    assert.equal((await synod(["volume", "restore", backup, "--data-dir", restored.dataDir])).status, 0);
    await startOn(restored);
    const { stdout } = await synod(["admin", admin, "status"], { env });
    assert.match(stdout, /The command is running/);
    assert.doesNotMatch(stdout, /last ended/);
  });

  test("M21: a process whose first thread has ended is alive while it has another", async () => {
    const program = `
import ctypes, threading, time
threading.Thread(target=time.sleep, args=(600,)).start()
ctypes.CDLL(None).pthread_exit(0)`;
    const { pid } = start("python3", ["-c", program]);
    await until(() => /\nState:\s*Z/.test(readFileSync(`/proc/${pid}/status`, "latin1")));
    assert.ok(isAlive(pid));
  });

  test("M20: --start-timeout ends a command that never listens", async () => {
    const forward = `127.0.0.1:${await freePort()}=127.0.0.1:${await freePort()}`;
    const running = new LoneVolume().start("exec sleep 600", ["--forward", forward, "--start-timeout", "2s"]);
    await running.line(/it is not ready after 2 s \(does not listen at .*raise --start-timeout/);
    assert.equal(await running.ended, 143);
  });

  test("M20: a check that is refused passes, with one warning", async (t) => {
    const statuses = [401, 403, 429, 429, 429, 429, 429, 429];
    const port = await freePort();
    const checked = createHttpServer((_, response) => response.writeHead(statuses.shift() ?? 500).end());
    t.after(() => checked.close());
    await once(checked.listen(port, "127.0.0.1"), "listening");
    const flags = ["--health-check", `http://127.0.0.1:${port}/`, "--health-timeout", "2s"];
    const running = new LoneVolume().start("exec sleep 600", flags);
    await running.line(/its health check keeps failing: it has got status 500/);
    assert.equal(running.lines.filter((line) => line.includes("counts as healthy")).length, 1);
  });

  test("M20: a check leaves no zombie", async () => {
    const volume = new LoneVolume();
    const orphans = join(volume.folder, "orphans");
    const flags = ["--health-check", `sleep 0.1 & echo $! >>${orphans}`, "--health-timeout", "3s"];
    const running = volume.start("exec sleep 600", flags);
    const pids = await until(() => {
      const lines = existsSync(orphans) ? readFileSync(orphans, "utf8").split("\n") : [];
      return lines.length > 2 && lines.slice(0, 2);
    });
    await until(() => pids.every((pid) => !existsSync(`/proc/${pid}`)));
    assert.ok(running.isRunning, running.output);
  });
});

test("three supervisors", (t) => {
  const folder = scratchFolder();
  // Each host has its own copy of the application, and of its variables.
  const shell = join(folder, "bin/shell");
  const script = `test ! -e ${folder}/broken-$HOST || { sleep 1; exit 78; }; ls; ${server(Port.command, "process.pid")}`;
  mkdirSync(join(folder, "bin"));
  t.after(stopAll);
  // It ends a process whose id is in that file, as if that were a container.
  const cleanup = `test ! -e ${folder}/hung-$HOST && if [ -e ${folder}/container-$HOST ]; then kill $(cat ${folder}/container-$HOST); fi`;
  return withHosts({ script, shell, flags: ["--cleanup", cleanup] }, async (hosts) => {
    const onHost = async (host: number, line: string) =>
      (await run("nsenter", hosts.on(host, "sh", "-c", line))).status;
    const install = (host: number) => onHost(host, `ln -s /bin/bash ${shell}`);
    const status = async (host = 2) => (await hosts.admin(host, "status")).stdout;
    const pidVia = (host: number) => ask(`http://${hosts.address(host)}:${Port.forwarded}/`);
    const untilAlarm = (host: number, text: string) =>
      hosts.until(async () => new RegExp(`^Alarm on .*\\(h${host}\\).*: ${text}`, "m").test(await status()));
    const untilFit = () => hosts.until(async () => !(await status()).includes("Unfit"));
    for (const host of HOSTS) {
      await onHost(host, `mount -t tmpfs bin ${folder}/bin`);
      await install(host);
      hosts.start(host);
    }
    await hosts.untilSound();
    await hosts.switchOver(1);

    await t.test("M9: the path fails on a former owner, even if a deploy creates it again", async () => {
      await hosts.switchOver(2);
      assert.notEqual(await onHost(1, `ls ${hosts.volume}/`), 0);
      assert.equal(await onHost(1, `mkdir ${hosts.volume}`), 0);
      await hosts.until(async () => (await onHost(1, `ls ${hosts.volume}/`)) !== 0);
      await hosts.switchOver(1);
    });

    await t.test("M18: what concerns only the next start moves no command, and ends no member", async () => {
      const before = await pidVia(2);
      await onHost(1, `rm ${shell}`);
      await untilAlarm(1, "the command .* cannot be found");
      assert.equal(await hosts.supervisor(3).stop("SIGTERM"), 0);
      await onHost(3, `rm ${shell}`);
      hosts.start(3);
      await hosts.untilSound();
      await untilAlarm(3, "the command .* cannot be found");
      const other = start("nsenter", hosts.on(2, "sh", "-c", server(Port.command, '"another service"')));
      await untilAlarm(2, `another process listens at 127.0.0.1:${Port.command}`);
      assert.match(
        (await hosts.admin(1, "switchover", "h2")).stderr,
        /cannot own the volume.*another process/,
      );
      assert.equal(await pidVia(3), before);
      await Promise.all([other.stop(), install(1), install(3)]);
      await untilFit();
    });

    await t.test(
      "M18: a member that cannot mount keeps its vote, and repeats a cleanup that has failed",
      async () => {
        const container = start("nsenter", hosts.on(2, "sh", "-c", server(Port.command, '"old"')));
        writeFileSync(join(folder, "container-2"), String(container.pid));
        writeFileSync(join(folder, "hung-2"), "");
        assert.equal(await hosts.supervisor(2).stop("SIGTERM"), 0);
        assert.equal(await onHost(2, `mount -o remount,ro ${dirname(hosts.volume)}`), 0);
        hosts.start(2);
        await hosts.untilSound();
        await untilAlarm(2, "--volume must be a directory .*EROFS");
        await untilAlarm(2, "another process listens");
        await onHost(2, `mount -o remount,rw ${dirname(hosts.volume)}; rm ${folder}/hung-2`);
        await untilFit();
        assert.equal(await container.ended, "SIGTERM");
        rmSync(join(folder, "container-2"));
      },
    );

    await t.test("M8, M23: the command passes two broken machines, and every status says why", async () => {
      for (const host of [1, 2]) writeFileSync(join(folder, `broken-${host}`), "");
      process.kill(Number(await pidVia(1)), "SIGKILL");
      await hosts.owner([3]);
      const lastEnd =
        /The command last ended at 2\S+Z on replica \d+ \(h[12]\), with status 78: it ended before it was ready\./;
      for (const host of HOSTS) assert.match(await status(host), lastEnd);
      for (const host of [1, 2]) rmSync(join(folder, `broken-${host}`));
      await hosts.supervisor(3).stop("SIGKILL");
      await hosts.owner([1, 2]);
      assert.match(await status(), /last ended at \S+ on replica \d+ \(h3\): that replica failed/);
    });
  });
});
