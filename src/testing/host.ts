// One replica of a simulated cluster: the real one, on a disk, a network and a clock in virtual time. Its disk survives
// the crashes.
import { Histogram } from "../base/histogram.js";
import { Random } from "../base/random.js";
import { embed } from "../library/api/embed.js";
import type { ReplicaOf } from "../library/api/named.js";
import { type Elsewhere, elsewhere, withClock } from "../library/machine/another-time.js";
import type { Replica } from "../library/replica/replica.js";
import { nodeOf } from "../objects/node/object-node.js";
import type { ObjectMachine } from "../objects/object-machine.js";
import type { ClusterConfig } from "../paxos/cluster/genesis.js";
import { Paxos } from "../paxos/paxos.js";
import { DurableLife } from "./durable-life.js";
import type { Executions } from "./executions.js";
import { handleOf } from "./handle.js";
import type { LeaderRuns } from "./leader-runs.js";
import { type Files, MachineFolder, NO_FILES } from "./machine-folder.js";
import { type ObjectProgram, objectsIn, type Program } from "./object-program.js";
import type { Call, PassingTime } from "./passing-time.js";
import type { Recorder } from "./recorder.js";
import type { MakeMachine, SomeMachine } from "./some-machine.js";
import { VirtualDisk } from "./virtual/disk.js";
import { VirtualHost } from "./virtual/host.js";
import type { SimNetwork } from "./virtual/network.js";
import { EPOCH, ProcessLife } from "./virtual/process-life.js";

/** Gets each life of a replica with all its methods, to build on it as a product does. */
export type OnStart = (id: number, replica: Replica<unknown, unknown, unknown, unknown>) => void;

export interface HostOptions {
  readonly id: number;
  readonly cluster: ClusterConfig;
  readonly machine: Program;
  readonly time: PassingTime;
  readonly network: SimNetwork;
  readonly random: Random;
  readonly executions: Executions;
  /** Null, unless the run is recorded. */
  readonly recorder: Recorder | null;
  readonly runs: LeaderRuns;
  readonly onStart: OnStart | undefined;
  /** Lets time pass until the replica has answered. */
  until(running: Running, answer: Promise<unknown>, call: Call): Promise<unknown>;
}

/** Files are small, so that short tests have snapshots, too. */
const SIZES = { segmentBytes: 8192, tailBytes: 8192, snapshotBytes: 2048 };

/** In `apply`, the clock of each life of a replica is this much ahead or behind: another hour, day and year. */
const APART_MS = 400 * 86_400_000 + 7 * 3_600_000 + 13 * 60_000 + 17_123;
/** How much the clocks of two replicas differ at most. */
const SKEW_MS = 10;

/** A replica from its start to its end. */
export interface Running {
  readonly process: ProcessLife;
  /** With objects, it is a node. */
  readonly replica: ReplicaOf<SomeMachine>;
  /** Null until it is open. */
  machine: SomeMachine | null;
}

/** The machines that have been in use; each contains the state of one replica. */
const used = new WeakSet<object>();

export class Host {
  readonly id: number;
  readonly #options: HostOptions;
  readonly #host: VirtualHost;
  readonly #disk: VirtualDisk;
  /** Those of a durable machine that survive a crash. */
  #files: Files = NO_FILES;
  #life: DurableLife | null = null;
  #starts = 0;
  #jumpedMs = 0;
  #wake = (): void => {};
  /** Null while it is down. */
  running: Running | null = null;
  /** The program that it starts with the next time. */
  program: Program;

  constructor(options: HostOptions) {
    this.id = options.id;
    this.#options = options;
    this.program = options.machine;
    this.#host = new VirtualHost(options.id, options.network, options.random);
    this.#disk = new VirtualDisk(options.time.queue, options.random);
  }

  start(): Running {
    const { cluster, time, random, recorder } = this.#options;
    const { queue } = time;
    this.#starts += 1;
    const reading = queue.now + random.below(SKEW_MS);
    const process = new ProcessLife(queue, new Random(random.below(2 ** 32)), 1, reading);
    process.wallAhead = this.#jumpedMs;
    const { program } = this;
    // A node needs its objects before they are opened.
    const made = "make" in program ? this.#makeObjects(program, process, () => running) : null;
    const make = made === null ? (program as MakeMachine) : () => made;
    const engine = this.#host.boot(process, {
      cluster,
      openStorage: async (prepare) => {
        const disk = this.#disk.view(process);
        await prepare(disk);
        const faults: string[] = [];
        const machine = await this.#openMachine(make, process, (fault) => faults.push(fault));
        running.machine = machine;
        return { disk, machine, faults, release: async () => {} };
      },
      makeCore: (options) => recorder?.makeCore(options) ?? new Paxos(options),
      ...SIZES,
    });
    engine.start();
    this.#options.onStart?.(this.id, engine as never);
    const measurements = () => ({ logSyncs: new Histogram([]), peers: [] });
    const replica =
      made === null
        ? embed(engine, { measurements })
        : nodeOf(engine as never, made.objects, { measurements });
    const running: Running = { process, replica: replica as Running["replica"], machine: null };
    this.#wake = () => engine.waiters.wake();
    this.running = running;
    return running;
  }

  #makeObjects(program: ObjectProgram, process: ProcessLife, running: () => Running): ObjectMachine {
    const { id, time, random, runs, until } = this.#options;
    const chance = new Random(random.below(2 ** 32));
    const machine = program.make(id + this.#starts, {
      time,
      onNode: withClock(
        () => process.wallNow(),
        () => chance.next(),
      ),
      handleOf: (part) => handleOf(part, id, (answer, call) => until(running(), answer, call)),
    });
    runs.watch(machine.objects);
    return machine;
  }

  /** Sets the time of day ahead. */
  jump(ms: number): void {
    this.#jumpedMs += ms;
    if (this.running === null) return;
    this.running.process.wallAhead += ms;
    // By itself, a leader notices within a second, when the commands that should race with the alarms are over.
    this.#wake();
  }

  async #openMachine(
    make: MakeMachine,
    process: ProcessLife,
    tell: (fault: string) => void,
  ): Promise<SomeMachine> {
    const { id, time, executions } = this.#options;
    const { queue } = time;
    const folder = new MachineFolder(this.#files);
    const onSynced = (files: Files) => {
      this.#files = files;
    };
    const life = new DurableLife({ time, process, folder, onSynced });
    this.#life = life;
    const machine = await folder.open(make, tell, life);
    if (used.has(machine)) {
      throw new TypeError(
        "machine has returned the same state machine twice: it must make a new one each time, because a machine " +
          "contains the state of one replica",
      );
    }
    used.add(machine);
    const onUse = () => {
      queue.isStirred = true;
    };
    // With objects, `apply` runs nothing of the program.
    executions.watch(machine, id, objectsIn(machine) === null ? this.#elsewhere() : (run) => run(), onUse);
    return machine;
  }

  #elsewhere(): Elsewhere {
    const { id, time, random } = this.#options;
    const apart = (this.#starts % 2 === 0 ? -1 : 1) * (id + 3 * this.#starts) * APART_MS;
    const chance = new Random(random.below(2 ** 32));
    return elsewhere(
      () => EPOCH + apart + Math.floor(time.queue.now),
      () => chance.next(),
      id,
    );
  }

  /** The power fails. */
  crash(): void {
    this.#life?.losePower(this.#options.random);
    this.#end();
    this.#disk.losePower();
  }

  /** The process ends. */
  end(): void {
    this.#end();
    this.#disk.endProcess();
  }

  #end(): void {
    this.#host.halt();
    this.#life?.end();
    this.#life = null;
    this.running = null;
  }
}
