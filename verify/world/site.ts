// The machines of one run, with their DNS and their network, and what must hold whatever happens to them.

import type { Identity } from "../../src/library/replica/ports.js";
import { payloadIn } from "../../src/library/wire/frame.js";
import {
  type Answer,
  decodeAnswer,
  encodeAnswer,
  type Inquiry,
  MAX_ANSWER_BYTES,
  type PeerInfo,
  type Reply,
} from "../../src/library/wire/newcomer.js";
import { SimNetwork, UNWATCHED } from "../../src/testing/virtual/network.js";
import type { ProcessLife } from "../../src/testing/virtual/process-life.js";
import type { Dice } from "../dice.js";
import { Machine, type MachineContext, type Observer } from "./machine.js";
import type { Hardware } from "./process.js";
import type { RunLog } from "./run-log.js";
import { nameOf, type Settings } from "./settings.js";

/** As over TCP. */
const ANSWER_MS = 2000;
/** With this one, the network has wires for all ids, also for those that never start. */
const HIGHEST_ID = 63;
/** Few, so that machines often get each other's former addresses. */
const SPARE_ADDRESSES = 2;

/**
 * `true`: every machine, running or not. `any`: any addresses. `split`: only those of the asker's side. `frozen`: what
 * the asker was told first, like a list in its settings. `shared`: also the neighbour's machines.
 */
export type Dns = "true" | "any" | "split" | "frozen" | "shared";

export class Site implements MachineContext {
  readonly log: RunLog;
  readonly dice: Dice;
  readonly network: SimNetwork;
  readonly settings: Settings;
  readonly observer: Observer;
  readonly machines: Machine[] = [];
  readonly listed: string[] = [];
  /** The disk of each replica id that has started. */
  readonly #disks = new Map<number, string>();
  /** The disks that have shown a pledge. */
  readonly #pledged = new Set<string>();
  /** Machines on this side of a partition, or of a split DNS. */
  side: ReadonlySet<Hardware> = new Set();
  isPartitioned = false;
  /** It hears the others, but loses some of their messages, and all that would let it catch up. */
  lagging: Hardware | null = null;
  dns: Dns = "true";
  /** Chance that an inquiry or its answer is lost, and by how much each is delayed at most. */
  noise = { loss: 0, delayMs: 1 };
  /** Another cluster on the same network, and the disks here that have asked for a place since it came. */
  neighbour: Site | null = null;
  readonly newDisks = new Set<string>();
  readonly #lookedUp = new Map<Hardware, string[]>();
  clusterId: string | null = null;
  /** The name of a machine that has lost its disk, and is started with its first settings although they have its id. */
  forgetful: string | null = null;
  /** Whether that machine has taken its former id, and has no new one yet. */
  #hasStray = false;
  /** The names of the machines that have gone back to a later snapshot than the majority. */
  readonly mayBeForked = new Set<string>();
  onPledge: () => void = () => {};
  /** The forgetful machine has begun to listen. */
  onForgetfulPlaced: () => void = () => {};
  onRemoved: (machine: Machine) => void = () => {};
  assemble?: NonNullable<MachineContext["assemble"]>;
  #made = 0;

  constructor(log: RunLog, dice: Dice, settings: Settings, observer: Observer) {
    this.log = log;
    this.dice = dice;
    this.settings = settings;
    this.observer = observer;
    this.network = new SimNetwork(log.queue, dice.fork("network"), [HIGHEST_ID], UNWATCHED, false);
  }

  /** `version`: the newest protocol version that its release knows. */
  add(version: number, name = nameOf(this.#made)): Machine {
    return this.connect(new Machine(this, name, this.freeAddress(), version));
  }

  connect<Kind extends Machine>(machine: Kind): Kind {
    if (this.#made < this.settings.size) this.listed.push(machine.address);
    this.#made += 1;
    this.machines.push(machine);
    return machine;
  }

  get leaders(): Machine[] {
    return this.machines.filter(({ member }) => member?.replica.leadingBallot);
  }

  /** Whether every machine votes, nobody else is a member, and all know where the others are. */
  get isWhole(): boolean {
    const { machines } = this;
    if (this.leaders[0]?.member?.replica.reconciler?.isSettled !== true) return false;
    const wanted = machines.map(
      ({ name, address, process }) => `${process?.identity?.replica} ${name} ${address} true`,
    );
    return machines.every(({ member }) => {
      const members = member?.replica.isOpen ? member.replica.members() : [];
      const known = members.map(({ id, name, address, isVoter }) => `${id} ${name} ${address} ${isVoter}`);
      return known.length === wanted.length && known.every((one) => wanted.includes(one));
    });
  }

  get #allMachines(): Machine[] {
    return [...this.machines, ...(this.neighbour?.machines ?? [])];
  }

  get #addresses(): string[] {
    const length = this.#made + (this.neighbour ? this.neighbour.#made : 0) + SPARE_ADDRESSES;
    return Array.from({ length }, (_, i) => `10.0.0.${i + 1}:1`);
  }

