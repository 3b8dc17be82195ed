// What the simulated server draws rarely or never: replies in a certain order (G11), and a new member that is too old.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { NodeClock } from "../../node/node-clock.js";
import { MemoryDisk } from "../../wal/memory-disk.js";
import type { Reply } from "../../wire/newcomer.js";
import type { Identity, NetworkHandlers } from "../ports.js";
import { DiscoveringNetwork } from "./discovering-network.js";

const listed = ["old:1", "new:1", "other:1"];
const runOf = (replica: number, run: number) =>
  ({ clusterId: "c", replica, diskId: `disk ${replica}`, run }) as Identity;
const original = runOf(1, 10);
const moved = runOf(1, 11);
const other = runOf(2, 20);

function replyOf(sender: Identity, address: string, theirs = listed): Reply {
  const running = { replica: sender.replica, leader: 0, linked: [], trustsAsker: true };
  return { sender, card: { ...sender, name: "", address, token: "t", knows: [], listed: theirs, running } };
}

async function startMoved(replies: Record<string, unknown>) {
  let handlers!: NetworkHandlers;
  const entrants: string[] = [];
  const members = (address: string) => [
    { id: 1, address },
    { id: 2, address: "other:1" },
  ];
  const options = { id: 1, cluster: { members: members("new:1") } };
  const network = new DiscoveringNetwork(
    {
      start: async (_, given) => {
        handlers = given;
      },
      setPeers() {},
      send() {},
      async close() {},
    },
    () => ({ leader: 0, roster: null, members: () => members("old:1"), options }) as never,
    { token: "t", size: 2 } as never,
    { clock: new NodeClock(), lookUp: async () => listed, ask: async (at: string) => replies[at] } as never,
    { onListening() {}, onFindings() {}, onEntrant: ({ name }) => void entrants.push(name) },
  );
  await network.open(new MemoryDisk(), assert.fail);
  await network.start(moved, { onInquiry: () => ({ refusal: "unknown" }) } as never);
  await nextTurn();
  return { network, handlers, entrants };
}

for (const [outcome, lateReply, connects, isCopy] of [
  ["stays out if its original answers", replyOf(original, "old:1"), false, true],
  [
    "goes on waiting if its original does not list it yet",
    replyOf(original, "old:1", ["other:1"]),
    false,
    false,
  ],
  ["connects if that is silent", { silence: "ETIMEDOUT" }, true, false],
] as const) {
  test(`a member that has moved waits for its old address, and ${outcome}`, async () => {
    let answer!: (reply: Reply) => void;
    const replies: Record<string, unknown> = {
      "old:1": new Promise((resolve) => (answer = resolve)),
      "new:1": replyOf(moved, "new:1"),
      "other:1": replyOf(other, "other:1"),
    };
    const { network, handlers } = await startMoved(replies);
    const calling = { ...other, caller: { address: "other:1", seeks: 0 } };
    assert.equal(handlers.recognizes!(calling), false);
    answer(lateReply);
    await nextTurn();
    assert.deepEqual([handlers.recognizes!(calling), network.copyReason !== null], [connects, isCopy]);
  });
}

test("a new member of 0.3.0, which does not say whom it trusts, gets no place, and is told why", async () => {
  const { handlers, entrants } = await startMoved(
    Object.fromEntries(listed.map((at) => [at, { silence: "ETIMEDOUT" }])),
  );
  const ask = (name: string, trusts?: number[]) =>
    handlers.onInquiry!({
      address: "third:1",
      name,
      diskId: "disk 3",
      discovery: { token: "t", enters: "c", trusts },
    });
  assert.match(JSON.stringify(ask("old")), /too old for this cluster: install Synod 0\.10\.0/);
  ask("new", [moved.run]);
  assert.deepEqual(entrants, ["new"]);
});
