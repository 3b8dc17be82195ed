// One process of a machine: the simulated clock, disk and network that its member gets as its host.

import { hostPortText } from "../../src/base/host-port.js";
import { sleep } from "../../src/base/wait.js";
import { StateCorrupt, type StateMachine } from "../../src/library/machine/machine.js";
import type { BackupOwner, BackupPlan } from "../../src/library/node/backup/plan.js";
import type { Directory } from "../../src/library/node/backup/scheduled-backups.js";
import { assertNoRemains } from "../../src/library/node/directory/whole-directory.js";
import type { Platform } from "../../src/library/node/platform.js";
import type { PortHandlers } from "../../src/library/replica/discovery/settings.js";
import type { Identity, Network, NetworkHandlers } from "../../src/library/replica/ports.js";
import type { Ask } from "../../src/library/replica/startup/paced-asking.js";
import { restore } from "../../src/library/replica/startup/restoring.js";
import { WitnessMachine } from "../../src/library/replica/state/witness-machine.js";
import { IDENTITY_NAME } from "../../src/library/wal/open-log.js";
import type { EtcdApi } from "../../src/server/etcd/api.js";
import { DEFAULT_LIMITS } from "../../src/server/etcd/calls/limits.js";
import { KvMachine } from "../../src/server/kv/machine.js";
import { MemoryMedium, MemoryRecordStore } from "../../src/server/kv/records/memory-record-store.js";
import type { MemberHost } from "../../src/server/member/host.js";
import type { Member } from "../../src/server/member/member.js";
import type { Task } from "../../src/testing/virtual/event-queue.js";
import type { SimNetwork } from "../../src/testing/virtual/network.js";
import type { ProcessLife } from "../../src/testing/virtual/process-life.js";
import type { Dice } from "../dice.js";
import type { SimDisk } from "../sim/world/disk.js";
import { WorkingLife } from "../sim/world/working-life.js";
import { drawStoreSizes } from "../sizes.js";
import { storesOf } from "./directory.js";
import type { RunLog } from "./run-log.js";
import type { Settings } from "./settings.js";
import { SLOT_PAUSES } from "./situations.js";

/** Clocks run faster or slower by up to this much, and show times of day that are up to `SKEW_MS` apart. */
export const DRIFT = 0.02;
const SKEW_MS = 500;
const MEMORY_LIMIT = 1 << 30;

/** What judges the members from inside. */
export interface Observer {
  /** Is given each store when it is opened. */
  follow(name: string, store: KvMachine): void;
  backupDirectory(life: ProcessLife, plan: BackupPlan, owner: BackupOwner): Directory;
  /** Set if members with scheduled backups also archive their log. */
  readonly archivePlan?: BackupPlan | undefined;
}

/** What a process needs of its machine. */
export interface Hardware {
  readonly name: string;
  readonly address: string;
  readonly dice: Dice;
  readonly disk: SimDisk;
  medium: MemoryMedium;
  /** How long its process takes over each inquiry that it asks or answers. Only a starved one takes any time. */
  readonly inquiryMs: number;
  /** How long its process takes to execute each command. */
  readonly commandMs: number;
}

export interface HostSite {
  readonly dice: Dice;
  readonly log: RunLog;
  readonly settings: Settings;
  readonly observer: Observer;
  lookUp(asker: Hardware): string[];
  /** For the machine's running process. */
  askingFrom(asker: Hardware, process: Process): Ask;
  rewire(): void;
  /** Returns the network on which the machine meets the other members of its cluster. */
  onPlaced(machine: Hardware, identity: Identity): SimNetwork;
}

/** Knows its timers, because any of them would keep a real process from ending. */
export class CountingLife extends WorkingLife {
  readonly timers = new Map<unknown, () => void>();

  override at(at: number, task: () => void): Task {
    const timer = super.at(at, () => {
      this.timers.delete(timer);
      task();
    });
    this.timers.set(timer, task);
    return timer;
  }

  override cancel(handle: unknown): void {
    this.timers.delete(handle);
    super.cancel(handle);
  }
}

