// What a hello alone shows about a cluster that was there first. `test/cluster/ousted.test.ts` has those with a link.
import assert from "node:assert/strict";
import { test } from "node:test";
import { defaultConfig } from "../../../paxos/cluster/genesis.js";
import { firstRoster } from "../../../paxos/cluster/roster.js";
import type { Hello } from "../../wire/handshake.js";
import { identityOf } from "../network-contract.js";
import { Bootstrap } from "./bootstrap.js";
import { type Rival, Rivals } from "./rivals.js";

const { clusterId } = identityOf(1);

/** A cluster of one that has just been formed. */
function alone({ name = "a", token = "t", isRestored = false } = {}) {
  const config = defaultConfig(token, [{ id: 1, address: "h:1", ...(name && { name }) }]);
  const bootstrap = new Bootstrap(1, "d1", config, null, false);
  const seen = { now: 0, ousted: [] as readonly Rival[] };
  const rivals = new Rivals({
    ...config,
    self: 1,
    clusterId,
    isRestored,
    bootstrap,
    roster: () => firstRoster(bootstrap.genesis!),
    clock: { now: () => seen.now },
    onOusted: (found) => {
      seen.ousted = found;
    },
  });
  bootstrap.form();
  bootstrap.saved();
  rivals.formed();
  return { rivals, seen };
}

const hello = (replica: number, to: number): Hello => ({ ...identityOf(replica), to });

test("later members that look for a replacement at this address count, but only while they keep trying", () => {
  const young = alone();
  young.rivals.onHello(hello(2, 1));
  assert.deepEqual(young.seen.ousted, [], "its genesis will tell");
  young.rivals.onHello({ ...hello(2, 4), caller: { address: "h:2", seeks: 0 } });
  assert.deepEqual(young.seen.ousted, [{ id: 2, address: "h:2" }]);
  const { rivals, seen } = alone();
  for (const replica of [2, 2, 3]) {
    seen.now += 60_000;
    rivals.onHello(hello(replica, 4));
  }
  assert.equal(seen.ousted.length, 0);
  rivals.onHello(hello(2, 4));
  assert.equal(seen.ousted.length, 2);
});

test("a cluster with another id ends only a new member with the name that it looks for, whatever its token", () => {
  const isOusted = (settings: Parameters<typeof alone>[0], after = 0, sought = alone()): boolean => {
    const { rivals, seen } = alone(settings);
    seen.now = after;
    rivals.onHello({ ...hello(2, 1), clusterId: "f".repeat(16), caller: sought.rivals.caller(1) });
    return seen.ousted.length > 0;
  };
  assert.equal(isOusted({}), true);
  assert.equal(isOusted({ token: "u" }), true);
  for (const other of [{ name: "b" }, { isRestored: true }]) assert.equal(isOusted(other), false);
  assert.equal(isOusted({}, 60_000), false);
  assert.equal(isOusted({ name: "" }, 0, alone({ name: "" })), false);
});
