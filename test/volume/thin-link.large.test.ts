// A third machine copies the state through a thin link, while the writes go on at half the link's rate (L6, P9). The
// log has its real size, and the writes during the copy are more than it keeps for a machine that is down.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { sql, WITH_TOKEN } from "../support/sql-server.js";
import { type Hosts, nodeScript, Port, withHosts } from "./hosts.js";

const SERVERS = [1, 2];
const THIRD = 3;
const STATE_MIB = 256;
const LINK_RATE = "80mbit";
const WRITE_MIB = 2;
const WRITE_INTERVAL_MS = 400;

/** `PUT /NAME` stores a file of random bytes. */
const APPLICATION = `require("http").createServer(({ method, url }, response) => {
  if (method === "PUT") require("fs").writeFileSync(url.slice(1), require("crypto").randomBytes(${WRITE_MIB} << 20));
  response.end();
}).listen(${Port.command}, "127.0.0.1");`;

async function metricOf(hosts: Hosts, host: number, name: string): Promise<number> {
  const text = (await hosts.get(host, "/metrics")) ?? "";
  return Number(new RegExp(`^${name}(?:\\{.*\\})? (\\d+)$`, "m").exec(text)?.[1] ?? 0);
}

/** The third machine must be running. `write` stores `WRITE_MIB` under a key, in place of what was there. */
async function copyUnderWrites(
  hosts: Hosts,
  startThird: () => void,
  write: (key: number) => Promise<void>,
): Promise<void> {
  const keys = STATE_MIB / WRITE_MIB;
  assert.equal(await hosts.supervisor(THIRD).stop("SIGTERM"), 0, hosts.logs);
  for (let key = 0; key < keys; key += 1) await write(key);
  hosts.limitRate(THIRD, LINK_RATE);
  startThird();
  for (let written = 0, goal = Number.POSITIVE_INFINITY; ; written += 1) {
    await Promise.all([write(written % keys), setTimeout(WRITE_INTERVAL_MS)]);
    const installed = await metricOf(hosts, THIRD, "synod_replica_snapshots_installed_total");
    assert.ok(installed <= 1, `it has installed ${installed} snapshots\n${hosts.logs}`);
    if (installed === 1 && (await metricOf(hosts, THIRD, "synod_applied_slot")) >= goal) return;
    assert.ok(written < 8 * keys, `it does not catch up\n${hosts.logs}`);
    goal = await metricOf(hosts, SERVERS[0]!, "synod_applied_slot");
  }
}

test("a volume is copied once under steady writes", { timeout: 900_000 }, () =>
  withHosts({ script: nodeScript(APPLICATION) }, async (hosts) => {
    const startThird = (): void => void hosts.start(THIRD, ["--never-own"]);
    for (const host of SERVERS) hosts.start(host);
    startThird();
    await hosts.untilSound();
    const url = `http://${hosts.address(await hosts.owner(SERVERS))}:${Port.forwarded}`;
    await copyUnderWrites(hosts, startThird, async (key) => {
      const response = await fetch(`${url}/${key}`, { method: "PUT", headers: { connection: "close" } });
      assert.ok(response.ok);
    });
  }),
);

test("a database is copied once under steady writes", { timeout: 900_000 }, () =>
  withHosts({ script: "" }, async (hosts) => {
    const startThird = (): void => void hosts.startDatabase(THIRD);
    for (const host of SERVERS) hosts.startDatabase(host);
    startThird();
    await hosts.untilSound();
    const url = `http://${hosts.address(SERVERS[0]!)}:${Port.forwarded}`;
    await sql([url, "CREATE TABLE files (key INTEGER PRIMARY KEY, data BLOB)"]);
    await copyUnderWrites(hosts, startThird, async (key) => {
      const stmt = { sql: `REPLACE INTO files VALUES (${key}, randomblob(${WRITE_MIB << 20}))` };
      const body = JSON.stringify({ requests: [{ type: "execute", stmt }, { type: "close" }] });
      const response = await fetch(`${url}/v2/pipeline`, { ...WITH_TOKEN, method: "POST", body });
      const { results } = (await response.json()) as { results: { type: string }[] };
      assert.equal(results[0]!.type, "ok", JSON.stringify(results));
    });
  }),
);
