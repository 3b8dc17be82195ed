// A supervisor knows whether its machine can serve, and whether its command is well (M18 to M22).
import assert from "node:assert/strict";
import { mkdirSync, readdirSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, test } from "node:test";
import { PROGRAM, readText } from "../support/checkout.js";
import { freePort } from "../support/free-port.js";
import { run, startSynod, stopAll } from "../support/process.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { HOSTS, Port, withHosts } from "./hosts.js";
import { LoneVolume, synod } from "./lone.js";

/** It appends a dot to `file` for each request, and answers with the size. It deadlocks after a request for /hang. */
function counter(file: string, port: number): string {
  const program = join(scratchFolder(), "counter.cjs");
  writeFileSync(
    program,
    `const fs = require("fs");
    require("http").createServer(({ url }, response) => {
      if (url === "/health") return response.writeHead(process.uptime() < 2 ? 503 : 204).end();
      fs.appendFileSync("${file}", ".");
      response.end(String(fs.statSync("${file}").size), () => url === "/hang" && setTimeout(hang, 200));
    }).listen(${port}, "127.0.0.1");
    const hang = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);`,
  );
  return `exec ${JSON.stringify(process.execPath)} ${program}`;
}

const ask = async (url: string) => (await fetch(url, { headers: { connection: "close" } })).text();

describe("a lone supervisor", () => {
  afterEach(stopAll);

  test("M20: clients wait for the first success of a health check, and a command that hangs is ended", async () => {
    const port = await freePort();
    const target = await freePort();
    const url = `http://127.0.0.1:${target}/health`;
    for (const check of [url, `test -d "$PWD" && curl --silent --show-error --fail ${url}`]) {
      const flags = ["--forward", `127.0.0.1:${port}=127.0.0.1:${target}`, "--shutdown-timeout", "1s"];
      const running = new LoneVolume().start(counter("count", target), [
        ...flags,
        "--health-check",
        check,
        "--health-timeout",
        "3s",
      ]);
      await running.line(/has started/);
      assert.equal(await ask(`http://127.0.0.1:${port}/`), "1");
      assert.equal((await fetch(url)).status, 204);
      await ask(`http://127.0.0.1:${port}/hang`);
      assert.equal(await running.ended, 143);
      assert.match(running.output, /its health check keeps failing: it has (got no answer|not ended) within/);
    }
  });

  test("M19: after a deploy has moved a link, no answer comes from beside the volume, and the next start follows it", async () => {
    const { folder, dataDir } = new LoneVolume();
    const port = await freePort();
    const target = await freePort();
    const current = join(folder, "current");
    for (const release of ["one", "two"]) mkdirSync(join(folder, release, "data"), { recursive: true });
    symlinkSync("one", current);
    const start = () =>
      startSynod([
        ...["run", "--volume", join(current, "data"), "--data-dir", dataDir, "--chdir", current],
        ...["--forward", `127.0.0.1:${port}=127.0.0.1:${target}`],
        ...["--", "bash", "-c", `echo "in $(pwd -P)"; ${counter(join(current, "data/count"), target)}`],
      ]);
    const first = start();
    await first.line(`in ${folder}/one`);
    assert.equal(await ask(`http://127.0.0.1:${port}/`), "1");
    symlinkSync("two", `${current}.new`);
    renameSync(`${current}.new`, current);
    await assert.rejects(ask(`http://127.0.0.1:${port}/`));
    assert.notEqual(await first.ended, 0);
    assert.match(first.output, /a link or a folder in the path of the volume has changed/);
    await start().line(`in ${folder}/two`);
    assert.equal(await ask(`http://127.0.0.1:${port}/`), "2");
  });

  test("M19: no answer leaves after a deploy has renamed a folder above the volume", async () => {
    const { folder, dataDir } = new LoneVolume();
    const port = await freePort();
    const target = await freePort();
    const data = join(folder, "app/data");
    const running = startSynod([
      ...[
        "run",
        "--volume",
        data,
        "--data-dir",
        dataDir,
        "--forward",
        `127.0.0.1:${port}=127.0.0.1:${target}`,
      ],
      ...["--", "bash", "-c", counter(join(data, "count"), target)],
    ]);
    await running.line(/has started/);
    assert.equal(await ask(`http://127.0.0.1:${port}/`), "1");
    renameSync(join(folder, "app"), join(folder, "old"));
    mkdirSync(data, { recursive: true });
    const answer = await ask(`http://127.0.0.1:${port}/`).catch(() => null);
    await running.stop("SIGTERM");
    await run("umount", ["--lazy", join(folder, "old/data")]);
    // After a quick new mount, the answer comes from the volume.
    assert.ok(answer === null || answer === "2", String(answer));
  });

  test("M21: a supervisor starts in a folder of its own dead mount", async () => {
    const volume = new LoneVolume();
    const first = volume.start('mkdir sub; sync .; echo "pids $PPID $$"; exec sleep 600', [
      "--failover-timeout",
      "3s",
    ]);
    const pids = (await first.line("pids ")).split(" ").slice(1);
    const script = `cd ${volume.path}/sub; kill -STOP ${first.pid}; kill -9 ${pids.join(" ")} ${first.pid}; sleep 0.5; exec "$@"`;
    const args = ["run", "--volume", "..", "--data-dir", "../../data", "--", "/bin/pwd"];
    const { stdout, stderr } = await run("bash", ["-c", script, "bash", process.execPath, PROGRAM, ...args]);
    assert.equal(stdout, `${volume.path}/sub\n`, stderr);
    assert.deepEqual(readdirSync(volume.path), []);
  });
});

