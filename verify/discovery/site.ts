// The machines of one run, with their DNS and their network, and what must hold whatever happens to them.
import type { Random } from "../../src/base/random.js";
import type { DiscoverySettings } from "../../src/library/replica/discovery/settings.js";
import { MemberRemoved } from "../../src/library/replica/members/member-error.js";
import type { Identity } from "../../src/library/replica/ports.js";
import { payloadIn } from "../../src/library/wire/frame.js";
import {
  decodeAnswer,
  encodeAnswer,
  type Inquiry,
  MAX_ANSWER_BYTES,
  type Reply,
} from "../../src/library/wire/newcomer.js";
import { PassingTime } from "../../src/testing/passing-time.js";
import { SimNetwork, UNWATCHED } from "../../src/testing/virtual/network.js";
import type { ProcessLife } from "../../src/testing/virtual/process-life.js";
import { Machine, type Surroundings } from "./machine.js";

/** As over TCP. */
const ANSWER_MS = 2000;
/** With this one, the network has wires for all ids, also for those that never start. */
const HIGHEST_ID = 63;
/** Few, so that machines often get each other's former addresses. */
const SPARE_ADDRESSES = 2;

/** `true`: every machine, running or not. `any`: any addresses. `split`: only those of the asker's side. */
export type Dns = "true" | "any" | "split";

export class Site implements Surroundings {
  readonly random: Random;
  readonly time = new PassingTime();
  readonly network: SimNetwork;
  readonly settings: DiscoverySettings;
  readonly machines: Machine[] = [];
  readonly #trace: ((line: string) => void) | undefined;
  /** The disk of each replica id that has started. */
  readonly #disks = new Map<number, string>();
  /** Machines on this side of a partition, or of a split DNS. */
  side: ReadonlySet<Machine> = new Set();
  isPartitioned = false;
  dns: Dns = "true";
  /** Chance that an inquiry or its answer is lost, and by how much each is delayed at most. */
  noise = { loss: 0, delayMs: 1 };
  clusterId: string | null = null;
  violation: string | null = null;
  onPledge: () => void = () => {};
  onRemoved: (machine: Machine) => void = () => {};
  #made = 0;

  constructor(random: Random, settings: DiscoverySettings, trace?: (line: string) => void) {
    this.random = random;
    this.settings = settings;
    this.#trace = trace;
    this.network = new SimNetwork(this.time.queue, random, [HIGHEST_ID], UNWATCHED, false);
  }

  add(): Machine {
    const machine = new Machine(this, nameOf(this.#made), this.freeAddress());
    this.#made += 1;
    this.machines.push(machine);
    return machine;
  }

  get #addresses(): string[] {
    return Array.from({ length: this.#made + SPARE_ADDRESSES }, (_, i) => `10.0.0.${i + 1}:1`);
  }

  freeAddress(): string {
    const free = this.#addresses.filter((address) => !this.machines.some((one) => one.address === address));
    return free[this.random.below(free.length)]!;
  }

  lookUp(asker: Machine): string[] {
    const { dns, random, side, machines } = this;
    const isUsed = (address: string): boolean => machines.some((one) => one.address === address);
    if (dns === "any")
      return this.#addresses.filter((address) => random.next() < (isUsed(address) ? 0.5 : 0.05));
    const seen = machines.filter((other) => dns === "true" || side.has(other) === side.has(asker));
    return seen.map(({ address }) => address);
  }

  #isCut(a: Machine, b: Machine): boolean {
    return this.isPartitioned && this.side.has(a) !== this.side.has(b);
  }

  ask(asker: Machine, life: ProcessLife, address: string, inquiry: Inquiry): Promise<Reply> {
    const { random, noise } = this;
    const travel = (to: Pick<ProcessLife, "after">, arrive: () => void): void => {
      if (random.next() >= noise.loss) to.after(random.next() * noise.delayMs, arrive);
    };
    return new Promise((resolve) => {
      life.after(ANSWER_MS, () => resolve({ silence: "ETIMEDOUT" }));
      const reply = (answer: Reply) => travel(life, () => resolve(answer));
      travel(this.time, () => {
        const target = this.machines.find((machine) => machine.address === address);
        if (target === undefined || this.#isCut(asker, target)) return;
        const { process } = target;
        if (process === null) reply({ silence: "ECONNREFUSED" });
        process?.life.run(() => {
          const answer = process.port?.onInquiry(inquiry);
          if (answer !== undefined && "place" in answer && answer.place.replica > HIGHEST_ID / 2) {
            this.violate("progress: members are replaced again and again");
            return;
          }
          if (answer !== undefined && "card" in answer && answer.card.pledge !== undefined) this.onPledge();
          reply(
            answer
              ? decodeAnswer(payloadIn(encodeAnswer(answer), MAX_ANSWER_BYTES)!)!
              : { silence: "ECONNREFUSED" },
          );
        });
      });
    });
  }

  /** Call this when addresses, or what members know of them, or the partition have changed. */
  rewire(): void {
    const placed = this.machines.filter(({ process }) => process?.identity);
    const idOf = ({ process }: Machine): number => process!.identity!.replica;
    const knows = (a: Machine, b: Machine): boolean => a.process!.peers.get(idOf(b)) === b.address;
    let hasChanged = false;
    for (const a of placed) {
      for (const b of placed.filter((other) => other !== a)) {
        const canMeet = knows(a, b) || knows(b, a) || this.network.isLinked(idOf(a), idOf(b));
        const wire = this.network.wire(idOf(a), idOf(b));
        const blocked = !canMeet || this.#isCut(a, b);
        hasChanged ||= wire.blocked !== blocked;
        wire.blocked = blocked;
      }
    }
    if (hasChanged) this.network.changed();
  }

  onPlaced(machine: Machine, { clusterId, replica, diskId }: Identity): void {
    this.tell(machine, `runs as replica ${replica} of ${clusterId}`);
    this.clusterId ??= clusterId;
    if (clusterId !== this.clusterId) this.violate(`oneCluster: ${machine.name} starts a second cluster`);
    if (!this.#disks.has(replica)) this.network.add(replica);
    else if (this.#disks.get(replica) !== diskId)
      this.violate(`oneDisk: replica ${replica} starts with another disk`);
    this.#disks.set(replica, diskId);
    this.rewire();
  }

  onCrashed(machine: Machine, error: Error): void {
    this.tell(machine, `has stopped: ${error.message}`);
    if (error instanceof MemberRemoved) this.onRemoved(machine);
    else this.violate(`staysUp: ${machine.name} has stopped: ${error.message}`);
  }

  violate(text: string): void {
    this.violation ??= text;
  }

  tell({ name, address }: Machine, text: string): void {
    this.#trace?.(`${this.time.queue.now.toFixed(1).padStart(9)} ${name} ${address} ${text}`);
  }
}

export function nameOf(index: number): string {
  return String.fromCharCode("a".charCodeAt(0) + index);
}
