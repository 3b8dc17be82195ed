// A machine of the shared world that runs the database replica that we ship. Log and pages share its disk, and so its
// space and its power failures.
import type { PageSizes } from "../../../src/database/blocks/sizes.js";
import type { Setup, SqlOptions } from "../../../src/database/border/setup.js";
import { SharedState } from "../../../src/database/border/shared-state.js";
import { MemoryBudget } from "../../../src/database/engine/memory-budget.js";
import { sqliteModule } from "../../../src/database/engine/sqlite-module.js";
import { checkReplicaOptions, splitOptions } from "../../../src/database/program/options.js";
import { PageMachine } from "../../../src/database/replica/pages/machine.js";
import type { Pages } from "../../../src/database/replica/pages/pages.js";
import type { DatabasePlatform } from "../../../src/database/replica/platform.js";
import { runReplica } from "../../../src/database/replica/run-replica.js";
import type { Sessions } from "../../../src/database/replica/sessions/sessions.js";
import type { ThreadPlatform } from "../../../src/database/replica/workers/port.js";
import { SimulatedThreads } from "../../../src/database/replica/workers/threads-for-tests.js";
import type { BackupMedium } from "../../../src/library/node/backup/medium.js";
import type { BackupPlan } from "../../../src/library/node/backup/plan.js";
import { REPLICA_SIZES } from "../../../src/library/replica/sizes.js";
import type { RestoreSource } from "../../../src/library/replica/startup/restoring.js";
import type { ChannelEnd } from "../../../src/library/threads/thread-port.js";
import type { Paxos } from "../../../src/paxos/paxos.js";
import type { ServiceLimits } from "../../../src/sql/hrana/service.js";
import type { ProcessLife } from "../../../src/testing/virtual/process-life.js";
import { LOG_SIZES, NO_INSPECTOR, type PageLife } from "../../../test/support/page-cluster.js";
import { MemoryPageDisk } from "../../../test/support/page-disk.js";
import { withMoreEarlyVotes } from "../../sizes.js";
import { Machine, TOKEN } from "../../world/machine.js";
import { Process } from "../../world/process.js";
import type { Site } from "../../world/site.js";

/** Short, so that an outcome becomes unknown without a long wait. */
export const REQUEST_TIMEOUT_MS = 2000;
const NO_PROGRAM: ChannelEnd = { on: () => {}, postMessage: () => {} };

/** What all replicas of a cluster are started with. */
export interface Deployment {
  readonly sizes: PageSizes;
  /** The largest answer to a replica that catches up. By default, it has the real size. */
  readonly catchUpBytes?: number | undefined;
  readonly backups?: { readonly plan: BackupPlan; mediumOf(life: ProcessLife): BackupMedium } | undefined;
  /** Gets each replica's copy of an imported file, in place of the engine. */
  inspect?(bytes: Uint8Array): Promise<void>;
}

/** What the program gives its replica. Without any of it, the replica runs beside a program that makes no calls. */
export interface ProgramParts {
  readonly sql?: Partial<SqlOptions>;
  readonly limits?: ServiceLimits;
  readonly end?: ChannelEnd;
  readonly shared?: SharedState;
  /** What the program's monotonic clock shows now. */
  readonly now?: number;
  threads?(pages: Pages): ThreadPlatform;
}

export interface DatabaseLife extends PageLife {
  readonly sessions: Sessions;
}

/** A process that has just begun. */
export interface NewProcess extends Pick<PageLife, "id" | "isWitness" | "process" | "ended"> {
  runReplica(program?: ProgramParts): DatabaseLife;
}

type ReplicaOptions = Partial<Parameters<typeof checkReplicaOptions>[0]>;

export class DatabaseMachine extends Machine {
  /** It counts the machines of a run, and is not the id of its replica. */
  readonly number: number;
  readonly #site: Site;
  readonly #deployment: Deployment;
  isWitness: boolean;
  /** The option `restore`, which it keeps at every restart. */
  restore: RestoreSource | null = null;
  /** The latest, which may have ended. Null before the first start. */
  life: DatabaseLife | null = null;
  /** The latest, which may be that of an earlier life. */
  core: Paxos | null = null;
  /** Runs the replica in each new process. */
  launch = (process: NewProcess): DatabaseLife => process.runReplica();
  /** The replica has found its files damaged as it opened them. */
  onDamage = (fault: string): void => this.#site.log.violate(`staysWell: ${this.name}: ${fault}`);
  #onEnd = (): void => {};