test("three supervisors", (t) => {
  return withHosts({ script: "" }, async (hosts) => {
    const { folder, volume } = hosts;
    hosts.deployment = { script: counter(join(volume, "count"), Port.command) };
    const count = (host: number) => ask(`http://${hosts.address(host)}:${Port.forwarded}/`);
    const status = async () => (await hosts.admin(1, "status")).stdout;
    const onHost = async (host: number, line: string) =>
      (await run("nsenter", hosts.on(host, "sh", "-c", line))).stdout;

    await t.test("M19: an imported volume waits until all machines have answered", async () => {
      const files = scratchFolder();
      writeFileSync(join(files, "count"), "..");
      assert.equal((await synod(["volume", "import", files, "--data-dir", hosts.dataDir(1)])).status, 0);
      hosts.start(2);
      await hosts.start(1).line(/serves only once it knows that no other machine has newer data/);
      // As a program would that creates its directory.
      await onHost(3, `mkdir ${volume}`);
      hosts.start(3, ["--volume", join(folder, "date")]);
      await hosts.untilSound();
      await hosts.switchOver(1);
      assert.equal(await count(3), "3");
    });

    await t.test("a supervisor has every metric of a volume that the alerts use", async () => {
      const metrics = (await hosts.get(1, "/metrics"))!;
      for (const name of readText("deploy/alerts.yaml").match(/synod_volume_\w+/g)!)
        assert.ok(metrics.includes(`\n${name} `), name);
    });

    await t.test(
      "M19: a machine with a mistyped path answers no client, says why, and is passed over",
      async () => {
        await hosts.switchOver(3);
        await assert.rejects(count(2));
        await hosts.owner([1, 2]);
        assert.equal(await count(3), "4");
        const alarm = new RegExp(
          `\\(h3\\): the command has answered clients without using ${folder}/date, .* has used ${volume}`,
        );
        await hosts.until(async () => alarm.test(await status()));
        assert.match(await status(), /Unfit to own the volume: replica \d+ \(h3\)/);
        assert.match(
          (await hosts.admin(1, "switchover", "h3")).stderr,
          /cannot own the volume.* correct --volume/,
        );
        assert.match((await hosts.get(3, "/metrics"))!, /^synod_volume_reasons_against_owning 1$/m);
        assert.notEqual(await hosts.get(3, "/readyz"), null);
      },
    );

    await t.test(
      "M22: an operator stops the command, puts back a file, and starts it on another machine",
      async () => {
        await hosts.switchOver(1);
        assert.match((await hosts.admin(3, "stop-command")).stdout, /the command has stopped/);
        assert.match(
          await status(),
          /An operator has stopped the command, and the volume is mounted on replica \d+ \(h1\)/,
        );
        await onHost(1, `printf 123456789 >${volume}/count`);
        assert.match((await hosts.admin(3, "switchover", "h2")).stdout, /the command stays stopped/);
        assert.equal(await onHost(2, "ss -Hltn sport 3000"), "");
        assert.match((await hosts.admin(3, "start-command")).stdout, /has been started/);
        assert.equal(await count(1), "10");
      },
    );

    await t.test("M18: a standby that cannot reach the owner's relay is not ready", async () => {
      const rule = `ipproto tcp dport ${Port.relay} prohibit`;
      hosts.ip(1, `rule add ${rule}`);
      await hosts.until(async () => (await hosts.get(1, "/readyz")) === null);
      assert.match(await status(), /Unable to serve clients: replica \d+ \(h1\)/);
      hosts.ip(1, `rule delete ${rule}`);
      await hosts.untilSound();
    });

    await t.test("M21: the owner hands over before it is removed", async () => {
      const { stdout, stderr } = await hosts.admin(1, "remove-member", "h2");
      assert.match(stdout, /removed replica/, stderr);
      assert.match(hosts.supervisor(2).output, /the volume is released/);
      assert.equal(await hosts.owner(HOSTS.filter((host) => host !== 2)), 1);
      assert.equal(await count(1), "11");
    });
  });
});
