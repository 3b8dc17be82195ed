// `npm run bench -- leases`: how fast a cluster of three ends many leases whose time is over at once, and what that
// costs puts. Each lease has one key. All clients run in this process.

import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { LeaseGrantRequest } from "../src/transport/proto/gen/rpc.js";
import type { RealCluster } from "../test/support/real-cluster.js";
import { forEachSystem } from "./clusters.js";
import { CONNECTIONS, channelTo, PUT, putOf, putsAtFullRate, STREAMS } from "./full-rate.js";

const GRANT = "/etcdserverpb.Lease/LeaseGrant";
const MINUTES = 5;
/** Each lease takes two writes. They may take this many times as long as puts did before. */
const WRITES = 2;
const MARGIN = 2.5;
/** Each look costs the member a few milliseconds, so there are more of them only towards the end. */
const LOOK_EVERY_MS = 1_000;
const LAST_LOOKS_MS = 100;

interface Plan {
  readonly leases: number;
  readonly seconds: number;
  readonly limit: number;
}

/** Grants leases that end within one second, and puts a key with each. Returns when that second begins. */
async function grantAll(endpoint: string, leases: number, putsPerSecond: number): Promise<number> {
  const endsAt = performance.now() + 1000 * (5 + (MARGIN * WRITES * leases) / putsPerSecond);
  const isLate = (): boolean => performance.now() > endsAt - 2000;
  const channels = await Promise.all(Array.from({ length: CONNECTIONS }, () => channelTo(endpoint)));
  let granted = 0;
  const grant = async ({ client }: (typeof channels)[number]): Promise<void> => {
    while (granted < leases && !isLate()) {
      granted += 1;
      const ID = BigInt(granted);
      const TTL = Math.ceil((endsAt - performance.now()) / 1000);
      await client.unary(GRANT, LeaseGrantRequest.encode({ ID, TTL }).finish());
      await client.unary(PUT, putOf(`leased/${ID}`, ID));
    }
  };
  await Promise.all(channels.flatMap((channel) => Array.from({ length: STREAMS }, () => grant(channel))));
  for (const channel of channels) channel.close();
  if (isLate()) throw new Error(`granting ${leases} leases took too long; try fewer with --leases`);
  return endsAt;
}

async function measure(name: string, cluster: RealCluster, { leases, seconds, limit }: Plan): Promise<void> {
  const leader = await cluster.leader();
  const endpoint = cluster.endpoint(leader);
  await putsAtFullRate(endpoint, 2);
  const before = await putsAtFullRate(endpoint, seconds);
  const endsAt = await grantAll(endpoint, leases, before.perSecond);
  await sleep(endsAt - performance.now());
  let ended = 0;
  let goneAfter = Number.POSITIVE_INFINITY;
  const isOver = (): boolean => ended >= leases;
  const during = putsAtFullRate(endpoint, limit, isOver);
  while (!isOver() && performance.now() < endsAt + 1000 * limit) {
    const passed = performance.now() - endsAt;
    const left = ended === 0 ? LOOK_EVERY_MS : (passed * (leases - ended)) / ended;
    await sleep(Math.min(LOOK_EVERY_MS, Math.max(LAST_LOOKS_MS, left)));
    ended = (await cluster.metric(leader, "etcd_debugging_lease_revoked_total")) || 0;
    if (isOver()) goneAfter = (performance.now() - endsAt) / 1000;
  }
  const { perSecond, p99 } = await during;
  const after = await putsAtFullRate(endpoint, seconds);
  // Where leases are left, they still end during the last measurement.
  const alone = isOver() ? (before.perSecond + after.perSecond) / 2 : before.perSecond;
  const loss = Math.round(100 * (1 - perSecond / alone));
  const gone = isOver() ? `gone after ${goneAfter.toFixed(1)} s` : `${ended} gone after ${limit} s`;
  console.log(`${name}: ${leases} leases that end together: ${gone}`);
  console.log(
    `${name}: puts alone: ${Math.round(before.perSecond)}/s before, ${Math.round(after.perSecond)}/s after`,
  );
  console.log(
    `${name}: puts meanwhile: ${Math.round(perSecond)}/s, ${loss} % less, p99 ${p99.toFixed(0)} ms`,
  );
}

/** Returns the exit status. */
export async function benchLeases(args: string[]): Promise<number> {
  const { values } = parseArgs({
    args,
    options: {
      etcd: { type: "boolean", default: false },
      leases: { type: "string", default: "100000" },
      seconds: { type: "string", default: "5" },
      limit: { type: "string", default: "30" },
    },
  });
  const plan = {
    leases: Number(values.leases),
    seconds: Number(values.seconds),
    limit: Number(values.limit),
  };
  await forEachSystem(values.etcd, MINUTES, (name, cluster) => measure(name, cluster, plan));
  return 0;
}