  constructor(
    site: Site,
    deployment: Deployment,
    number: number,
    name: string,
    address = site.freeAddress(),
  ) {
    super(site, name, address, site.settings.versions[1]);
    this.number = number;
    this.#site = site;
    this.#deployment = deployment;
    this.isWitness = name === site.settings.witness;
  }

  override start(): void {
    if (this.process !== null) return;
    this.tell(`* starts with protocol version ${this.version}`);
    const { priority: _priority, peerUrls: _peerUrls, ...options } = this.replicaPlan().replica;
    this.life = this.launch(this.#newProcess(options, this.restore));
  }

  /** What `synod sql restore` does: a replica without a port starts from the file, and is closed. */
  async restoreAlone(source: RestoreSource): Promise<void> {
    this.tell(`* restores ${source.path}`);
    const { replica } = this.#newProcess({ token: TOKEN }, source).runReplica();
    await replica.ready();
    await replica.close();
    this.stop(false);
  }

  #newProcess(options: ReplicaOptions, restore: RestoreSource | null): NewProcess {
    const process = new Process(this.#site, this);
    this.process = process;
    // Otherwise its promises could go on while it is paused.
    process.life.awaited = 1;
    const ended = new Promise<void>((resolve) => {
      this.#onEnd = resolve;
    });
    const started = { id: this.number, isWitness: this.isWitness, process: process.life, ended };
    return {
      ...started,
      runReplica: (program = {}) => {
        const disk = new MemoryPageDisk(this.disk.memory, process.life);
        const machine = this.#pageMachine(disk);
        const setup = this.#setup(options, restore, { now: process.life.now(), ...program });
        const platform = this.#platform(process, machine, program);
        const { replica, sessions } = runReplica(setup, program.end ?? NO_PROGRAM, {}, platform);
        return { ...started, disk, machine, replica, sessions, pages: sessions.context.pages };
      },
    };
  }

  #pageMachine(disk: MemoryPageDisk): PageMachine {
    const { sizes, inspect } = this.#deployment;
    const adopt = async (path: string): Promise<void> => inspect?.(this.disk.memory.bytesOf(path));
    return new PageMachine({ openDisk: async () => disk, sizes, inspector: { ...NO_INSPECTOR, adopt } });
  }

  /** As `openDatabase` makes it. Only a file that is not on a real disk has to bypass the options. */
  #setup(
    options: ReplicaOptions,
    restore: RestoreSource | null,
    program: ProgramParts & { now: number },
  ): Setup {
    const { sql, rest } = splitOptions({
      ...options,
      ...program.sql,
      dataDir: this.name,
      heartbeatMs: 50,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
    });
    const checked = checkReplicaOptions(rest);
    const backupPlan = checked.isLone ? null : (this.#deployment.backups?.plan ?? null);
    return {
      ...checked,
      replica: { ...checked.replica, restore, backupPlan },
      sql,
      module: sqliteModule(),
      hasLogger: false,
      clock: { now: program.now, fakedWallNow: null },
      words: (program.shared ?? new SharedState()).words,
      budget: new MemoryBudget(Number.POSITIVE_INFINITY).shared,
    };
  }

  #platform(process: Process, machine: PageMachine, { limits, threads }: ProgramParts): DatabasePlatform {
    const { sizes, backups, catchUpBytes = REPLICA_SIZES.catchUpBytes } = this.#deployment;
    const { life } = process;
    const openMachine = async (): Promise<PageMachine> => {
      await machine.durable.openIn({ dataDir: "", mustSync: true, tell: (fault) => this.onDamage(fault) });
      return machine;
    };
    return {
      ofReplica: { ...process.host().platform, backupMedium: backups?.mediumOf(life) },
      limits,
      storedParts: () => ({
        own: {
          ...LOG_SIZES,
          sizes: withMoreEarlyVotes({ ...REPLICA_SIZES, catchUpBytes }, this.number),
          checksReplay: true,
          knownVersion: this.version,
          onCore: (core) => {
            this.core = core;
          },
        },
        machine: openMachine,
      }),
      threads:
        threads ??
        ((pages) => new SimulatedThreads({ clock: life, random: this.dice.fork("engine"), pages, sizes })),
      // It looks at a real directory, and only raises an alarm.
      watchRoom: async () => {},
    };
  }

  override stop(losesPower: boolean): void {
    super.stop(losesPower);
    this.#onEnd();
  }
}
