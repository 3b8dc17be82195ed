// With `--keep-client-address`, a firewall may block a client's address on loopback, as that of a VPN does (M17).
import assert from "node:assert/strict";
import { test } from "node:test";
import { start } from "../support/process.js";
import { HOSTS, type Hosts, nodeScript, ownerAndStandby, Port, withHosts } from "./hosts.js";

/** The second forwarded port leads to `localhost`, where the command listens in both families. */
const BOTH = { forwarded: 8081, command: 3001 } as const;
/** So does the third, but the command listens there only with IPv6. */
const ONLY_IPV6 = { forwarded: 8082, command: 3002 } as const;
const SERVER = `
  const serve = (port, host) => require("net")
    .createServer((socket) => socket.on("error", () => {}).once("data", () => socket.end(socket.remoteAddress)))
    .listen({ port, host, backlog: 1 });
  serve(${ONLY_IPV6.command}, "::1");
  serve(${BOTH.command}, "::1");
  serve(${BOTH.command}, "127.0.0.1").on("listening", () => serve(${Port.command}, "127.0.0.1"));
  console.log("process", process.pid);`;
const CLIENT = `
import socket, sys
try:
    connection = socket.create_connection((sys.argv[1], int(sys.argv[2])))
    connection.send(b"who am I?")
    print(connection.recv(99).decode(), end="")
except ConnectionResetError:
    print("reset", end="")`;
const ALARM = /^Alarm.*from their own addresses.*/m;

const ipv6Of = (host: number): string => `2001:db8::${host}`;

async function on(hosts: Hosts, host: number, ...words: string[]): Promise<string> {
  const program = start("nsenter", hosts.on(host, ...words));
  await program.succeeded();
  return program.output.trim();
}

test("a client whose address is blocked on loopback is reset, with an alarm whose rule lets it in", (t) => {
  const flags = ["--keep-client-address"];
  for (const { forwarded, command } of [BOTH, ONLY_IPV6])
    flags.push("--forward", `[::]:${forwarded}=localhost:${command}`);
  return withHosts({ flags, script: nodeScript(SERVER) }, async (hosts) => {
    for (const host of HOSTS) hosts.ip(host, `address add ${ipv6Of(host)}/64 dev eth0 nodad`);
    const [owner, standby, client] = await ownerAndStandby(hosts);
    const onOwner = (script: string) => on(hosts, owner, "sh", "-ec", script);
    /** Resolves with the address that the command has seen, or with "reset". */
    const call = (address: string, port: number) =>
      on(hosts, client, "python3", "-c", CLIENT, address, `${port}`);
    const alarm = async () => ALARM.exec((await hosts.admin(owner, "status")).stdout)?.[0] ?? null;
    const assertNobodyHasWaited = () => {
      for (const host of HOSTS) assert.doesNotMatch(hosts.supervisor(host).output, /in vain/);
    };

    await t.test("a deleted routing rule and a full backlog only make a client wait", async () => {
      hosts.ip(owner, `rule delete from 127.0.0.1 iif lo ipproto tcp sport ${Port.command}`);
      assert.equal(await call(hosts.address(owner), Port.forwarded), hosts.address(client));

      const command = Number(/^process (\d+)/m.exec(hosts.supervisor(owner).output)![1]);
      const drops = async () =>
        Number(await onOwner("nstat -asz TcpExtListenDrops | awk '/Tcp/ { print $2 }'"));
      process.kill(command, "SIGSTOP");
      // The queue takes one more than its backlog.
      await onOwner(`bash -c 'for i in 1 2; do : </dev/tcp/127.0.0.1/${Port.command}; done'`);
      const before = await drops();
      const waiting = call(hosts.address(owner), Port.forwarded);
      // An attempt sends at most four packets, so this is beyond the two attempts that find a firewall.
      await hosts
        .until(async () => (await drops()) > before + 8)
        .finally(() => process.kill(command, "SIGCONT"));
      assert.equal(await waiting, hosts.address(client));
      assert.doesNotMatch(hosts.supervisor(owner).output, /from their own addresses/);
    });

    const cases = [
      { version: 4, port: Port.forwarded, tool: "iptables", verdict: "DROP" },
      { version: 4, port: BOTH.forwarded, tool: "iptables", verdict: "REJECT --reject-with tcp-reset" },
      { version: 6, port: BOTH.forwarded, tool: "ip6tables", verdict: "REJECT" },
      { version: 4, port: BOTH.forwarded, tool: "nft", verdict: "drop" },
      { version: 6, port: BOTH.forwarded, tool: "nft", verdict: "reject with tcp reset" },
    ];
    for (const { version, port, tool, verdict } of cases)
      await t.test(`IPv${version}, ${tool}, ${verdict}`, async () => {
        const addressOf = (host: number) => (version === 4 ? hosts.address(host) : ipv6Of(host));
        const callBoth = () => Promise.all([owner, standby].map((host) => call(addressOf(host), port)));
        const source = addressOf(client);
        await onOwner(
          tool === "nft"
            ? `nft 'flush ruleset; add table inet vpn; add chain inet vpn input { type filter hook input priority 0; }
                add rule inet vpn input iif lo ${version === 4 ? "ip" : "ip6"} saddr ${source} ${verdict}'`
            : `nft flush ruleset; ${tool} -A INPUT -i lo -s ${source} -p tcp -j ${verdict}`,
        );
        assert.deepEqual(await callBoth(), ["reset", "reset"]);
        assertNobodyHasWaited();
        const text = await hosts.until(alarm);
        assert.ok(text.includes(source), text);
        assert.notEqual(await hosts.get(owner, "/readyz"), null);
        assert.match((await hosts.get(owner, "/metrics"))!, /^synod_volume_reasons_against_owning 0$/m);

        const [, command, rule] = /"(.*?)".*"(.*?)"/.exec(text)!;
        await onOwner(tool === "nft" ? `nft insert rule inet vpn input ${rule}` : command!);
        // No client comes meanwhile.
        await hosts.until(async () => (await alarm()) === null);
        assert.deepEqual(await callBoth(), [source, source]);
      });

    await t.test("only a client that is not blocked reaches the command in the other family", async () => {
      const callIt = () => call(hosts.address(owner), ONLY_IPV6.forwarded);
      await onOwner(`nft flush ruleset; iptables -A INPUT -i lo -s ${hosts.address(client)} -j DROP`);
      assert.equal(await callIt(), "reset");
      await hosts.until(alarm);
      await onOwner("nft flush ruleset");
      await hosts.until(async () => (await alarm()) === null);
      assert.equal(await callIt(), ipv6Of(owner));
    });

    await t.test("the alarm lasts as long as its cause, or until the command moves", async () => {
      await onOwner(
        `iptables -A INPUT -i lo -s ${hosts.address(client)} -p tcp -j REJECT --reject-with tcp-reset`,
      );
      const rejected = async () =>
        Number(await onOwner("iptables -nvxL INPUT | awk '/REJECT/ { print $1 }'"));
      assert.equal(await call(hosts.address(owner), Port.forwarded), "reset");
      const before = await rejected();
      await hosts.until(async () => (await rejected()) >= before + 2);
      assert.notEqual(await alarm(), null);
      await hosts.switchOver(standby);
      await hosts.until(async () => (await alarm()) === null);
      assert.equal(await call(hosts.address(owner), Port.forwarded), hosts.address(client));
    });
  });
});
