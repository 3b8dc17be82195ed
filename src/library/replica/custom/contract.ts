// Tests for a `ReplicaNetwork`, as a list that runs with any test runner.
import { assert } from "../../../base/assert.js";
import type { NetworkEvents, ReplicaNetwork } from "./network.js";

/** What the tests need to know about a network. */
export interface NetworkContractSubject {
  /** Returns a network for replica `id`, which is 1, 2 or 3. The previous one for this replica has been closed. */
  make(id: number): ReplicaNetwork;
  /** What `connect` gets as the address of replica `id`. */
  address(id: number): string;
}

export interface NetworkContractCase {
  readonly name: string;
  /** Throws if the network does not do what `ReplicaNetwork` says. Does not end if something never happens. */
  run(subject: NetworkContractSubject): Promise<void>;
}

/** A network, and what it has reported. */
class Station implements NetworkEvents {
  readonly id: number;
  readonly network: ReplicaNetwork;
  readonly linked = new Set<number>();
  /** `from:text` for short messages, `from:length` for long ones. */
  readonly messages: string[] = [];
  #isCalling = false;
  #changed: () => void = () => {};

  constructor(id: number, network: ReplicaNetwork) {
    this.id = id;
    this.network = network;
  }

  static async open({ make, address }: NetworkContractSubject, id: number): Promise<Station> {
    const station = new Station(id, make(id));
    await station.network.open(id, station);
    for (const other of [1, 2, 3]) {
      if (other !== id) station.call(() => station.network.connect(other, address(other)));
    }
    return station;
  }

  static async openAll(subject: NetworkContractSubject): Promise<[Station, Station, Station]> {
    const all: [Station, Station, Station] = [
      await Station.open(subject, 1),
      await Station.open(subject, 2),
      await Station.open(subject, 3),
    ];
    for (const station of all) await station.until(() => station.linked.size === 2);
    return all;
  }

  /** Calls the network, which must not report anything before it returns. */
  call(action: () => void): void {
    this.#isCalling = true;
    action();
    this.#isCalling = false;
  }

  send(to: number, text: string): void {
    this.call(() =>
      this.network.send(
        to,
        Uint8Array.from(text, (char) => char.charCodeAt(0)),
      ),
    );
  }

  async until(condition: () => boolean): Promise<void> {
    while (!condition()) {
      await new Promise<void>((resolve) => {
        this.#changed = resolve;
      });
    }
  }

  connected(id: number): void {
    this.linked.add(id);
    this.#report();
  }

  disconnected(id: number): void {
    this.linked.delete(id);
    this.#report();
  }

  received(from: number, message: Uint8Array): void {
    this.messages.push(`${from}:${message.length > 9 ? message.length : String.fromCharCode(...message)}`);
    this.#report();
  }

  asked(question: Uint8Array): Uint8Array {
    return Uint8Array.of(this.id, ...question);
  }

  #report(): void {
    assert(!this.#isCalling, "nothing is reported from within a call");
    this.#changed();
  }
}

async function closeAll(stations: readonly Station[]): Promise<void> {
  for (const { network } of stations) await network.close();
}

export const networkContract: readonly NetworkContractCase[] = [
  {
    name: "messages arrive unchanged and in order, at the replica named",
    async run(subject) {
      const [one, two, three] = await Station.openAll(subject);
      const long = "x".repeat(1 << 20);
      for (let i = 0; i < 100; i += 1) one.send(2 + (i % 2), i === 50 ? long : String(i));
      await two.until(() => two.messages.length === 50);
      await three.until(() => three.messages.length === 50);
      const expected = Array.from({ length: 50 }, (_, i) => `1:${i === 25 ? long.length : 2 * i}`);
      assert(two.messages.join() === expected.join(), `replica 2 got ${two.messages.join()}`);
      assert(three.messages[0] === "1:1", `replica 3 got ${three.messages[0]} first`);
      await closeAll([one, two, three]);
    },
  },
  {
    name: "a replica that starts later is connected, and does not get what was sent before",
    async run(subject) {
      const one = await Station.open(subject, 1);
      one.send(2, "early");
      const two = await Station.open(subject, 2);
      await one.until(() => one.linked.has(2));
      await two.until(() => two.linked.has(1));
      one.send(2, "late");
      await two.until(() => two.messages.length > 0);
      assert(two.messages[0] === "1:late", `it got ${two.messages[0]}`);
      await closeAll([one, two]);
    },
  },
  {
    name: "when a replica closes, the others are told, and they are connected to its next run",
    async run(subject) {
      const [one, two, three] = await Station.openAll(subject);
      await two.network.close();
      await one.until(() => !one.linked.has(2));
      await three.until(() => !three.linked.has(2));
      const again = await Station.open(subject, 2);
      await again.until(() => again.linked.size === 2);
      await one.until(() => one.linked.has(2));
      one.send(2, "hello");
      await again.until(() => again.messages.length === 1);
      assert(two.messages.length === 0, "the closed one gets nothing");
      assert(one.linked.has(3) && three.linked.has(1), "the others stay connected");
      await closeAll([one, again, three]);
    },
  },
  {
    name: "a replica that is no longer a member is disconnected, until it is one again",
    async run(subject) {
      const [one, two, three] = await Station.openAll(subject);
      one.call(() => one.network.disconnect(2));
      await two.until(() => !two.linked.has(1));
      two.send(1, "lost");
      one.linked.delete(2);
      one.call(() => one.network.connect(2, subject.address(2)));
      await one.until(() => one.linked.has(2));
      await two.until(() => two.linked.has(1));
      two.send(1, "back");
      await one.until(() => one.messages.length > 0);
      assert(one.messages[0] === "2:back", `it got ${one.messages[0]}`);
      await closeAll([one, two, three]);
    },
  },
  {
    name: "if a network can ask, it can do so before it opens",
    async run(subject) {
      const one = await Station.open(subject, 1);
      const two = subject.make(2);
      const answer = await two.ask?.(subject.address(1), Uint8Array.of(7, 8));
      assert(answer === undefined || answer.join() === "1,7,8", `the answer is ${answer?.join()}`);
      await two.close();
      await one.network.close();
    },
  },
  {
    name: "closing twice, or without having opened, is no error",
    async run({ make }) {
      const network = make(1);
      await network.close();
      await network.close();
    },
  },
];
