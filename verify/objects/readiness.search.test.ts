// Ready means that calls work, on simulated nodes with and without shards.

import assert from "node:assert/strict";
import { rm } from "node:fs/promises";
import { type TestContext, test } from "node:test";
import { PREVIOUS_VERSION, PROTOCOL_VERSION } from "../../src/base/protocol-versions.js";
import { decodeMessage } from "../../src/library/wire/message-codec.js";
import { Hub } from "../../src/objects/shards/hub.js";
import { Dice } from "../dice.js";
import { inScenario } from "../scenario.js";
import { Callers } from "./callers.js";
import { Cluster } from "./cluster.js";
import type { NodeMachine } from "./node-machine.js";
import { KEYS, Release } from "./program.js";
import { runIn } from "./run.js";
import { SMALL } from "./shards/scenarios.js";
import { ShardCluster } from "./shards/shard-cluster.js";

const ROOM = { type: "room", key: KEYS[0]! } as const;

async function play(t: TestContext, cluster: Cluster, scenario: () => Promise<void>): Promise<void> {
  const { site } = cluster;
  if (cluster instanceof ShardCluster) t.after(() => rm(cluster.workDir, { recursive: true }));
  for (let i = 0; i < site.settings.size; i += 1) cluster.add(Release.first);
  const { failure } = await runIn(cluster, () => {
    const played = scenario();
    cluster.supervise().catch(site.log.fail);
    return played;
  });
  assert.ifError(failure);
}

function probe({ running }: NodeMachine): Promise<void> {
  const patience = new AbortController();
  running!.process.life.after(1000, () => patience.abort());
  return running!.node.ready({ signal: patience.signal });
}

/** A follower of the room's group, and the way to have it lose all messages of one kind. */
function followerIn(t: TestContext, cluster: Cluster): { machine: NodeMachine; lose(kind: string): void } {
  if (!(cluster instanceof ShardCluster)) {
    const machine = cluster.machines.find(({ isLeader }) => !isLeader)!;
    const wires = [1, 2, 3].map((from) =>
      cluster.site.network.wire(from, machine.process!.identity!.replica),
    );
    const lose = (kind: string): void => {
      for (const wire of wires) wire.dropKind = kind;
    };
    return { machine, lose };
  }
  const shard = cluster.shardOf(ROOM);
  const machine = cluster.holdersOf(shard).find(({ id }) => id !== cluster.placement!.shards[shard]!.leader)!;
  let lost = "";
  const { send } = Hub.prototype;
  t.mock.method(Hub.prototype, "send", function (this: Hub, ...[to, message]: Parameters<Hub["send"]>) {
    const isForCopy = to === machine.id && message.kind === "frame" && message.shard === shard;
    if (!isForCopy || decodeMessage(message.bytes)?.kind !== lost) send.call(this, to, message);
  });
  const lose = (kind: string): void => {
    lost = kind;
  };
  return { machine, lose };
}

const CLUSTERS = {
  "one shard": () => new Cluster(new Dice(1), () => ({ size: 3, witness: undefined, hasPriorities: false })),
  "several shards": () => inScenario(SMALL, () => new ShardCluster(new Dice(2))),
};

for (const [name, make] of Object.entries(CLUSTERS)) {
  test(`a node with ${name} stays ready through a short lag, but not while it is far behind`, async (t) => {
    const cluster = await make();
    const { log } = cluster.site;
    return play(t, cluster, async () => {
      await cluster.whole();
      await log.sleep(5000);
      const { machine, lose } = followerIn(t, cluster);
      await machine.running!.node.ready();
      const other = cluster.serving.find((running) => running.machine !== machine)!;
      lose("accept");
      // Alarms or messages would make the log grow, until the follower catches up from a snapshot.
      await inScenario({ step: "cancel" }, () => new Callers(cluster).call(other, ROOM.type, ROOM.key));
      lose("learned");
      await log.sleep(1000);
      await probe(machine);
      await log.sleep(6000);
      await assert.rejects(probe(machine), /far behind/);
      await probe(other.machine);
      lose("");
      await machine.running!.node.ready();
    });
  });

  test(`a node with ${name} tells its probe that it waits for an upgrade`, async (t) => {
    const cluster = await make();
    // Discovery refuses so old a version, even if this program only claims it.
    Object.assign(cluster.site.settings, { discovers: false });
    const { log } = cluster.site;
    return play(t, cluster, async () => {
      for (const machine of cluster.machines) machine.version = PREVIOUS_VERSION - 1;
      await cluster.whole();
      await log.sleep(3000);
      const [away, ...others] = cluster.machines;
      away!.downUntil = Number.POSITIVE_INFINITY;
      for (const machine of cluster.machines) {
        machine.version = PROTOCOL_VERSION;
        machine.stop(false);
      }
      await log.sleep(1500);
      for (const { running } of others) {
        await running!.node.ready();
        assert.equal(running!.node.status().waitsForUpgrade, true);
      }
      away!.downUntil = 0;
      await cluster.until(
        () => others.every(({ running }) => running!.node.status().waitsForUpgrade === undefined),
        () => "the upgrade does not end",
      );
    });
  });
}

test("shards blocked link: a node is not ready while one long message blocks the link from its leader", async (t) => {
  const cluster = await CLUSTERS["several shards"]();
  const { log, network } = cluster.site;
  const sends = t.mock.method(Hub.prototype, "send");
  return play(t, cluster, async () => {
    await cluster.whole();
    await log.sleep(5000);
    const shard = cluster.shardOf(ROOM);
    const { leader } = cluster.placement!.shards[shard]!;
    const [blocked, other] = cluster.holdersOf(shard).filter(({ id }) => id !== leader);
    await blocked!.running!.node.ready();
    const hub = sends.mock.calls.map((call) => call.this as Hub).find(({ view }) => view.self === leader)!;
    const frame = sends.mock.calls
      .map(({ arguments: [, sent] }) => sent)
      .find((sent) => sent.kind === "frame")!;
    network.wire(leader, blocked!.id).bytesPerMs = 100;
    // The message is for no run of any copy, so it only takes up the link.
    const occupyLink = (ms: number): void =>
      hub.send(blocked!.id, { ...frame, toRun: 0, isBulk: false, bytes: new Uint8Array(100 * ms) });
    occupyLink(12_000);
    await log.sleep(1000);
    await probe(blocked!);
    await log.sleep(6000);
    await assert.rejects(probe(blocked!), /far behind/);
    await probe(other!);
    // The link stays busy, but calls get through between these shorter messages.
    await log.sleep(4000);
    for (let i = 0; i < 25; i += 1) {
      occupyLink(700);
      await log.sleep(1000);
    }
    occupyLink(700);
    await probe(blocked!);
  });
});
