// Saving what survives: with real nodes, and with copies that a test plays.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { until } from "../../../../test/support/until.js";
import { Unavailable } from "../../../index.js";
import { createNode } from "../../index.js";
import { idOf, shardOf } from "../../machine/ids.js";
import { cart, clusterOf } from "../../objects-for-tests.js";
import { encodePiece } from "../mesh/message-format.js";
import { type CopyReport, idleReport } from "../mesh/reports.js";
import * as program from "../threads/module-for-tests.js";
import { type CopyStreams, ShardNotSaved } from "./copy-streams.js";
import { fetchedPath } from "./fetching.js";
import { salvage } from "./salvaging.js";

const KEYS = [..."abcdefghijkl"];

test("the last node saves its shards after a restart with threads, and every loss is told", async (t) => {
  const { folder, members } = await clusterOf(t, [1, 2, 3]);
  const objects = new URL("../threads/module-for-tests.js", import.meta.url);
  const told: string[] = [];
  const start = (id: number, more = {}) => {
    const options = { id, members, objects, dataDir: join(folder, `${id}`), shards: 3, copies: 2 };
    const node = createNode<typeof program>({ ...options, ...more });
    t.after(() => node.close());
    return node.on("fault", ({ text }) => told.push(text));
  };
  const nodes = [start(1), start(2), start(3)];
  await Promise.all(nodes.map((node) => node.ready()));
  const first = nodes[0]!;
  const placed = first.status().placement!.shards;
  const stale = [0, 1, 2].filter((shard) => placed[shard]!.nodes.includes(1));
  const missing = [0, 1, 2].filter((shard) => !stale.includes(shard));
  assert.equal(missing.length, 1);
  for (const key of KEYS) {
    const { commands, queries } = first.objects.counter.get(key);
    await commands.add(1);
    await until(async () => (await queries.count(undefined, { local: true })) === 1);
  }
  await Promise.all(nodes.map((node) => node.close()));

  const last = start(1, { threads: 1, requestTimeoutMs: 3000 });
  await last.started();
  await assert.rejects(last.snapshot(), { code: "UNAVAILABLE", message: /snapshot\(\{ local: true \}\)/ });
  const { pieces, caveats } = await last.snapshot({ local: true });
  assert.deepEqual(caveats, { stale, missing });
  const loss = `lacks all objects of shard ${missing}, .* last commands of shards ${stale.join(", ")};`;
  assert.match(told.join("\n"), new RegExp(`the backup ${loss}`));
  const restore = join(scratchFolder(), "backup");
  await writeFile(restore, pieces);

  for (const shards of [1, 2]) {
    const { start: startNew, faults } = await clusterOf(t);
    await using restored = startNew({ counter: program.counter }, { restore, shards });
    await restored.ready();
    assert.match(faults.map(({ text }) => text).join("\n"), new RegExp(`was restored ${loss}`));
    for (const key of KEYS) {
      const isKept = stale.includes(shardOf(idOf("counter", key), 3));
      assert.equal(await restored.objects.counter.get(key).queries.count(), Number(isKept));
    }
    assert.equal((await restored.snapshot()).caveats, undefined);
  }
});

test("one shard accepts the option too, and wrong options are refused", async (t) => {
  const node = (await clusterOf(t)).start({ cart });
  await node.ready();
  assert.ok((await node.snapshot({ local: true })).bytes > 0);
  await assert.rejects(node.snapshot({ locl: true } as never), /snapshot has no option "locl"/);
  await assert.rejects(node.snapshot({ local: "yes" } as never), /local must be true or false/);
});

/** A shard without a leader, whose copy on node n has the state of `slots[n]`. Its snapshot is the node's number. */
function survivors(slots: readonly number[], failing: readonly number[], told: string[] = []): CopyStreams {
  const open = (copy: CopyReport) => {
    const values = [slots[copy.node], encodePiece({ offset: 0, total: 1, bytes: Uint8Array.of(copy.node) })];
    const next = async (): Promise<unknown> => {
      if (values.length === 1 && failing.includes(copy.node))
        throw new ShardNotSaved(0, new Unavailable("it is gone"));
      return values.shift();
    };
    return { copy, next, end() {} };
  };
  const copies = slots.map((_, node) => idleReport(0, node, node + 1, "running"));
  const view = { stage: "joining" };
  return {
    view,
    options: { hub: { warn: ({ text }: { text: string }) => told.push(text) } },
    until: async () => {},
    copiesOf: () => copies,
    open,
  } as never;
}

test("the most advanced copy that can be transferred is saved, and a failed transfer is no missing shard", async () => {
  const folder = scratchFolder();
  const saved = (): number | undefined => readFileSync(fetchedPath(folder, 0))[0];
  assert.deepEqual(await salvage(survivors([5, 9, 7], []), [0], folder), { stale: [0], missing: [] });
  assert.equal(saved(), 1);
  const told: string[] = [];
  await salvage(survivors([5, 9, 7], [1], told), [0], folder);
  assert.match(String(told), /without the copy of shard 0 on node 1, which is at slot 9: it is gone/);
  assert.equal(saved(), 2);
  await assert.rejects(salvage(survivors([5, 0], [0]), [0], folder), /cannot back up shard 0: it is gone/);
  assert.deepEqual(await salvage(survivors([0], []), [0], folder), { stale: [], missing: [0] });
});
