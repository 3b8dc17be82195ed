// A call at a follower does not wait for the leader to count the votes (L7).
import assert from "node:assert/strict";
import { test } from "node:test";
import { driver } from "../sqlite/machines-for-tests.js";
import { testCluster } from "../testing/index.js";
import { cart } from "./objects-for-tests.js";

test("L7 objects: a follower can answer a call before the leader knows that it is chosen", async () => {
  await using world = await testCluster({ objects: { cart }, driver });
  await world.sleep(3000);
  const { leader } = world.node(1).status();
  const follower = world.node((leader % 3) + 1);
  let earlyAnswers = 0;
  for (let i = 0; i < 20; i += 1) {
    await follower.objects.cart.get("a").commands.add("tea");
    if (follower.status().chosenUpTo > world.node(leader).status().chosenUpTo) earlyAnswers += 1;
  }
  // Now and then the third replica is quicker, and gives the leader its quorum first.
  assert.ok(earlyAnswers >= 15, `${earlyAnswers} of 20`);
});
