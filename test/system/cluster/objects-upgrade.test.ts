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
  const port = await freePorts(ids);
  const members = Object.fromEntries(ids.map((id) => [id, `127.0.0.1:${port + id}`]));
  const faults: string[] = [];
  const start = (id: number, release: typeof present) => {
    const objects = { tickets: ticketsOf(release) };
    const node = release.createNode({ id, members, dataDir: join(folder, `${id}`), objects, shards });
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
  return { nodes, faults, earlier, start, drawEverywhere };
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
    const { nodes, faults, earlier, start, drawEverywhere } = await clusterOf(
      t,
      "0.4.0",
      [1, 2, 3, 4],
      shards,
    );
    const reported = (pattern: RegExp) =>
      until(
        () => faults.some((text) => pattern.test(text)),
        () => faults.join("\n"),
      );
    await nodes[0]!.close();
    const hasty = start(1, present);
    await reported(/first upgrade all nodes to Synod 0\.5\.0/);
    await hasty.close();
    nodes[0] = start(1, earlier);
    await drawEverywhere();

    await Promise.all(nodes.splice(0).map((node) => node.close()));
    nodes.push(...[1, 2, 3].map((id) => start(id, present)));
    await Promise.all(nodes.map((node) => node.ready()));
    const object = nodes[0]!.objects.tickets.get(KEYS[0]!);
    await assert.rejects(object.commands.draw(), { name: "Unavailable" });
    await reported(/takes no commands .* waits for node 4 /);
    assert.equal((await object.queries.all()).tickets.length, 2);
    await nodes[0]!.removeMember(4);
    await drawEverywhere();
    assert.doesNotMatch(faults.join("\n"), /differ/);
  });
}
