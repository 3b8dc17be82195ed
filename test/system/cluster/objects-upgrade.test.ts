// Earlier nodes of `synod/objects` are upgraded, with one shard and with several. Each call and each
// alarm takes effect once, and all copies stay equal.
import assert from "node:assert/strict";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { pathToFileURL } from "node:url";
import * as present from "../../../src/objects/index.js";
import { freePorts } from "../../support/free-port.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { until } from "../../support/until.js";
import { earlierRelease, PREVIOUS_RELEASE, type RELEASES } from "./earlier-release.js";

const KEYS = ["a", "b", "c", "d", "e", "f"];

function ticketsOf({ jsonObject }: typeof present) {
  return jsonObject({
    initial: { tickets: [] as { at: number; number: number }[], alarms: 0 },
    commands: {
      draw(state, _: undefined, { now, random, schedule }) {
        schedule("ring", now + 50);
        return state.tickets.push({ at: now, number: random() });
      },
      ring(state) {
        state.alarms += 1;
      },
    },
    queries: { all: (state) => state },
  });
}

async function clusterOf(t: TestContext, version: keyof typeof RELEASES, ids: number[], shards: number) {
  const entry = new URL("../dist/src/objects/index.js", pathToFileURL(earlierRelease(version)));
  const earlier = (await import(entry.href)) as typeof present;
  const folder = scratchFolder();
  const port = await freePorts([...ids, ids.length + 1]);
  const members = Object.fromEntries(ids.map((id) => [id, `127.0.0.1:${port + id}`]));
  const faults: string[] = [];
  const newAddress = `127.0.0.1:${port + ids.length + 1}`;
  const start = (id: number, release: typeof present) => {
    const place = ids.includes(id) ? { id, members } : { join: [members[1]!], address: newAddress };
    const objects = { tickets: ticketsOf(release) };
    const node = release.createNode({ ...place, dataDir: join(folder, `${id}`), objects, shards });
    t.after(() => node.close());
    return node.on("fault", ({ text }) => faults.push(text));
  };
  const nodes = ids.map((id) => start(id, earlier));
  let rounds = 0;
  const drawEverywhere = async () => {
    await Promise.all(nodes.map((node) => node.ready()));
    rounds += 1;
    for (const key of KEYS) {
      const copies = nodes.map((node) => node.objects.tickets.get(key));
      for (const copy of copies)
        assert.equal(await copy.commands.draw(undefined, { once: `${rounds}` }), rounds);
    }
    for (const key of KEYS) {
      const copies = nodes.map((node) => node.objects.tickets.get(key));
      await until(async () => (await copies[0]!.queries.all()).alarms === rounds);
      const state = await copies[0]!.queries.all();
      for (const copy of copies) assert.deepEqual(await copy.queries.all(), state);
    }
  };
  await drawEverywhere();
  const reported = (pattern: RegExp) =>
    until(
      () => faults.some((text) => pattern.test(text)),
      () => faults.join("\n"),
    );
  const upgradeWithout = async (lost: number) => {
    await Promise.all(nodes.splice(0).map((node) => node.close()));
    nodes.push(...ids.filter((id) => id !== lost).map((id) => start(id, present)));
    await Promise.all(nodes.map((node) => node.ready()));
    const voters = ({ nodes }: { nodes: readonly number[] }) => nodes.filter((id) => id !== lost);
    const isBack = (node: (typeof nodes)[number]) =>
      node.status().placement?.shards.every((shard) => shard.serving.length === voters(shard).length) ?? true;
    await until(() => nodes.every(isBack));
    await reported(new RegExp(`takes no commands .* waits for node ${lost} `));
  };
  return { nodes, faults, earlier, newAddress, start, drawEverywhere, reported, upgradeWithout };
}

for (const shards of [1, 3]) {
  test(`nodes of the previous release with ${shards} shards get this one, one after the other`, async (t) => {
    const { nodes, faults, start, drawEverywhere } = await clusterOf(t, PREVIOUS_RELEASE, [1, 2, 3], shards);
    for (const i of nodes.keys()) {
      await nodes[i]!.close();
      nodes[i] = start(i + 1, present);
      await drawEverywhere();
    }
    await drawEverywhere();
    assert.doesNotMatch(faults.join("\n"), /differ/);
  });

  test(`nodes of 0.4.0 with ${shards} shards get it only together, and wait until a lost one is removed`, async (t) => {
    const { nodes, faults, earlier, start, drawEverywhere, reported, upgradeWithout } = await clusterOf(
      t,
      "0.4.0",
      [1, 2, 3, 4],
      shards,
    );
    await nodes[0]!.close();
    const hasty = start(1, present);
    await reported(/first upgrade all nodes to Synod 0\.6\.0/);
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
