// A machine whose member uses discovery: the real replica, on a simulated disk. Its address can change between starts.
import { Random } from "../../src/base/random.js";
import { jsonMachine } from "../../src/library/machine/json-machine.js";
import type { StateMachine } from "../../src/library/machine/machine.js";
import { DiscoveringNetwork } from "../../src/library/replica/discovery/discovering-network.js";
import { Seeker } from "../../src/library/replica/discovery/seeker.js";
import type {
  DiscoveryPorts,
  DiscoverySettings,
  PortHandlers,
} from "../../src/library/replica/discovery/settings.js";
import type { Identity, Network } from "../../src/library/replica/ports.js";
import { Replica } from "../../src/library/replica/replica.js";
import { WitnessMachine } from "../../src/library/replica/state/witness-machine.js";
import type { Inquiry, Reply } from "../../src/library/wire/newcomer.js";
import { defaultConfig } from "../../src/paxos/cluster/genesis.js";
import { Paxos } from "../../src/paxos/paxos.js";
import type { PassingTime } from "../../src/testing/passing-time.js";
import type { SimNetwork } from "../../src/testing/virtual/network.js";
import { ProcessLife } from "../../src/testing/virtual/process-life.js";
import { SimDisk } from "../sim/world/disk.js";

/** The state is the list of all commands. */
type ListMachine = StateMachine<number, unknown, unknown, readonly number[]>;
export type ListReplica = Replica<number, unknown, unknown, readonly number[]>;

export interface Process {
  readonly life: ProcessLife;
  readonly replica: ListReplica;
  /** Null while nothing listens at its peer port. */
  port: PortHandlers | null;
  /** Null until it has a place. */
  identity: Identity | null;
  /** Where it tries to reach the others. */
  peers: ReadonlyMap<number, string>;
}

/** What a machine needs of the others, and tells them. */
export interface Surroundings {
  readonly random: Random;
  readonly time: PassingTime;
  readonly network: SimNetwork;
  readonly settings: DiscoverySettings;
  lookUp(asker: Machine): string[];
  ask(asker: Machine, life: ProcessLife, address: string, inquiry: Inquiry): Promise<Reply>;
  rewire(): void;
  onPlaced(machine: Machine, identity: Identity): void;
  onCrashed(machine: Machine, error: Error): void;
  tell(machine: Machine, text: string): void;
}

export class Machine {
  readonly name: string;
  readonly #site: Surroundings;
  #disk: SimDisk;
  address: string;
  /** Null while it is down. */
  process: Process | null = null;

  constructor(site: Surroundings, name: string, address: string) {
    this.#site = site;
    this.name = name;
    this.address = address;
    this.#disk = this.#newDisk();
  }

  #newDisk(): SimDisk {
    const { random, time } = this.#site;
    const disk = new SimDisk(random, () => {}, time.queue);
    // On a slow disk, crashes often fall between the steps of a pledge.
    disk.manners.slowness = random.next() < 0.3 ? 8 : 0.2;
    return disk;
  }

  start(): void {
    if (this.process !== null) return;
    const site = this.#site;
    const { random } = site;
    const life = new ProcessLife(
      site.time.queue,
      new Random(random.below(2 ** 32)),
      1,
      random.below(1_000_000),
    );
    life.awaited = 1;
    const hexByte = () => random.below(256).toString(16).padStart(2, "0");
    const ports: DiscoveryPorts = {
      clock: life,
      randomHex: (bytes) => Array.from({ length: bytes }, hexByte).join(""),
      ownAddress: async () => this.address,
      lookUp: async () => site.lookUp(this),
      ask: (addresses, inquiry) =>
        Promise.all(addresses.map((address) => site.ask(this, life, address, inquiry))),
      listen: async (handlers) => {
        process.port = handlers;
        return async () => {
          process.port = null;
        };
      },
      report: (text) => site.tell(this, text),
    };
    const settings = { ...site.settings, name: this.name };
    const disk = this.#disk.view(life);
    const replica: ListReplica = new Replica({
      id: 0,
      cluster: defaultConfig(settings.token, [{ id: 0, address: this.address }]),
      placeFinder: new Seeker(settings, ports),
      network: new DiscoveringNetwork(
        this.#network(() => process),
        () => replica,
        settings,
        ports,
      ),
      openStorage: async (prepare) => {
        const { isWitness } = await prepare(disk);
        const machine = isWitness ? (new WitnessMachine() as ListMachine) : listMachine();
        return { disk, machine, release: async () => {} };
      },
      makeCore: (options) => new Paxos(options),
      ...{
        clock: life,
        randomHex: ports.randomHex,
        segmentBytes: 8192,
        tailBytes: 8192,
        snapshotBytes: 2048,
      },
      ...{ heartbeatMs: 100, electionMs: 500, requestTimeoutMs: 3000 },
    });
    const process: Process = { life, replica, port: null, identity: null, peers: new Map() };
    this.process = process;
    void replica.crashed.then((error) => this.process === process && site.onCrashed(this, error));
    site.tell(this, "* starts");
    replica.start();
    site.time.queue.isStirred = true;
  }

  /** The simulated network knows replicas by id, so the site opens a wire only if one side has the other's address. */
  #network(own: () => Process): Network {
    const site = this.#site;
    let port: Network | null = null;
    return {
      start: async (identity, handlers) => {
        const process = own();
        if (!process.life.isAlive) return;
        process.identity = identity;
        process.port = { onInquiry: (inquiry) => handlers.onInquiry(inquiry), onCaller: () => {} };
        site.onPlaced(this, identity);
        port = site.network.port(identity.replica, process.life);
        await port.start(identity, handlers);
      },
      send: (to, message) => port?.send(to, message),
      setPeers: (peers) => {
        own().peers = peers;
        site.rewire();
        port?.setPeers(peers);
      },
      close: async () => port?.close(),
    };
  }

  stop(losesPower: boolean): void {
    const { process } = this;
    if (process === null) return;
    this.#site.tell(this, losesPower ? "* loses its power" : "* is killed");
    this.process = null;
    process.life.die();
    if (process.identity !== null) this.#site.network.gone(process.identity.replica);
    this.#disk.end(losesPower, true);
  }

  wipe(): void {
    this.stop(false);
    this.#site.tell(this, "* loses its disk");
    this.#disk = this.#newDisk();
  }
}

function listMachine(): ListMachine {
  return jsonMachine({
    initial: [] as number[],
    apply: (list: number[], command: number) => list.push(command),
    query: (list: number[], _: unknown) => [...list],
  });
}
