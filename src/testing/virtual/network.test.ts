// The virtual network keeps the contract, if its wires keep the order of messages.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import {
  identityOf,
  NETWORK_CONTRACT,
  type NetworkLab,
  NetworkRecorder,
} from "../../library/replica/network-contract.js";
import { PassingTime } from "../passing-time.js";
import { idealNetwork } from "./network.js";

function makeLab(seed: number): NetworkLab {
  const time = new PassingTime();
  const network = idealNetwork(time.queue, [1, 2, 3], seed);
  return {
    network: (replica) => network.port(replica, time),
    kill: (replica) => network.gone(replica),
    breakLink: (a, b) => network.blink(a, b),
    addressOf: (_from, to) => `memory:${to}`,
    cut: (a, b) => network.cut(a, b),
    heal: (a, b) => network.heal(a, b),
    until: (_what, condition) => time.until(condition),
  };
}

describe("virtual network", () => {
  for (const { name, run } of NETWORK_CONTRACT) {
    test(name, async () => {
      for (let seed = 1; seed <= 10; seed += 1) await run(makeLab(seed));
    });
  }

  test("a new process does not hear of an attempt to connect that its predecessor made", async () => {
    const time = new PassingTime();
    const network = idealNetwork(time.queue, [1, 2]);
    const start = async (replica: number) => {
      const recorder = new NetworkRecorder(network.port(replica, time));
      await recorder.network.start(identityOf(replica), recorder);
      return recorder;
    };
    // Both dial so slowly that they are still unconnected when the first process of 1 would give up.
    network.wire(1, 2).dial = network.wire(2, 1).dial = 1e9;
    await start(1);
    network.gone(2);
    await start(2);
    network.gone(1);
    const successor = await start(1);
    await time.pass(3000);
    assert.deepEqual(successor.links, ["up 2"]);
  });
});
