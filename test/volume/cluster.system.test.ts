// Three supervisors: their forwarded ports, and what an operator does with them. The steps share one cluster.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { connect as connectSecurely } from "node:tls";
import { fileURLToPath } from "node:url";
import { run } from "../support/process.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { HOSTS, type Hosts, Port, withHosts } from "./hosts.js";
import { synod } from "./lone.js";

const SERVER = [process.execPath, fileURLToPath(new URL("echo-server.js", import.meta.url))];
const backups = scratchFolder();
const others = (host: number) => HOSTS.filter((other) => other !== host) as [number, number];

function dial(hosts: Hosts, host: number) {
  return connect({ host: hosts.address(host), port: Port.forwarded, allowHalfOpen: true });
}

async function exchange(hosts: Hosts, host: number, bytes: string | Buffer) {
  return buffer(dial(hosts, host).end(bytes));
}

test("three supervisors", (t) =>
  withHosts(
    {
      flags: ["--backup-dir", backups, "--backup-log-interval", "1s"],
      script: `exec ${SERVER.map((word) => JSON.stringify(word)).join(" ")}`,
    },
    async (hosts) => {
      const onOwner = async (script: string) =>
        (await run("nsenter", hosts.on(await hosts.owner(), "bash", "-c", `cd ${hosts.volume} && ${script}`)))
          .stdout;
      const alarms = async (host: number) =>
        JSON.parse((await hosts.get(host, "/status")) ?? "{}").alarms?.join("\n") ?? "unknown";

      await t.test(
        "they join one that has imported, and hold a client until the command listens",
        async () => {
          const files = scratchFolder();
          writeFileSync(join(files, "received"), "imported ");
          assert.equal((await synod(["volume", "import", files, "--data-dir", hosts.dataDir(1)])).status, 0);
          hosts.start(2);
          await hosts.until(() => hosts.get(2, "/livez"));
          const early = exchange(hosts, 2, "early");
          for (const host of others(2)) hosts.start(host);
          assert.match(String(await early), /^\d \S+\nearlygoodbye$/);
          await hosts.untilSound();
          assert.equal(await onOwner("cat received"), "imported early");
        },
      );

      await t.test(
        "each port carries a large stream and its end, and no remote client looks local",
        async () => {
          const owner = await hosts.owner();
          const bytes = randomBytes(8 << 20);
          for (const host of HOSTS) {
            const expected = Buffer.concat([
              Buffer.from(`${owner} ${hosts.address(owner)}\n`),
              bytes,
              Buffer.from("goodbye"),
            ]);
            assert.ok((await exchange(hosts, host, bytes)).equals(expected), `through host ${host}`);
          }
        },
      );

      await t.test("the relay port takes no stranger, with or without TLS", async () => {
        const place = { host: hosts.address(await hosts.owner()), port: Port.relay };
        for (const socket of [connect(place), connectSecurely({ ...place, rejectUnauthorized: false })]) {
          const received: Buffer[] = [];
          socket.on("data", (bytes: Buffer) => received.push(bytes)).write("x".repeat(300));
          await new Promise((resolve) => socket.on("error", resolve).on("close", resolve));
          assert.deepEqual(received, []);
        }
        await hosts.until(() => /on the relay port/.test(hosts.logs));
      });

      await t.test("a deleted file comes back from the log archive", async () => {
        await onOwner("echo precious >note; sync note");
        const before = join(hosts.folder, "before");
        const hasArchive = async () => (await synod(["snapshot", "history", backups])).status === 0;
        await hosts.until(hasArchive);
        const time = new Date().toISOString();
        await onOwner("sleep 1; rm note; sync .");
        await hosts.until(
          async () =>
            (await synod(["snapshot", "rewind", backups, "--until", time, `${before}.snap`])).status === 0,
        );
        assert.equal((await synod(["snapshot", "extract", `${before}.snap`, before])).status, 0);
        assert.equal(await onOwner(`cp -a ${before}/note .; cat note`), "precious\n");
      });

      await t.test("a switchover moves the command, as the status shows", async () => {
        const [next, third] = others(await hosts.owner());
        const { stdout, stderr } = await hosts.admin(third, "switchover", `h${next}`);
        assert.match(stdout, new RegExp(`\\(h${next}\\) runs the command now`), stderr);
        assert.match(String(await exchange(hosts, third, "x")), new RegExp(`^${next} `));
        assert.match(
          (await hosts.admin(third, "status")).stdout,
          new RegExp(
            `The command is running on replica \\d+ \\(h${next}\\), after 0 restarts. Its answers have waited`,
          ),
        );
        assert.match((await hosts.admin(third, "switchover", "nobody")).stderr, /no replica has the name/);
      });

      await t.test(
        "an owner that is cut off resets its clients, and sends them nothing that it has not committed",
        async () => {
          const owner = await hosts.owner();
          const socket = dial(hosts, owner);
          await once(socket, "data");
          const mend = hosts.isolate(owner);
          const received: Buffer[] = [];
          const [error] = await once(
            socket.on("data", (bytes: Buffer) => received.push(bytes)).end("lost"),
            "error",
          );
          assert.deepEqual([error.code, received], ["ECONNRESET", []]);
          await hosts.owner(others(owner));
          mend();
          await hosts.untilSound();
        },
      );

      await t.test("a relay port that a firewall hides raises an alarm", async () => {
        const [standby] = others(await hosts.owner());
        hosts.ip(standby, `rule add ipproto tcp dport ${Port.relay} prohibit`);
        await hosts.until(async () => /relay port .* cannot be reached/.test(await alarms(standby)));
        hosts.ip(standby, `rule delete ipproto tcp dport ${Port.relay} prohibit`);
        await hosts.until(async () => !/relay port|unknown/.test(await alarms(standby)));
      });

      await t.test(
        "a stopped owner hands over, and its replacement joins with an empty directory",
        async () => {
          const owner = await hosts.owner();
          const before = await onOwner("cksum received");
          assert.equal(await hosts.supervisor(owner).stop("SIGTERM"), 0);
          assert.match(hosts.supervisor(owner).output, /the volume is released/);
          const next = await hosts.owner(others(owner));
          assert.match(
            (await hosts.admin(next, "switchover", `h${owner}`)).stderr,
            /the command stays where it is/,
          );
          rmSync(hosts.dataDir(owner), { recursive: true });
          hosts.start(owner);
          await hosts.untilSound();
          await hosts.until(async () => (await hosts.admin(next, "switchover", `h${owner}`)).status === 0);
          assert.equal(await onOwner("cksum received"), before);
        },
      );

      await t.test(
        "a command that fails at once goes to another machine, with an alarm, and all stay ready",
        async () => {
          const owner = await hosts.owner();
          await onOwner("touch broken; sync broken");
          const { stderr } = await hosts.admin(owner, "switchover", `h${others(owner)[0]}`);
          assert.match(stderr, /the command has ended on that replica before it listened/);
          await hosts.until(async () => /keeps ending/.test(await alarms(owner)));
          await hosts.until(
            () =>
              HOSTS.filter((host) => /ended with status 1"/.test(hosts.supervisor(host).output)).length > 1,
          );
          await hosts.untilSound();
        },
      );
    },
  ));
