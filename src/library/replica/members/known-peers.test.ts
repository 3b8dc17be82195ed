// Whom the network may connect to, as the roster here changes.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Member } from "../../../paxos/cluster/roster.js";
import { PassingTime } from "../../../testing/passing-time.js";
import { KnownPeers } from "./known-peers.js";

const settings = { id: 1, cluster: { members: [1, 2, 3].map((id) => ({ id, address: `a:${id}` })) } };

function fixture() {
  const clock = new PassingTime();
  const told: string[] = [];
  const peers = new KnownPeers({
    clock,
    ...settings,
    network: { setPeers: (map) => told.push([...map].map(([id, address]) => `${id}=${address}`).join(" ")) },
  });
  const know = (nextId: number, ...members: readonly Partial<Member>[]) => {
    const all = members.map((member) => ({ goal: "voter", ...member }) as Member);
    peers.know({ nextId, version: 4, members: all });
    return told.at(-1);
  };
  return { clock, told, know };
}

test("addresses come from the roster, or else from the settings", () => {
  const { know } = fixture();
  assert.equal(know(4, { id: 1 }, { id: 2 }, { id: 3, address: "b:3" }), "2=a:2 3=b:3");
});

test("a removed member stays connected for a moment, so that it learns of that", async () => {
  const { clock, told, know } = fixture();
  assert.equal(know(4, { id: 1 }, { id: 2 }), "2=a:2 3=a:3");
  await clock.pass(3000);
  assert.deepEqual(told, ["2=a:2 3=a:3", "2=a:2"]);
});

test("a member that an old roster does not know yet stays connected", async () => {
  const { clock, told, know } = fixture();
  assert.equal(know(3, { id: 1 }, { id: 2 }), "2=a:2 3=a:3");
  await clock.pass(3000);
  assert.equal(told.length, 1);
});

test("at one address there is only the newest member, once it has started", () => {
  const { know } = fixture();
  const heir = { id: 4, address: "a:3", replaces: 3 };
  assert.equal(know(5, { id: 1 }, { id: 2 }, { id: 3 }, heir), "2=a:2 3=a:3 4=a:3");
  assert.equal(know(5, { id: 1 }, { id: 2 }, { id: 3 }, { ...heir, diskId: "d" }), "2=a:2 4=a:3");
  const elsewhere = fixture().know(6, { id: 1 }, { id: 2 }, { id: 3 }, { id: 5, address: "a:1" });
  assert.equal(elsewhere, "2=a:2 3=a:3", "nobody else has the address of this replica");
});
