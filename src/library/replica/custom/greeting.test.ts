// Replicas that meet over the network of a program keep the contract of all networks.
import { describe, test } from "node:test";
import { PassingTime } from "../../../testing/passing-time.js";
import { NETWORK_CONTRACT, type NetworkLab } from "../network-contract.js";
import { networkContract } from "./contract.js";
import { GreetingNetwork } from "./greeting.js";
import type { NetworkEvents, ReplicaNetwork } from "./network.js";

/** Networks in this process, whose connections can be cut. */
class Wires {
  readonly #soon: (task: () => void) => void;
  readonly #open = new Map<number, { readonly events: NetworkEvents; readonly wanted: Set<number> }>();
  readonly #linked = new Set<string>();
  readonly #cuts = new Set<string>();

  constructor(soon: (task: () => void) => void) {
    this.#soon = soon;
  }

  network(): ReplicaNetwork {
    let self = 0;
    const wanted = new Set<number>();
    return {
      open: async (id, events) => {
        self = id;
        this.#open.set(id, { events, wanted });
      },
      connect: (id) => {
        wanted.add(id);
        this.link(self, id);
      },
      disconnect: (id) => {
        wanted.delete(id);
        this.unlink(self, id);
      },
      send: (to, message) => {
        const pair = pairOf(self, to);
        const target = this.#open.get(to);
        if (!this.#linked.has(pair) || this.#open.get(self)?.wanted !== wanted) return;
        this.#soon(() => {
          if (this.#linked.has(pair) && this.#open.get(to) === target) target?.events.received(self, message);
        });
      },
      close: async () => {
        if (this.#open.get(self)?.wanted === wanted) this.kill(self);
      },
    };
  }

  link(a: number, b: number): void {
    const one = this.#open.get(a);
    const two = this.#open.get(b);
    const pair = pairOf(a, b);
    if (!one?.wanted.has(b) || !two?.wanted.has(a) || this.#cuts.has(pair) || this.#linked.has(pair)) return;
    this.#linked.add(pair);
    this.#soon(() => {
      one.events.connected(b);
      two.events.connected(a);
    });
  }

  unlink(a: number, b: number): void {
    if (!this.#linked.delete(pairOf(a, b))) return;
    const one = this.#open.get(a);
    const two = this.#open.get(b);
    this.#soon(() => {
      one?.events.disconnected(b);
      two?.events.disconnected(a);
    });
  }

  cut(a: number, b: number): void {
    this.#cuts.add(pairOf(a, b));
    this.unlink(a, b);
  }

  heal(a: number, b: number): void {
    this.#cuts.delete(pairOf(a, b));
    this.link(a, b);
  }

  kill(id: number): void {
    for (const other of this.#open.keys()) if (other !== id) this.unlink(id, other);
    this.#open.delete(id);
  }
}

function pairOf(a: number, b: number): string {
  return a < b ? `${a}-${b}` : `${b}-${a}`;
}

function makeLab(): NetworkLab {
  const clock = new PassingTime();
  const wires = new Wires((task) => clock.soon(task));
  const members = new Map([1, 2, 3].map((id) => [id, `place ${id}`]));
  return {
    network: () =>
      new GreetingNetwork({
        network: wires.network(),
        members,
        clock,
        counters: { badFrames: 0, refusedHellos: 0 },
      }),
    addressOf: (_, to) => members.get(to)!,
    kill: (id) => wires.kill(id),
    breakLink(a, b) {
      wires.unlink(a, b);
      wires.link(a, b);
    },
    cut: (a, b) => wires.cut(a, b),
    heal: (a, b) => wires.heal(a, b),
    until: (_, condition) => clock.until(condition),
  };
}

describe("greeting network", () => {
  // The program's own network knows only the peers that it was told about.
  const cases = NETWORK_CONTRACT.filter(({ needsGuests }) => needsGuests !== true);
  for (const { name, run } of cases) test(name, () => run(makeLab()));
});

describe("the network of this test", () => {
  for (const { name, run } of networkContract) {
    test(name, () => {
      const wires = new Wires((task) => void setImmediate(task));
      return run({ make: () => wires.network(), address: (id) => `place ${id}` });
    });
  }
});
