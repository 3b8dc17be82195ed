// Changes of the nodes that cannot be made.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Unavailable } from "../../../library/replica/calls/errors.js";
import { cart, clusterOf } from "../../objects-for-tests.js";

const address = "127.0.0.1:1";

test("a node that finds no cluster to join rejects after its timeout", async (t) => {
  const { start, members } = await clusterOf(t, [1, 2]);
  const joining = { id: undefined, members: undefined, address: members[1]!, join: [members[2]!] };
  const node = start({ cart }, { ...joining, shards: 2, requestTimeoutMs: 200 });
  await assert.rejects(node.addMember({ address }), Unavailable);
});
