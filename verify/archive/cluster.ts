// A small cluster of any product's machine, which archives its log. Its states are in snapshots on its virtual disks,
// so a copy of those is a copy of the cluster.

import { PROTOCOL_VERSION } from "../../src/base/protocol-versions.js";
import { sleep } from "../../src/base/wait.js";
import { assignBackupTurns } from "../../src/library/node/backup/backup-turns.js";
import { ledgerOf } from "../../src/library/node/backup/ledger.js";
import type { BackupPlan } from "../../src/library/node/backup/plan.js";
import { embeddedBackups } from "../../src/library/node/embedded-backups.js";
import type { Replica } from "../../src/library/replica/replica.js";
import type { RestoreSource } from "../../src/library/replica/startup/restoring.js";
import { restore } from "../../src/library/replica/startup/restoring.js";
import { encodeMeta } from "../../src/library/replica/state/meta.js";
import { defaultConfig } from "../../src/paxos/cluster/genesis.js";
import { Sessions } from "../../src/paxos/cluster/sessions.js";
import type { PassingTime } from "../../src/testing/passing-time.js";
import { VirtualDisk } from "../../src/testing/virtual/disk.js";
import { VirtualHost } from "../../src/testing/virtual/host.js";
import type { Wire } from "../../src/testing/virtual/network.js";
import { SimNetwork, UNWATCHED } from "../../src/testing/virtual/network.js";
import { ProcessLife } from "../../src/testing/virtual/process-life.js";
import type { Dice } from "../dice.js";
import type { Machine } from "./past.js";
import { digestOfMachine, Past } from "./past.js";
import type { RewoundState, Subject } from "./rewinds.js";
import { bytesOf, chunksWith, type SimStore } from "./store.js";

const NO_META = encodeMeta({ sessions: new Sessions(), noted: null });

export interface World {
  readonly time: PassingTime;
  readonly dice: Dice;
  readonly store: SimStore;
  readonly subject: Subject;
  readonly plan: BackupPlan;
  readonly size: number;
  readonly mostHeldBytes: number;
  /** All that have been opened. The run closes them. */
  readonly machines: Machine[];
  tell(text: string): void;
  fail(error: unknown): void;
}

interface Process {
  readonly replica: Replica<unknown, unknown, unknown, unknown>;
  readonly backups: ReturnType<typeof embeddedBackups>;
}

/** `site` is where the cluster finds its members. */
export function archiveTo<C, R, Q, A>(
  store: SimStore,
  past: Past,
  replica: Replica<C, R, Q, A>,
  plan: BackupPlan,
  site = "site",
): Process["backups"] {
  assignBackupTurns(replica, replica.clock);
  const ledger = ledgerOf(replica, [{ host: site, port: 1 }]);
  return embeddedBackups(
    replica,
    plan,
    () => ({ dataDir: "", ledger }),
    undefined,
    store.mediumOf(past, replica.clock),
  );
}

export class ArchivingCluster {
  readonly past: Past;
  readonly ids: readonly number[];
  readonly disks: readonly VirtualDisk[];
  /** Those that run, by id. */
  readonly processes = new Map<number, Process>();
  /** How far it has come in the list of commands. */
  proposed = 0;
  readonly #world: World;
  readonly #site: string;
  readonly #backup: RewoundState | null;
  readonly #network: SimNetwork;
  readonly #hosts: readonly VirtualHost[];

  /** It starts from `backup`, if there is one. */
  constructor(world: World, past: Past, site: string, backup: RewoundState | null = null) {
    const { time, dice, size } = world;
    this.#world = world;
    this.past = past;
    this.#site = site;
    this.#backup = backup;
    this.ids = Array.from({ length: size }, (_, i) => i + 1);
    this.#network = new SimNetwork(time.queue, dice, this.ids, UNWATCHED, false);
    this.#hosts = this.ids.map((id) => new VirtualHost(id, this.#network, dice));
    this.disks = this.ids.map(() => new VirtualDisk(time.queue, dice));
  }

