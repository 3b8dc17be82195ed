// A member of the key-value cluster: its replica, its store, etcd's API on top, and the work that they need done in the
// background.

import { isForeseen } from "../../base/thrown.js";
import {
  checkReplica,
  diskTimes,
  type Logger,
  type OwnOptions,
  type ReplicaOptions,
  type StartedReplica,
  startReplica,
} from "../../library/for-products/replicas.js";
import { type BackupPlan, ScheduledBackups } from "../../library/for-products/storage.js";
import { type ApiOptions, type AuthOptions, type EtcdApi, startEtcdApi } from "../etcd/api.js";
import type { KvReplica } from "../etcd/calls/kv-replica.js";
import { AlarmBoard } from "../etcd/services/alarm-board.js";
import { LeaseTimes } from "../kv/expiry/lease-times.js";
import type { KvMachine } from "../kv/machine.js";
import type { KvAnswer, KvCommand, KvQuery, KvResult } from "../kv/state/commands.js";
import { serverWording } from "../wording.js";
import { startAutoCompaction } from "./auto-compaction.js";
import type { CompactionRule } from "./compaction-schedule.js";
import { Defragmenter } from "./defragmenter.js";
import type { Listener, MemberHost } from "./host.js";
import { MemberNames, type ReplicaFields } from "./member-names.js";
import { MemoryWatch } from "./memory-watch.js";

const LEASE_CHECKPOINT_MS = 5_000;
/** How long readiness waits for the list of members. With full disks it may not change, but reads are served. */
export const LISTED_MS = 3_000;

export interface MemberPlan
  extends Pick<
    ApiOptions,
    "name" | "electionMs" | "maxRequestBytes" | "watchProgressMs" | "limitFlags" | "members"
  > {
  readonly dataDir: string;
  /** Its place in the cluster, and how it talks to the others. */
  readonly replica: Omit<ReplicaOptions<never>, "dataDir" | "electionMs" | "machine" | "logger">;
  readonly ownOptions: Omit<OwnOptions, "platform" | "acknowledged" | "wording">;
  /** For the log: where it listens for other members. */
  readonly peerPlaces: string;
  auth(clusterId: string): AuthOptions;
  readonly hasLeaseCheckpoints: boolean;
  /** Null: no automatic compaction. */
  readonly compaction: CompactionRule | null;
  /** Null: no scheduled backups. */
  readonly backups: BackupPlan | null;
}

export class Member {
  readonly replica: KvReplica;
  /** Undefined for a witness, and until it has started. */
  store: KvMachine | undefined;
  readonly #started: StartedReplica<KvCommand, KvResult, KvQuery, KvAnswer>;
  readonly #plan: MemberPlan;
  readonly #host: MemberHost;
  readonly #logger: Logger;
  readonly #names: MemberNames;
  readonly #commits = diskTimes();
  /** What must be stopped besides the replica. */
  readonly #parts: { stop(): unknown }[] = [];
  /** Warnings that wait for the start to succeed. Null: it has. */
  #early: (() => void)[] | null = [];
  #api: EtcdApi | undefined;
  #listener: Listener | undefined;

