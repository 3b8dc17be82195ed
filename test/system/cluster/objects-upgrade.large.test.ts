// Nodes of `synod/objects` are upgraded from a release that is too old for a rolling upgrade, while one is lost.

import assert from "node:assert/strict";
import { test } from "node:test";
import * as present from "../../../src/objects/index.js";
import { until } from "../../support/until.js";
import { clusterOf, KEYS } from "./earlier-objects.js";

for (const shards of [1, 3]) {
  test(`nodes of 0.4.0 with ${shards} shards get it only together, and wait until a lost one is removed`, async (t) => {
    const { nodes, faults, earlier, start, drawEverywhere, reported, upgradeWithout } = await clusterOf(
      t,
      "0.4.0",
      [1, 2, 3, 4],
      shards,
    );
    await nodes[0]!.close();
    const hasty = start(1, present);
    await reported(/first upgrade all nodes to Synod 0\.9\.0/);
    await hasty.close();
    nodes[0] = start(1, earlier);
    await drawEverywhere();

    await upgradeWithout(4);
    const object = nodes[0]!.objects.tickets.get(KEYS[0]!);
    // With shards, a refusal may still be on its way at the deadline.
    await assert.rejects(object.commands.draw(), {
      name: shards === 1 ? "Unavailable" : /^(Unavailable|OutcomeUnknown)$/,
    });
    assert.equal((await object.queries.all()).tickets.length, 2);
    await nodes[0]!.removeMember(4);
    await drawEverywhere();
    assert.doesNotMatch(faults.join("\n"), /differ/);
  });
}

for (const way of ["replaces it", "is added first"]) {
  test(`an upgrade from 0.4.0 goes on without one of three nodes with shards, if a new one ${way}`, async (t) => {
    const { nodes, newAddress, start, drawEverywhere, upgradeWithout } = await clusterOf(
      t,
      "0.4.0",
      [1, 2, 3],
      3,
    );
    await upgradeWithout(3);
    const first = nodes[0]!;
    await assert.rejects(first.removeMember(3), {
      code: "MEMBER_NEEDED",
      message: /addMember with replaces: 3$/,
    });
    await first.addMember({ address: newAddress, ...(way === "replaces it" && { replaces: 3 }) });
    nodes.push(start(4, present));
    if (way === "is added first") {
      await until(
        () => first.status().connected.includes(4) && first.members().every(({ hasStarted }) => hasStarted),
      );
      await first.removeMember(3);
    }
    await until(() => first.members().every(({ id }) => id !== 3));
    await drawEverywhere();
  });
}

test("a lost node that 0.4.0 had begun to drain can be removed while the upgrade waits for it", async (t) => {
  const { nodes, drawEverywhere, upgradeWithout } = await clusterOf(t, "0.4.0", [1, 2, 3, 4, 5], 3);
  await until(() => nodes.every((node) => node.members().every(({ isVoter }) => isVoter)));
  // The drain cannot finish, because a shard has no majority.
  const [lost, away] = nodes[0]!.status().placement!.shards[0]!.nodes as [number, number];
  for (const id of [lost, away]) await nodes[id - 1]!.close();
  const survivor = nodes.find((_, i) => ![lost, away].includes(i + 1))!;
  await until(() => ![0, lost, away].includes(survivor.status().leader));
  const interrupted = assert.rejects(survivor.removeMember(lost), { name: "Closed" });
  await until(() => survivor.status().placement!.nodes.some(({ isDraining }) => isDraining));
  await upgradeWithout(lost);
  await interrupted;
  await Promise.all([nodes[0]!.removeMember(lost), until(() => nodes[0]!.members().length === 4)]);
  await drawEverywhere();
});
