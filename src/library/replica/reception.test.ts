// When a replica counts as down. The rest of the handshake is tested with each transport, by the contract of networks.
import assert from "node:assert/strict";
import { test } from "node:test";
import { PassingTime } from "../../testing/passing-time.js";
import { identityOf } from "./network-contract.js";
import { FaultLog, Presence } from "./reception.js";

function interrupted(clock: PassingTime, down: number[]): Presence {
  const presence = new Presence(2, { onLinkUp: () => true, onLinkDown: (id) => down.push(id) }, clock);
  presence.up({ ...identityOf(2), to: 0 });
  presence.expect();
  return presence;
}

test("F31: the time during which this process is suspended does not count against a peer, but not for ever", async () => {
  const clock = new PassingTime();
  const at = clock.at.bind(clock);
  clock.at = (time, task) => at(time + 1000, task);
  const down: number[] = [];
  interrupted(clock, down);
  await clock.until(() => clock.now() > 1000);
  assert.deepEqual(down, []);
  await clock.until(() => down.length === 1);
});

test("a peer that is removed during an interruption is reported as down", () => {
  const down: number[] = [];
  interrupted(new PassingTime(), down).remove();
  assert.deepEqual(down, [2]);
});

test("a fault is reported once, but strangers with many ids cannot make the member remember more and more", () => {
  const told: number[] = [];
  const faults = new FaultLog(new PassingTime(), ({ peer }) => told.push(peer));
  for (const peer of [1, 2, 1]) faults.tell(peer, "refused");
  assert.deepEqual(told, [1, 2]);
  for (let peer = 3; peer < 5_000; peer += 1) faults.tell(peer, "refused");
  faults.tell(1, "refused");
  assert.equal(told.at(-1), 1);
});