  /** Begins to open the data directory. Throws a `TypeError` if an option of the replica is invalid. */
  constructor(plan: MemberPlan, host: MemberHost, logger: Logger) {
    this.#plan = plan;
    this.#host = host;
    this.#logger = logger;
    this.#names = new MemberNames(plan.name, () => this.replica);
    const acknowledged = (): string | null => writesOf(this.store);
    const checked = checkReplica(
      {
        ...plan.ownOptions,
        platform: host.platform,
        acknowledged,
        needsTime: true,
        archivesLog: plan.backups?.logEveryMs !== undefined,
        wording: serverWording(this.#names),
      },
      {
        ...plan.replica,
        dataDir: plan.dataDir,
        electionMs: plan.electionMs,
        logger: this.#replicaLogger(),
        machine: async (dataDir, tell) => {
          const isAlone = this.replica.status().members.length === 1;
          const onCommitted = (ms: number): void => this.#commits.observe(ms / 1000);
          this.store = await host.openStore(dataDir, { isAlone, tell, onCommitted });
          return this.store;
        },
      },
    );
    this.#started = startReplica(checked);
    this.replica = this.#started.replica;
  }

  /** Errors that prevent the start or stop the replica are reported only once, as the reason for exiting. */
  #replicaLogger(): Logger {
    const log = (level: keyof Logger, fields: ReplicaFields, text: string): void =>
      this.#logger[level](this.#names.fields(fields), text);
    return {
      info: (fields, text) => log("info", fields, text),
      warn: ({ code, ...fields }: ReplicaFields, text) => {
        if (code === "STOPPED") return;
        const mayWait = this.#plan.replica.discover !== undefined || this.replica.status().isOutOfSpace;
        if (this.#early === null || mayWait) log("warn", fields, text);
        else this.#early.push(() => log("warn", fields, text));
      },
      error: (fields, text) =>
        this.#early === null && !isForeseen(this.replica.failure) && log("error", fields, text),
    };
  }

  /**
   * Resolves with true when the member listens, with or without a quorum. It is closed if `stop` comes first, and if
   * this rejects.
   */
  async start(stop: Promise<unknown>, beforeServing?: () => Promise<void>): Promise<boolean> {
    let hasStarted = false;
    try {
      // On a full disk it waits until there is space or it is stopped.
      if (await Promise.race([this.replica.started().then(() => false), stop.then(() => true)])) return false;
      for (const tell of this.#early!) tell();
      this.#early = null;
      await beforeServing?.();
      await this.#serve();
      hasStarted = true;
      return true;
    } finally {
      if (!hasStarted) await this.close();
    }
  }

  /** Resolves when there is a leader and the member can serve requests. */
  async ready(): Promise<void> {
    await this.replica.ready();
    if (this.#api === undefined) return;
    await this.#api.limitsEntered();
    await this.#untilListed();
    // Meanwhile it may have lost its leader or its state.
    await this.replica.ready();
  }

  /** Clients take their endpoints from the list of members, which still has the URLs of the last run, or none. */
  #untilListed(): Promise<void> {
    const { replica } = this;
    const { clientUrls } = this.#plan.replica;
    const peerUrls = this.#plan.ownOptions.keepsUrl ? undefined : this.#plan.replica.peerUrls;
    const shows = (listed: readonly string[] | undefined, own: readonly string[] | undefined): boolean =>
      own === undefined || String(listed) === String(own);
    const isListed = (): boolean => {
      const own = replica.members().find(({ id }) => id === replica.options.id);
      return shows(own?.clientUrls, clientUrls) && shows(own?.peerUrls, peerUrls);
    };
    const at = this.#host.platform.clock.now() + LISTED_MS;
    return replica.waiters.until(() => !replica.isOpen || isListed(), { at });
  }

  /** The client port closes first, because its last calls need all the rest. */
  async close(): Promise<void> {
    await this.#listener?.close();
    await Promise.all([...this.#parts.splice(0).map((part) => part.stop()), this.replica.close()]);
  }

  /** The part is stopped when the member closes. */
  keep<Part extends { stop(): unknown }>(part: Part): Part {
    this.#parts.push(part);
    return part;
  }

  async #serve(): Promise<void> {
    const { replica, store } = this;
    const plan = this.#plan;
    const host = this.#host;
    const logger = this.#logger;
    const { clock, randomHex } = host.platform;
    const { id, clusterId } = replica.status();
    const ids = { clusterId, memberId: this.#names.idOf(id) };
    if (store === undefined) {
      this.keep(new AlarmBoard(replica, clock));
      this.#listener = await host.listenAsWitness?.(replica);
      logger.info(
        ids,
        `listening for members on ${plan.peerPlaces}; this member is a witness, and serves no clients`,
      );
      return;
    }
    const timeoutMs = 5_000 + 2 * plan.electionMs;
    const checkpointMs = plan.hasLeaseCheckpoints ? LEASE_CHECKPOINT_MS : undefined;
    const defragmenter = this.keep(this.#defragmenterOf(store));
    const memory = this.keep(new MemoryWatch(logger, host.memory, clock, () => store.isMigrating));
    this.#api = startEtcdApi({
      ...plan,
      clock,
      randomHex,
      passwords: host.passwords,
      clusterId,
      memory,
      auth: plan.auth(clusterId),
      replica,
      measurements: this.#started.measurements,
      watches: store.watches,
      access: store.access,
      sizes: store.sizes,
      leases: this.keep(new LeaseTimes({ replica, state: store, clock, timeoutMs, checkpointMs })),
      backups: plan.backups === null ? undefined : this.keep(this.#backupsOf(store, plan.backups)),
      disk: {
        commits: this.#commits,
        room: host.storeRoom,
        compacted: () => defragmenter.compacted(),
        defragment: () => defragmenter.run(),
      },
      onLimitNotice: (level, text) => logger[level]({}, text),
      onBug: (error, path) => logger.error({ error }, `${path} failed`),
    });
    const listener = await host.listen(this.#api, memory.bytesForCalls(plan.maxRequestBytes));
    this.#listener = listener;
    logger.info(
      ids,
      `listening for clients on ${listener.addresses.join(", ")} and for members on ${plan.peerPlaces}`,
    );
    if (plan.compaction !== null)
      this.keep({ stop: startAutoCompaction(plan.compaction, replica, clock, logger, store.access) });
  }

  #defragmenterOf(store: KvMachine): Defragmenter {
    const logger = this.#logger;
    return new Defragmenter({
      state: store,
      clock: this.#host.platform.clock,
      isOutOfSpace: () => this.replica.status().isOutOfSpace,
      usage: async () => ({ inUse: store.bytesInUse, onDisk: await this.#host.storeBytesOnDisk() }),
      onDone: (bytesBefore, bytesAfter) => logger.info({ bytesBefore, bytesAfter }, "defragmented the store"),
      onFailed: (error) => logger.warn({}, `could not defragment the store: ${(error as Error).message}`),
    });
  }

  #backupsOf(store: KvMachine, plan: BackupPlan): ScheduledBackups {
    const { replica } = this;
    const { dataDir } = this.#plan;
    return new ScheduledBackups(plan, {
      replica,
      clock: this.#host.platform.clock,
      logger: this.#logger,
      migration: () => store.limits.state.migration,
      directory: () => {
        const { id, clusterId } = replica.status();
        const diskIds = replica.firstDiskIds;
        const ledger = this.#started.backupLedger;
        return (
          diskIds && this.#host.backupDirectory(plan, { clusterId, diskIds, replica: id, dataDir, ledger })
        );
      },
    });
  }
}

/** An empty store has revision 1, and a witness has no store. */
function writesOf(store: KvMachine | undefined): string | null {
  const revision = store?.revision ?? 1;
  return revision === 1 ? null : `the writes up to revision ${revision}`;
}
