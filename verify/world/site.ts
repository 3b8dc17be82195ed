// The machines of one run, with their DNS and their network, and what must hold whatever happens to them.

import assert from "node:assert/strict";
import type { Identity } from "../../src/library/replica/ports.js";
import { type Ask, PATIENCE_MS } from "../../src/library/replica/startup/paced-asking.js";
import { GENESIS_NAME, unsealed } from "../../src/library/wal/identity.js";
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
import { decodeGenesis } from "../../src/paxos/cluster/genesis.js";
import { GOOD_WIRE, SimNetwork, UNWATCHED, type Wire } from "../../src/testing/virtual/network.js";
import type { Dice } from "../dice.js";
import { Machine, type MachineContext, type Observer } from "./machine.js";
import type { Hardware, Process } from "./process.js";
import type { RunLog } from "./run-log.js";
import { nameOf, type Settings } from "./settings.js";

/** With this one, the network has wires for all ids, also for those that never start. */
const HIGHEST_ID = 63;
/** Runs with rivals replace only a few members. */
const MAX_RIVAL_ID = 12;
/** Few, so that machines often get each other's former addresses. */
const SPARE_ADDRESSES = 2;

/**
 * `true`: every machine, running or not. `any`: any addresses. `split`: only those of the asker's side. `frozen`: what
 * the asker was told first, like a list in its settings. `shared`: also the neighbour's machines. `running`: only
 * the machines that have a process, as on Kubernetes.
 */
export type Dns = "true" | "any" | "split" | "frozen" | "shared" | "running";

interface Connection {
  /** The machine is there. From now on, only the asker's signal ends the wait. */
  onConnected(): void;
  onReply(reply: Reply): void;
}