export class Process {
  readonly life: CountingLife;
  readonly #site: HostSite;
  readonly #machine: Hardware;
  readonly stopAsked: Promise<string>;
  /** Like SIGTERM. */
  askToStop!: (why: string) => void;
  isStopping = false;
  isReady = false;
  member: Member | undefined;
  /** Null while nothing listens at its client port. */
  api: EtcdApi | null = null;
  /** For each call in flight, what breaks its connection. */
  readonly calls = new Set<() => void>();
  /** For each connection that outlasts its calls, what tells the client that the port closes. */
  readonly drains = new Set<() => void>();
  /** Null while nothing listens at its peer port. */
  port: PortHandlers | null = null;
  /** For each inquiry that it has yet to answer, what breaks its connection. */
  readonly inquiries = new Set<() => void>();
  /** Both are null until it has a place. */
  identity: Identity | null = null;
  network: SimNetwork | null = null;
  /** What its replica has given the network; null until it has a place. */
  handlers: NetworkHandlers | null = null;
  /** The replicas that have told it their release in a handshake. */
  readonly met = new Set<number>();
  /** Where it tries to reach the others. */
  peers: ReadonlyMap<number, string> = new Map();
  /** Whether it would go on with the handshake of `peer`, which calls from `address` or has been called. */
  recognizes: (peer: Identity, address?: string) => boolean = () => false;
  isShortOfMemory = false;
  #records: MemoryRecordStore | null = null;
  /** When it will be done with the inquiries so far, in true time. */
  #freeAt = 0;

  constructor(site: HostSite, machine: Hardware) {
    const { log } = site;
    const { dice } = machine;
    this.#site = site;
    this.#machine = machine;
    const error = site.settings.hasExactClocks ? 0 : 1;
    const rate = 1 + error * DRIFT * (2 * dice.next() - 1);
    const reading = log.now + error * dice.below(SKEW_MS);
    this.life = new CountingLife(log.queue, dice.fork("process"), rate, reading);
    this.stopAsked = new Promise((resolve) => {
      this.askToStop = (why) => {
        this.isStopping = true;
        this.life.run(() => resolve(why));
      };
    });
  }

  /** None of its tasks runs any more, and its connections close. */
  end(): void {
    this.life.die();
    this.#records?.crash();
    if (this.identity !== null) this.network?.gone(this.identity.replica);
    for (const reset of [...this.inquiries]) reset();
    this.#disconnect();
  }

  /** Inquiries take their time one after the other, even those whose askers have given up. */
  handleInquiry(task: () => void): void {
    const { inquiryMs } = this.#machine;
    const { now } = this.#site.log;
    if (inquiryMs === 0) {
      this.life.run(task);
      return;
    }
    this.#freeAt = Math.max(this.#freeAt, now) + inquiryMs;
    this.life.after(this.#freeAt - now, task);
  }

  /** Makes each command of `machine` take as long as the hardware needs at that time. */
  pace<C, R, Q, A>(machine: StateMachine<C, R, Q, A>): void {
    const { life } = this;
    const { apply, applyInSteps } = machine;
    let lastSlot = 0;
    const work = (slot: number): void => {
      const { commandMs } = this.#machine;
      if (commandMs === 0) return;
      if (slot === lastSlot && !life.isBusy) this.#site.log.reach(SLOT_PAUSES);
      lastSlot = slot;
      life.work(commandMs);
    };
    // A machine with steps may call its own `apply`.
    if (applyInSteps === undefined) {
      machine.apply = (command, slot) => {
        work(slot);
        return apply.call(machine, command, slot);
      };
    } else {
      machine.applyInSteps = (command, slot) => {
        work(slot);
        return applyInSteps.call(machine, command, slot);
      };
    }
  }

  #disconnect(): void {
    this.api = null;
    for (const disconnect of [...this.calls]) disconnect();
  }