  freeAddress(): string {
    const free = this.#addresses.filter(
      (address) => !this.#allMachines.some((one) => one.address === address),
    );
    return free[this.dice.below(free.length)]!;
  }

  lookUp(asker: Hardware): string[] {
    const { dns, dice, side, machines } = this;
    const isUsed = (address: string): boolean => machines.some((one) => one.address === address);
    if (dns === "shared") return this.#allMachines.map(({ address }) => address);
    // G10 assumes that no list names another cluster's machines.
    const wrong = this.neighbour === null ? 0.05 : 0;
    if (dns === "any")
      return this.#addresses.filter((address) => dice.next() < (isUsed(address) ? 0.5 : wrong));
    if (dns !== "frozen") this.#lookedUp.clear();
    const seen = machines.filter((other) => dns !== "split" || side.has(other) === side.has(asker));
    const found = this.#lookedUp.get(asker) ?? seen.map(({ address }) => address);
    if (dns === "frozen") this.#lookedUp.set(asker, found);
    return found;
  }

  #isCut(a: Hardware, b: Hardware): boolean {
    return this.isPartitioned && this.side.has(a) !== this.side.has(b);
  }

  ask(asker: Hardware, life: ProcessLife, address: string, inquiry: Inquiry): Promise<Reply> {
    const { dice, noise } = this;
    if (this.neighbour !== null && inquiry.diskId !== undefined) this.newDisks.add(inquiry.diskId);
    const travel = (to: Pick<ProcessLife, "after">, arrive: () => void): void => {
      if (dice.next() >= noise.loss) to.after(dice.next() * noise.delayMs, arrive);
    };
    return new Promise((resolve) => {
      life.after(ANSWER_MS, () => resolve({ silence: "ETIMEDOUT" }));
      const reply = (answer: Reply) => travel(life, () => resolve(answer));
      travel(this.log.time, () => {
        const target = this.#allMachines.find((machine) => machine.address === address);
        if (target === undefined || this.#isCut(asker, target)) return;
        const { process } = target;
        if (process === null) reply({ silence: "ECONNREFUSED" });
        process?.life.run(() => {
          const answer = process.port?.onInquiry(inquiry);
          if (answer !== undefined && "place" in answer && answer.place.replica > HIGHEST_ID / 2) {
            this.log.violate("progress: members are replaced again and again");
            return;
          }
          if (answer !== undefined && "card" in answer && this.machines.includes(target))
            this.#onCard(answer.card);
          reply(answer ? received(answer, process.identity) : { silence: "ECONNREFUSED" });
        });
      });
    });
  }

  #onCard({ name, diskId, pledge, clusterId }: PeerInfo): void {
    if (pledge !== undefined) {
      this.#pledged.add(diskId);
      this.onPledge();
    } else if (clusterId === undefined && this.#pledged.has(diskId))
      this.log.violate(`keepsPledge: ${name} offers a disk that it has pledged before`);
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
        if (b === this.lagging) Object.assign(wire, { loss: 0.05, dropKind: "learned" });
        else if (wire.dropKind === "learned") Object.assign(wire, { loss: 0, dropKind: "" });
      }
    }
    if (hasChanged) this.network.changed();
  }

  onPlaced(name: string, { clusterId, replica, diskId }: Identity): void {
    this.log.tell(name, `runs as replica ${replica} of ${clusterId}`);
    this.clusterId ??= clusterId;
    if (clusterId !== this.clusterId) this.log.violate(`oneCluster: ${name} starts a second cluster`);
    if (!this.#disks.has(replica)) {
      this.network.add(replica);
      this.#disks.set(replica, diskId);
    }
    const hasOtherDisk = this.#disks.get(replica) !== diskId;
    if (name === this.forgetful) {
      this.#hasStray = hasOtherDisk;
      this.onForgetfulPlaced();
    } else if (hasOtherDisk) this.log.violate(`oneDisk: replica ${replica} starts with another disk`);
    this.rewire();
  }

  isStray({ name }: Hardware): boolean {
    return (this.#hasStray && name === this.forgetful) || this.mayBeForked.has(name);
  }
}

/** Over the wire. */
function received(answer: Answer, sender: Identity | null): Reply {
  const reply = decodeAnswer(payloadIn(encodeAnswer(answer), MAX_ANSWER_BYTES)!)!;
  return sender === null ? reply : { ...reply, sender };
}
