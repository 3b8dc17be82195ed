// The order in which different shards put migrations in force.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Entries } from "../../machine/catalog.js";
import { conflictWithShards } from "./early-migrations.js";
import type { PlannedView } from "./view.js";

const cartWith = (...migrations: number[]) => new Map([["cart", { migrations }]]) as unknown as Entries;

test("a shard may be ahead of another or behind it, but must not skip a migration that the other has", () => {
  const copies = [{ shard: 1, early: [{ type: "cart", migrations: [2, 4, 5] }] }];
  const view = {
    plan: { catalog: { entries: cartWith(2) } },
    shards: [{ copies }],
  } as unknown as PlannedView;
  for (const own of [cartWith(2, 4), cartWith(4, 5), cartWith(2, 4, 5, 6)])
    assert.equal(conflictWithShards(view, own), null);
  for (const own of [cartWith(2, 3, 4, 5), cartWith(2, 5)])
    assert.match(conflictWithShards(view, own)!, /^shard 1 has the migrations 4, 5 of cart/);
});
