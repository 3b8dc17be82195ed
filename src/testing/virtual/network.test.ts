// The virtual network keeps the contract, if its wires keep the order of messages.
import { describe, test } from "node:test";
import { NETWORK_CONTRACT, type NetworkLab } from "../../library/replica/network-contract.js";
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
});