/** For a site whose machines run something other than the etcd server. */
export const NO_MEMBERS: Observer = {
  follow: () => assert.fail("only a member has a key-value store"),
  backupDirectory: () => assert.fail("only a member asks for the directory of its backups"),
};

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
  /** An operator may restore a second cluster. Each then has a network of its own in place of `network`. */
  mayHaveRivals = false;
  readonly #rivalNetworks = new Map<string, SimNetwork>();
  readonly #badLinks = new Map<Hardware, Partial<Wire>>();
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

  /** The machine is gone for good, and its address is free. */
  disconnect(machine: Machine): void {
    if (this.machines.includes(machine)) this.machines.splice(this.machines.indexOf(machine), 1);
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
    if (dns === "running")
      return machines.flatMap(({ process, address }) => (process === null ? [] : address));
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

  askingFrom(asker: Hardware, process: Process): Ask {
    return (address, inquiry, signal) =>
      new Promise((resolve) => {
        const giveUp = (): void => end({ silence: "ETIMEDOUT" });
        const end = (reply: Reply): void => {
          signal.removeEventListener("abort", giveUp);
          resolve(reply);
        };
        signal.addEventListener("abort", giveUp);
        if (signal.aborted) return giveUp();
        const connecting = process.life.after(PATIENCE_MS, giveUp);
        this.#deliver(asker, address, inquiry, {
          onConnected: () => process.life.cancel(connecting),
          onReply: (reply) => process.handleInquiry(() => end(reply)),
        });
      });
  }

  #deliver(asker: Hardware, address: string, inquiry: Inquiry, { onConnected, onReply }: Connection): void {
    const { dice, noise, log } = this;
    if (this.neighbour !== null && inquiry.diskId !== undefined) this.newDisks.add(inquiry.diskId);
    if (dice.next() < 2 * noise.loss) return;
    const travel = (arrive: () => void): void => void log.time.after(dice.next() * noise.delayMs, arrive);
    travel(() => {
      const target = this.#allMachines.find((machine) => machine.address === address);
      if (target === undefined || this.#isCut(asker, target)) return;
      onConnected();
      const { process } = target;
      const reset = (): void => reply({ silence: "ECONNREFUSED" });
      const reply = (answer: Reply): void => {
        process?.inquiries.delete(reset);
        travel(() => onReply(answer));
      };
      if (process === null) reset();
      process?.inquiries.add(reset);
      process?.handleInquiry(() => {
        const answer = process.port?.onInquiry(inquiry);
        if (answer === undefined) return reset();
        if ("place" in answer && answer.place.replica > HIGHEST_ID / 2)
          return log.violate("progress: members are replaced again and again");
        if ("card" in answer && this.machines.includes(target)) this.#onCard(answer.card);
        reply(received(answer, process.identity));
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
    const changed = new Set<SimNetwork>();
    for (const a of placed) {
      const network = a.process!.network!;
      for (const b of placed.filter((other) => other !== a && other.process!.network === network)) {
        const canMeet = knows(a, b) || knows(b, a) || network.isLinked(idOf(a), idOf(b));
        const wire = network.wire(idOf(a), idOf(b));
        const blocked = !canMeet || this.#isCut(a, b);
        if (wire.blocked !== blocked) changed.add(network);
        Object.assign(wire, this.#badLinks.get(a), this.#badLinks.get(b), { blocked });
        if (b === this.lagging) Object.assign(wire, { loss: 0.05, dropKind: "learned" });
        else if (wire.dropKind === "learned") Object.assign(wire, { loss: 0, dropKind: "" });
      }
    }
    for (const network of changed) network.changed();
  }

  /** Cuts these machines off from all others. */
  partition(machines: readonly Hardware[]): void {
    this.side = new Set(machines);
    this.isPartitioned = true;
    this.rewire();
  }

  endPartition(): void {
    this.isPartitioned = false;
    this.rewire();
  }

  /** Changes the links between a machine and all others, also for its later processes. */
  degradeLinks(machine: Hardware, wire: Partial<Wire>): void {
    this.#badLinks.set(machine, wire);
    this.rewire();
  }

  /** Also ends a partition. */
  mendLinks(): void {
    const ids = [...this.#disks.keys()];
    for (const wire of ids.flatMap((a) => ids.map((b) => this.network.wire(a, b))))
      Object.assign(wire, GOOD_WIRE, { blocked: wire.blocked });
    this.#badLinks.clear();
    this.endPartition();
  }

  onPlaced(machine: Hardware, identity: Identity): SimNetwork {
    const { name } = machine;
    const { clusterId, replica, diskId } = identity;
    this.log.tell(name, `runs as replica ${replica} of ${clusterId}`);
    this.clusterId ??= clusterId;
    if (this.mayHaveRivals) return this.#networkOfOrigin(originOf(machine) ?? diskId);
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
    return this.network;
  }

  /** A simulated network knows processes by their ids, which rival clusters have in common. */
  #networkOfOrigin(origin: string): SimNetwork {
    const ids = Array.from({ length: MAX_RIVAL_ID }, (_, i) => i + 1);
    const network =
      this.#rivalNetworks.get(origin) ??
      new SimNetwork(this.log.queue, this.dice.fork("network"), ids, UNWATCHED, false);
    this.#rivalNetworks.set(origin, network);
    return network;
  }

  isStray({ name }: Hardware): boolean {
    return (this.#hasStray && name === this.forgetful) || this.mayBeForked.has(name);
  }
}

/** The disk id of the first founder of the cluster whose data a machine has. Null until it has a genesis. */
export function originOf({ disk: { memory } }: Hardware): string | null {
  const bytes = memory.has(GENESIS_NAME) ? unsealed(memory.bytesOf(GENESIS_NAME)) : null;
  return (bytes && decodeGenesis(bytes)?.members[0]?.diskId) ?? null;
}

/** Over the wire. */
function received(answer: Answer, sender: Identity | null): Reply {
  const reply = decodeAnswer(payloadIn(encodeAnswer(answer), MAX_ANSWER_BYTES)!)!;
  return sender === null ? reply : { ...reply, sender };
}
