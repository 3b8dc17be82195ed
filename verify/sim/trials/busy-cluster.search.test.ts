// A busy cluster keeps its leader and completes every command, whatever is slow.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Recorded } from "../observer/execution-order.js";
import { Client } from "../world/client.js";
import { World } from "../world/world.js";
import { BOTTLENECKS, type Bottleneck, busyCluster } from "./busy-cluster.js";

const drain = () => new Promise<void>((resolve) => setImmediate(resolve));

for (const bottleneck of Object.keys(BOTTLENECKS) as Bottleneck[]) {
  test(`large values with a bottleneck: ${bottleneck}`, async () => {
    const { violation, reached } = await busyCluster({ seed: 1, drain }, bottleneck);
    assert.equal(violation?.message, undefined);
    assert.equal(reached.get(`a busy cluster: ${bottleneck}`), 1);
  });
}

test("a leader whose disk is busy stays, although the equally busy disks of the others were quicker once", async () => {
  const { violation } = await busyCluster({ seed: 99, drain }, "disks");
  assert.equal(violation?.message, undefined);
});

test("a leader that dies while it sends a long command is replaced", async () => {
  const timing = { requestTimeoutMs: 60_000, segmentBytes: 1 << 20, tailBytes: 64 << 20 };
  const world = new World({ seed: 1, drain, replicas: 3, ...timing });
  const hosts = [...world.hosts.values()];
  for (const host of hosts) host.start();
  await world.run(5000, () => hosts.every(({ core }) => core !== null && core.leader !== 0));
  const leading = hosts.find(({ core }) => core?.isLeading === true)!;
  const [survivor] = hosts.filter((host) => host !== leading);
  for (const from of world.ids) {
    for (const to of world.ids) if (from !== to) world.network.wire(from, to).bytesPerMs = 15_000;
  }
  const history: Recorded[] = [];
  const [first, second] = [1, 2].map((id) => new Client({ world, id, history }));
  first!.ask(leading, { kind: "put", key: "long", value: "x".repeat(12_000_000) });
  // Both other replicas have received all or nearly all of it; the successor gets it in a promise.
  await world.run(world.queue.now + 4000, () => first!.isIdle);
  leading.kill();
  second!.ask(survivor!, { kind: "put", key: "short", value: "x" });
  await world.run(world.queue.now + 60_000, () => second!.isIdle);
  assert.equal(history.find(({ process }) => process === 2)?.outcome.kind, "ok");
});