  host(): MemberHost {
    const { life } = this;
    const { observer } = this.#site;
    const { dice } = this.#machine;
    const inTime = <T>(result: T): Promise<T> => sleep(life, 5 * dice.next()).then(() => result);
    return {
      platform: this.#platform(),
      // bcrypt itself would take real time, in other threads.
      passwords: {
        atOnce: 1,
        hash: (password) => inTime(`$2b$04$${dice.hex(11)}${password.padEnd(31, ".")}`),
        matches: (password, hash) => inTime(hash.slice(-31) === password.padEnd(31, ".")),
      },
      memory: {
        limit: MEMORY_LIMIT,
        used: () => (this.isShortOfMemory ? MEMORY_LIMIT : 0),
        heap: () => ({ used: 0, limit: MEMORY_LIMIT }),
        collect: () => {},
      },
      openStore: () => this.#openStore(),
      storeRoom: async () => ({ usedBytes: this.#machine.medium.records.bytes, freeBytes: 1 << 30 }),
      storeBytesOnDisk: async () => this.#machine.medium.records.bytes,
      backupDirectory: (plan, owner) => observer.backupDirectory(life, plan, owner),
      listen: async (api) => {
        this.api = api;
        return { addresses: [this.#machine.address], close: () => api.close(this.#closePort()) };
      },
    };
  }

  async #closePort(): Promise<void> {
    this.api = null;
    for (const drain of this.drains) drain();
    for (let ms = 0; ms < DEFAULT_LIMITS.drainMs && this.calls.size > 0; ms += 10) await sleep(this.life, 10);
    this.#disconnect();
  }

  /** Like `openKv`, it replaces a store that was condemned, or that turns out to be damaged while it opens. */
  async #openStore(): Promise<KvMachine> {
    const machine = this.#machine;
    if (machine.medium.condemned === null) {
      try {
        return await this.#openMedium();
      } catch (error) {
        if (!(error instanceof StateCorrupt)) throw error;
      }
    }
    machine.medium = new MemoryMedium();
    return this.#openMedium();
  }

  async #openMedium(): Promise<KvMachine> {
    const { observer } = this.#site;
    const { dice } = this.#machine;
    const machine = this.#machine;
    const turn = (): Promise<void> => new Promise((resolve) => this.life.after(0.1, () => resolve()));
    this.#records = new MemoryRecordStore(machine.medium, turn);
    const store = await KvMachine.open(this.#records, drawStoreSizes(dice));
    observer.follow(machine.name, store);
    return store;
  }

  #platform(): Platform {
    const site = this.#site;
    const machine = this.#machine;
    const life = this.life;
    const randomHex = site.dice.hex;
    const ask = site.askingFrom(machine, this);
    return {
      clock: life,
      randomHex,
      askOverTcp: () => ask,
      network: ({ members }) => {
        this.peers = new Map([...members].map(([id, place]) => [id, hostPortText(place)]));
        return { ...this.#network(), measured: [] };
      },
      discovery: ({ report }) => ({
        clock: life,
        ask,
        report,
        ownAddress: async () => machine.address,
        lookUp: async () => site.lookUp(machine),
        listen: async (handlers) => {
          this.port = handlers;
          return async () => {
            this.port = null;
          };
        },
      }),
      storage:
        ({ id, cluster, machine: source, dataDir, restore: backup }) =>
        async (prepare) => {
          const disk = machine.disk.view(life);
          const open = async (isWitness: boolean) => {
            if (isWitness) return new WitnessMachine();
            return typeof source === "function" ? source(dataDir, () => {}) : source;
          };
          const openMachine = () => open(id === cluster.witness);
          const restored =
            backup !== null && "state" in backup
              ? await restore(disk, backup, { id, cluster, now: life.wallNow(), randomHex, openMachine })
              : null;
          if (!machine.disk.memory.has(IDENTITY_NAME)) await assertNoRemains(storesOf(machine), disk);
          const { isWitness } = await prepare(disk);
          const opened = restored ?? (await open(isWitness));
          if (!(opened instanceof WitnessMachine)) this.pace(opened);
          return { disk, machine: opened, release: async () => {} };
        },
    };
  }

  /** The simulated network knows replicas by id, so the site opens a wire only if one side has the other's address. */
  #network(): Network {
    const site = this.#site;
    let port: Network | null = null;
    return {
      start: async (identity, handlers) => {
        if (!this.life.isAlive) return;
        this.identity = identity;
        this.handlers = handlers;
        const { refusal } = handlers;
        handlers.refusal = (peer) => {
          this.met.add(peer.replica);
          return refusal.call(handlers, peer);
        };
        this.recognizes = (peer, address) =>
          handlers.recognizes?.({ ...peer, ...(address && { caller: { address, seeks: 0 } }) }) ?? true;
        this.port = { onInquiry: (inquiry) => handlers.onInquiry(inquiry), onCaller: () => {} };
        this.network = site.onPlaced(this.#machine, identity);
        site.rewire();
        port = this.network.port(identity.replica, this.life);
        await port.start(identity, handlers);
        port.setPeers(this.peers);
      },
      send: (to, message) => port?.send(to, message),
      setPeers: (peers) => {
        this.peers = peers;
        site.rewire();
        port?.setPeers(peers);
      },
      close: async () => {
        await port?.close();
        this.identity = null;
        this.port = null;
      },
    };
  }
}
