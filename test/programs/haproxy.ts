// HAProxy in front of the members. Its health check is `OPTIONS /health` in HTTP/1.0.
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { freePorts } from "../support/free-port.js";
import { callGateway } from "../support/gateway-calls.js";
import { start } from "../support/process.js";
import { get, type RealCluster } from "../support/real-cluster.js";
import { until } from "../support/until.js";
import { findProgram } from "./find-program.js";
import { FAULTS, type Program, type Trial, whileMemberIs } from "./trial.js";

const configuration = ({ endpoints }: RealCluster, port: number): string => `
defaults
  mode http
  timeout connect 5s
  timeout client 30s
  timeout server 30s
listen members
  bind 127.0.0.1:${port}
  balance roundrobin
  option httpchk /health
  timeout check 3s
${endpoints.map((endpoint, i) => `  server member-${i} ${endpoint} check inter 300ms`).join("\n")}
listen statistics
  bind 127.0.0.1:${port + 1}
  stats uri /
`;

/** The result of each member's latest check, such as `L7OK`. */
async function lastChecks(port: number): Promise<string[]> {
  const table = (await get(`http://127.0.0.1:${port + 1}/;csv`)) ?? "";
  const [head = [], ...rows] = table.split("\n").map((line) => line.split(","));
  return rows
    .filter((row) => row[1]?.startsWith("member-"))
    .map((row) => `${row[head.indexOf("status")]} ${row[head.indexOf("check_status")]!.replace("* ", "")}`);
}

async function run(trial: Trial): Promise<void> {
  const program = findProgram("haproxy", "install Debian's haproxy", ["/usr/sbin"]);
  const cluster = await trial.startCluster();
  const port = await freePorts([0, 1]);
  const file = join(cluster.folder, "haproxy.cfg");
  await writeFile(file, configuration(cluster, port));
  const proxy = start(program, ["-f", file]);
  trial.atEnd(() => proxy.stop());

  /** Waits until HAProxy uses all members but `missing`, and writes through each of them. */
  const servesWithout = async (missing: number | null): Promise<void> => {
    const wanted = cluster.members.map((_, i) => (i === missing ? "DOWN" : "UP L7OK"));
    const states = async () => (await lastChecks(port)).map((check) => check.replace(/^DOWN L.*/, "DOWN"));
    await until(
      async () => isDeepStrictEqual(await states(), wanted),
      () => proxy.output,
      { everyMs: 200 },
    );
    const answerers = new Set<string>();
    for (const _ of cluster.members) {
      const { header } = await callGateway(`127.0.0.1:${port}`, "kv/put", { key: btoa("key") });
      answerers.add(header.member_id);
    }
    assert.equal(answerers.size, missing === null ? 3 : 2);
  };

  await trial.step("all members pass the health check", () => servesWithout(null));
  for (const fault of FAULTS) {
    await trial.step(`a follower that is ${fault} is left out, and used again when it is back`, async () => {
      const follower = ((await cluster.leader()) + 1) % 3;
      await whileMemberIs(fault, cluster, follower, () => servesWithout(follower));
      await servesWithout(null);
    });
  }
}

export const haproxy: Program = { name: "haproxy", what: "HAProxy with its health check", run };
