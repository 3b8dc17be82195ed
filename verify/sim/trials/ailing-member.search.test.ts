// Each kind of ailing member in many clusters. The seeds of a campaign draw only a few.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../../src/base/random.js";
import { Client } from "../world/client.js";
import { World } from "../world/world.js";
import { type AilingCase, ailingMember, drawAilingCase } from "./ailing-member.js";
import { formCluster } from "./sick-member.js";

const CASES = 25;
const drain = () => new Promise<void>((resolve) => setImmediate(resolve));

const KINDS: Readonly<Record<string, (drawn: AilingCase) => boolean>> = {
  "E9: the status does not count on an ailing follower": ({ role }) => role === "follower",
  "E9 witness: the status does not count on a witness whose disk hangs": ({
    role,
    hasWitness,
    replicas,
    ailment,
  }) => role === "follower" && hasWitness && replicas === 3 && ailment === "has a disk that hangs",
  "E10: the job of an ailing leader goes on elsewhere": ({ role }) => role === "leader",
  "E10 priority: a priority does not bring leadership back to an ailing member": ({ role }) =>
    role === "preferred leader",
};

for (const [name, fits] of Object.entries(KINDS)) {
  test(name, async () => {
    for (let seed = 1, tried = 0; tried < CASES; seed += 1) {
      const drawn = drawAilingCase(new Random(seed));
      if (!fits(drawn)) continue;
      tried += 1;
      assert.equal(
        (await ailingMember({ seed, drain }, drawn)).violation?.message,
        undefined,
        `seed ${seed}`,
      );
    }
  });
}

/** A cluster of three, in which `writeFor` lets time pass with steady writes at the first leader. */
async function threeReplicas(seed: number) {
  const world = new World({ seed, drain, replicas: 3, keepsPast: false, isUpgraded: false });
  const leader = (await formCluster(world, { leaseMs: 0, role: "leader" }))!;
  const hosts = [...world.hosts.values()];
  let clients = 0;
  const writeFor = async (ms: number): Promise<void> => {
    for (const end = world.queue.now + ms; world.queue.now < end; await world.run(world.queue.now + 200)) {
      clients += 1;
      new Client({ world, id: clients, history: [] }).ask(leader, {
        kind: "put",
        key: "a",
        value: String(clients),
      });
    }
  };
  return { world, leader, hosts, follower: hosts.find((host) => host !== leader)!, writeFor };
}

test("E10 stall: the leader stays if all disks stall, or its own and one more", async () => {
  for (let seed = 1; seed <= 6; seed += 1) {
    const { world, leader, follower, hosts, writeFor } = await threeReplicas(seed);
    const leaders = new Set<number>();
    follower.replica!.on("leader", (event) => leaders.add(event.leader));
    const stalled = seed % 2 === 0 ? hosts : [leader, follower];
    for (const { disk } of stalled) disk.setAilment("hangs");
    await writeFor(8000);
    for (const { disk } of stalled) disk.setAilment(null);
    await writeFor(3000);
    // It may take a new ballot, because its proposals were late (P7).
    const others = [...leaders].filter((id) => id !== 0 && id !== leader.id);
    assert.deepEqual([world.violation, others], [null, []], `seed ${seed}`);
  }
});

test("E11: a transfer on request waits for a successor that ails, and gives up at its timeout", async () => {
  const { leader, follower, writeFor } = await threeReplicas(1);
  follower.disk.setAilment("hangs");
  await writeFor(4000);
  const refused = assert.rejects(
    leader.replica!.transferLeadership(follower.id),
    /cannot take over yet: .* ailing/,
  );
  await writeFor(12_000);
  await refused;
  const transferred = leader.replica!.transferLeadership(follower.id);
  await writeFor(1000);
  assert.equal(follower.replica!.leader, leader.id);
  follower.disk.setAilment(null);
  await writeFor(2000);
  await transferred;
  assert.equal(follower.replica!.leader, follower.id);
});
