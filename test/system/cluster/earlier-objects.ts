// A cluster of `synod/objects` that starts on an earlier release, for the tests of upgrades.

import assert from "node:assert/strict";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { pathToFileURL } from "node:url";
import * as present from "../../../src/objects/index.js";
import { freePorts } from "../../support/free-port.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { until } from "../../support/until.js";
import { earlierRelease, type RELEASES } from "./earlier-release.js";

export const KEYS: readonly string[] = ["a", "b", "c", "d", "e", "f"];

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

export async function clusterOf(
  t: TestContext,
  version: keyof typeof RELEASES,
  ids: number[],
  shards: number,
) {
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