  /** Like snapshots of all volumes at one instant. The copy does not run yet. */
  copy(site = this.#site): ArchivingCluster {
    const past = new Past(`a copy at ${site}`, this.past, site === this.#site);
    const copy = new ArchivingCluster(this.#world, past, site, this.#backup);
    for (const [i, { memory }] of this.disks.entries())
      for (const name of memory.names()) copy.disks[i]!.memory.put(name, memory.bytesOf(name));
    return copy;
  }

  get serving(): Process["replica"][] {
    return [...this.processes.values()].map(({ replica }) => replica).filter(({ isReadable }) => isReadable);
  }

  /** Starts those that do not run. */
  async start(): Promise<void> {
    for (const id of this.ids.filter((each) => !this.processes.has(each))) await this.#start(id);
  }

  async #start(id: number): Promise<void> {
    const { time, dice, store, subject, plan, mostHeldBytes, machines, tell, fail } = this.#world;
    const inner = await inNoTime(time, subject.open());
    machines.push(inner);
    const life = new ProcessLife(time.queue, dice);
    life.awaited = 1;
    const machine = withoutStore(inner, (work) => inNoTime(time, work, life));
    this.past.follow(machine, () => time.wallNow());
    const disk = this.disks[id - 1]!.view(life);
    const cluster = defaultConfig(
      "archive",
      this.ids.map((each) => ({ id: each, address: `replica-${each}:1` })),
    );
    const log = (_: object, text: string): void => tell(`${this.past.name}, ${id}: ${text}`);
    const replica = this.#hosts[id - 1]!.boot(life, {
      cluster,
      openStorage: async (prepare) => {
        const options = {
          id,
          cluster,
          now: life.wallNow(),
          randomHex: dice.hex,
          openMachine: async () => machine,
        };
        if (this.#backup !== null) await restore(disk, restoreSourceOf(this.#backup), options);
        await prepare(disk);
        return { disk, machine, release: async () => {} };
      },
      logger: { info: log, warn: log, error: log },
      archivesLog: true,
      heartbeatMs: 300,
      electionMs: 1500,
      segmentBytes: 4096,
      tailBytes: 0,
      mostHeldBytes,
    });
    this.processes.set(id, { replica, backups: archiveTo(store, this.past, replica, plan, this.#site) });
    void replica.crashed.then((error) => life.isAlive && fail(error));
    replica.start();
    await replica.started();
  }

  crash(ids: readonly number[] = this.ids): void {
    for (const id of ids) {
      this.#hosts[id - 1]!.halt();
      this.disks[id - 1]!.endProcess();
      this.disks[id - 1]!.losePower();
      this.processes.delete(id);
    }
  }

  async close(id: number): Promise<void> {
    const { replica, backups } = this.processes.get(id)!;
    await Promise.all([backups.stop(), replica.close()]);
    this.crash([id]);
  }

  /** Changes the links between one replica and the others. */
  setLinks(id: number, wire: Partial<Wire>): void {
    for (const other of this.ids.filter((each) => each !== id)) {
      Object.assign(this.#network.wire(id, other), wire);
      Object.assign(this.#network.wire(other, id), wire);
    }
    this.#network.changed();
  }
}

/**
 * Time stands still during real `work`, so a seed always gives the same run. Only a `life` that lasts hears its end.
 */
export function inNoTime<T>(time: PassingTime, work: Promise<T>, life: ProcessLife = time): Promise<T> {
  time.standStill(Promise.allSettled([work]));
  return sleep(life, 1).then(() => work);
}

function restoreSourceOf({ slot, state }: RewoundState): RestoreSource {
  return {
    path: "backup",
    slot,
    sum: "ab".repeat(32),
    check: async () => {},
    state: () => chunksWith(state),
  };
}

/** The replica saves the state of this machine in its own snapshots. Its commands are encoded already. */
function withoutStore(inner: Machine, hold: <T>(work: Promise<T>) => Promise<T>): Machine {
  const { durable } = inner;
  let lastSlot = 1;
  const copy = async (): Promise<Uint8Array> => {
    if (durable?.snapshotsLastCommit === true) await durable.commit(lastSlot, NO_META);
    return bytesOf(inner.snapshot(PROTOCOL_VERSION));
  };
  durable?.useProtocol?.(PROTOCOL_VERSION);
  return {
    sharesNothing: true,
    encode: (bytes: Uint8Array) => bytes,
    decode: (bytes) => bytes,
    apply(bytes: Uint8Array, slot) {
      lastSlot = slot;
      inner.apply(inner.decode(bytes.slice()), slot);
    },
    query: () => {},
    digest: () => digestOfMachine(inner),
    snapshot() {
      const copied = hold(copy());
      return (async function* () {
        yield await copied;
      })();
    },
    restore: async (chunks) => hold(inner.restore(chunksWith(await bytesOf(chunks)), NO_META)),
  };
}
