// A forwarded connection behaves as a direct one (M16), and can keep its client's address (M17).
import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { ROOT } from "../support/checkout.js";
import { run } from "../support/process.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { SEED } from "../support/seeded.js";
import { until } from "../support/until.js";
import { conversations } from "./conversations.js";
import { CLIENT, HOSTS, nodeScript, ownerAndStandby, Port, withHosts } from "./hosts.js";

const PEER = join(ROOT, "test/volume/scripted-peer.py");
const CONVERSATIONS = 140;

test("seeded conversations go the same way directly, through the owner and through a standby", () => {
  const scripts = conversations(SEED, CONVERSATIONS);
  const file = join(scratchFolder(), "scripts.json");
  writeFileSync(file, JSON.stringify(scripts));
  const seenIn = (lines: readonly string[], route: string) =>
    new Map(
      lines.flatMap((line) => {
        const [, its, number, seen] = /^seen (\S+) (\d+) (.*)/.exec(line) ?? [];
        return its === route ? [[Number(number), JSON.parse(seen!)] as const] : [];
      }),
    );
  return withHosts({ script: `exec python3 ${PEER} ${file} serve ${Port.command}` }, async (hosts) => {
    const [owner, standby] = await ownerAndStandby(hosts);
    const play = async (host: number, address: string, port: number) => {
      const words = ["python3", PEER, file, "call", address, String(port)];
      const { status, stdout, stderr } = await run("nsenter", hosts.on(host, ...words));
      assert.equal(status, 0, stderr);
      const ofServer = () => seenIn(hosts.supervisor(owner).lines, address);
      const unseen = () => scripts.filter((_, number) => !ofServer().has(number));
      await until(
        () => unseen().length === 0,
        () => `the server has not finished ${JSON.stringify(unseen())} through ${address}`,
        { timeoutMs: 45_000 },
      );
      const client = seenIn(stdout.split("\n"), address);
      const server = ofServer();
      return scripts.map((_, number) => ({ client: client.get(number), server: server.get(number) }));
    };
    const direct = await play(owner, "127.0.0.1", Port.command);
    assert.doesNotMatch(JSON.stringify(direct), /Error|never/);
    for (const outcome of [/ended/, /reset/, /broken/]) assert.match(JSON.stringify(direct), outcome);
    for (const [host, from] of [
      [owner, standby],
      [standby, owner],
    ] as const) {
      const forwarded = await play(from, hosts.address(host), Port.forwarded);
      for (const [number, script] of scripts.entries())
        assert.deepEqual(
          { through: host, script, ...forwarded[number] },
          { through: host, script, ...direct[number] },
        );
    }
  });
});

test("answers that the command has sent arrive after a switchover and a stop, which do not wait for them", () => {
  const bytes = 20 << 20;
  // It exits when the kernel has all its answers, and by then the rest of them fills every buffer on the way.
  const server = `
    const server = require("net").createServer((socket) =>
      socket.on("error", () => {}).once("data", () => socket.end(Buffer.alloc(${bytes}), () => socket.destroy())));
    server.listen(${Port.command}, "127.0.0.1");
    process.on("SIGTERM", () => server.close());`;
  return withHosts({ flags: ["--shutdown-timeout", "60s"], script: nodeScript(server) }, async (hosts) => {
    const [first, second, third] = await ownerAndStandby(hosts);
    /** Reads slowly until `hasMoved`, so that much is left then, and stops for longer than a dead owner is given. */
    const download = async (host: number, hasMoved: () => boolean) => {
      const socket = connect(Port.forwarded, hosts.address(host));
      socket.write("get");
      await once(socket, "readable");
      const count = async () => {
        let received = 0;
        let left = 0;
        for await (const { length } of socket) {
          received += length;
          if (!hasMoved()) await sleep(length / 4000);
          else if (left === 0) await sleep(4000);
          if (hasMoved()) left += length;
        }
        return { received, left };
      };
      return { counted: count() };
    };
    for (const [owner, move] of [
      [first, () => hosts.admin(third, "switchover", `h${second}`)],
      [second, () => hosts.supervisor(second).stop("SIGTERM")],
    ] as const) {
      const hasMoved = () => hosts.supervisor(owner).output.includes("the volume is released");
      const downloads = await Promise.all([owner, third].map((host) => download(host, hasMoved)));
      const moved = move();
      await hosts.owner(HOSTS.filter((host) => host !== owner));
      for (const { received, left } of await Promise.all(downloads.map(({ counted }) => counted))) {
        assert.equal(received, bytes);
        assert.ok(left > 0, "the download has ended before the release");
      }
      await moved;
    }
    assert.equal(await hosts.supervisor(second).ended, 0);
  });
});

test("with few ports, many short connections pass, and the command sees each client's address", () => {
  const server = `require("net").createServer((socket) =>
    socket.on("error", () => {}).resume().write(socket.remoteAddress)).listen(${Port.command}, "127.0.0.1")`;
  return withHosts({ script: nodeScript(server) }, async (hosts) => {
    const on = async (host: number, script: string) =>
      (await run("nsenter", hosts.on(host, "sh", "-c", script))).stdout;
    /** The client ends first, so each machine on the way keeps a port for a minute. */
    const seenAs = (host: number) => text(connect(Port.forwarded, hosts.address(host)).end());
    const callOften = async (host: number, expected: string) => {
      for (let i = 0; i < 350; i += 1)
        assert.equal(await seenAs(host), expected, `call ${i} through ${host}`);
    };
    for (const host of HOSTS) await on(host, "echo 40000 40299 >/proc/sys/net/ipv4/ip_local_port_range");
    const [owner, standby, next] = await ownerAndStandby(hosts);
    for (const host of [owner, standby]) await callOften(host, hosts.address(owner));
    assert.doesNotMatch(hosts.logs, /in vain/);
    // Otherwise they would only have waited until the ports were free again.
    for (const host of [owner, standby])
      assert.ok(
        Number(
          await on(
            host,
            "ss -Htan sport ge 40000 and sport lt 40300 | awk '{ print $4 }' | sed 's/.*://' | sort -u | wc -l",
          ),
        ) < 200,
      );

    const rules = await on(next, "ip rule; ip route show table all");
    await hosts.supervisor(next).stop("SIGTERM");
    hosts.start(next, ["--keep-client-address"]);
    await hosts.untilSound();
    await hosts.switchOver(next);
    for (const host of [next, standby]) await callOften(host, hosts.address(CLIENT));
    const fromItself = (host: number, address: string) =>
      on(
        host,
        `python3 -c 'import socket; print(socket.create_connection(("${address}", ${Port.forwarded})).recv(99).decode())'`,
      );
    for (const host of [next, standby]) {
      assert.equal(await fromItself(host, hosts.address(host)), `${hosts.address(host)}\n`);
      assert.equal(await fromItself(host, "127.0.0.1"), "127.0.0.1\n");
    }
    hosts.ip(next, `rule delete from 127.0.0.1 iif lo ipproto tcp sport ${Port.command}`);
    assert.equal(await seenAs(next), hosts.address(CLIENT));
    assert.equal(await hosts.supervisor(next).stop("SIGTERM"), 0);
    const withoutIpv6 = (listing: string) => listing.split("\n").filter((line) => !line.includes("::"));
    assert.deepEqual(withoutIpv6(await on(next, "ip rule; ip route show table all")), withoutIpv6(rules));
  });
});
