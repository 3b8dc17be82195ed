// Backups of one instant, on real nodes. `npm run sim -- shards` takes them under faults.
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { jsonObject } from "../../index.js";
import { clusterOf } from "../../objects-for-tests.js";

const counter = jsonObject({
  initial: { count: 0 },
  commands: { add: (state) => ++state.count },
  queries: { count: (state) => state.count },
});
const KEYS = [..."abcdefgh"];

test("backups that overlap under load have the causes of all that they have", async (t) => {
  const { start } = await clusterOf(t, [1, 2, 3]);
  const nodes = [1, 2, 3].map((id) => start({ counter }, { id, shards: 4 }));
  await Promise.all(nodes.map((node) => node.ready()));
  let isOver = false;
  const goRound = async (): Promise<void> => {
    while (!isOver) for (const key of KEYS) await nodes[0]!.objects.counter.get(key).commands.add();
  };
  const saved = Promise.all(nodes.slice(1).map((node) => node.snapshot())).finally(() => {
    isOver = true;
  });
  const [snapshots] = await Promise.all([saved, goRound()]);
  for (const { pieces, caveats } of snapshots) {
    assert.equal(caveats, undefined);
    const restore = join(scratchFolder(), "backup");
    await writeFile(restore, pieces);
    const other = await clusterOf(t);
    await using restored = other.start({ counter }, { restore });
    await restored.ready();
    const counts = await Promise.all(KEYS.map((key) => restored.objects.counter.get(key).queries.count()));
    // At any instant, the keys that the caller has passed in this round are ahead of the others by one.
    assert.deepEqual(
      counts,
      [...counts].sort((a, b) => b - a),
    );
    assert.ok(counts[0]! - counts.at(-1)! <= 1, String(counts));
    assert.deepEqual(other.faults, []);
  }
});
