// Copies etcd to the new cluster and keeps the copy up to date: from a watch, or from a snapshot if etcd no longer has
// the revisions for that. Rule: the new cluster has every revision of etcd since its last compaction, under its number.
import { setTimeout as sleep } from "node:timers/promises";
import type { EtcdSnapshot } from "../../../server/backup/etcd-snapshot.js";
import { stepWith } from "../../../server/backup/history.js";
import { ONLY_COMPACTS } from "../../../server/kv/requests/migration.js";
import { FIRST_REVISION } from "../../../server/kv/state/mvcc-store.js";
import { AuthDefinition } from "../../../transport/proto/gen/auth.js";
import type { KeyValue } from "../../../transport/proto/gen/kv.js";
import { MigrationDefinition } from "../../../transport/proto/gen/migration.js";
import { CommandFailed } from "../../failures.js";
import type { Stage } from "../../format/stage-line.js";
import type { EtcdSide } from "./etcd-side.js";
import { SideFailed, ZERO } from "./side.js";
import type { SynodSide } from "./synod-side.js";

/** Changes are collected for so long between two steps. */
const STEP_MS = 20;
/** How often etcd is asked for its revision and its compaction. */
const LOOK_MS = 250;
const RETRY_MS = 200;
/** The watch is not read while so much of it waits to be sent. */
const MAX_WAITING_BYTES = 16 << 20;
const FULL =
  "the new cluster has reached its quota, or its disks are full. Raise the quota (synod limits set quota-backend-bytes BYTES) " +
  "or free disk space, or compact etcd if its history takes the room. Then run this command again";

export interface MigrationPorts {
  readonly etcd: EtcdSide;
  readonly synod: SynodSide;
  readonly show: (stage: Stage) => void;
  readonly warn: (text: string) => void;
  /** Aborted when the command is interrupted. */
  readonly signal: AbortSignal;
}

/** How the copy stands. */
export interface Standing {
  readonly revision: number;
  /** In revisions. */
  readonly behind: number;
  /** It has everything that etcd has, or had at the last look. */
  readonly hasCaughtUp: boolean;
  /** How long the watch has shown no put, and the key of the last one. */
  readonly quietMs: number;
  readonly lastKey: Uint8Array | null;
}

export class Migration {
  readonly ports: MigrationPorts;
  #compactRevision = 0;
  #hasWarned = false;
  /** The last compaction with which this command has made room. */
  #freedUpTo = 0;

  constructor(ports: MigrationPorts) {
    this.ports = ports;
  }

  get isDone(): boolean {
    return this.ports.synod.progress.isDone;
  }

  /** Checks both clusters, and closes the new one to writes. Fails at once if either cannot be reached. */
  async begin(): Promise<void> {
    const { etcd, synod } = this.ports;
    const { source, revision, isDone } = await synod.refresh();
    synod.source = (await etcd.header()).clusterId;
    if (isDone && source === synod.source) {
      if (await etcd.isFrozen()) return;
      throw new CommandFailed(
        "an earlier cutover has opened the new cluster, but etcd takes writes again, so the two may differ; to migrate again, start the new cluster with new data directories",
      );
    }
    if (isDone || (source !== synod.source && revision > FIRST_REVISION)) {
      const what =
        source === 0n ? `is at revision ${revision}` : `has the data of etcd ${source.toString(16)}`;
      throw new CommandFailed(
        `the new cluster must be empty, but ${what}; start its members with new data directories`,
      );
    }
    if ((await etcd.askIfKnown(MigrationDefinition, MigrationDefinition.methods.progress, {})) !== null)
      throw new CommandFailed("--from names a cluster of Synod; to copy one, use snapshot save and restore");
    // Like a snapshot, this needs the role root.
    await etcd.ask(AuthDefinition, AuthDefinition.methods.userList, {});
    if (source === synod.source) return;
    await this.persist(() => synod.send(stepWith({ after: revision, revision })));
  }

  /** Repeats `work` as long as its failures may pass, or until `deadline`, a time of `performance.now`. */
  async persist<T>(work: () => Promise<T>, deadline = Number.POSITIVE_INFINITY): Promise<T> {
    const { show, signal } = this.ports;
    for (;;) {
      signal.throwIfAborted();
      try {
        return await work();
      } catch (error) {
        if (error instanceof SideFailed && error.isFull) {
          await this.#makeRoom(deadline);
          continue;
        }
        if (!(error instanceof SideFailed && error.isPassing) || performance.now() > deadline) throw error;
        show({ text: `waiting for ${error.message}` });
        await sleep(RETRY_MS);
      }
    }
  }

  /** A full cluster refuses changes, so this sends only etcd's latest compaction. Throws if it was sent before. */
  async #makeRoom(deadline: number): Promise<void> {
    const { etcd, synod } = this.ports;
    const compacted = await this.persist(() => etcd.compactRevision(0), deadline);
    const compactRevision = Math.min(compacted, synod.progress.revision);
    if (compactRevision <= this.#freedUpTo) throw new CommandFailed(FULL);
    this.#freedUpTo = compactRevision;
    await this.persist(() => synod.send(stepWith({ after: ONLY_COMPACTS, compactRevision })), deadline);
  }

  /** Goes on until `isEnough` returns true, or another command has ended the migration. */
  async follow(isEnough: (standing: Standing) => boolean, deadline?: number): Promise<void> {
    const { synod } = this.ports;
    await this.persist(async () => {
      const { revision } = await synod.refresh();
      if (revision === FIRST_REVISION && !this.isDone) await this.copySnapshot(deadline);
      while (!(await this.#watch(isEnough))) await this.copySnapshot(deadline);
    }, deadline);
  }

  /** Returns the snapshot, whose changes can no longer be read. */
  copySnapshot(deadline?: number): Promise<EtcdSnapshot> {
    const { etcd, synod, show } = this.ports;
    const onProgress = (percent: number): void => show({ text: "reading a snapshot of etcd", percent });
    return etcd.withSnapshot(onProgress, async (snapshot) => {
      await this.#warnIfExposed(snapshot);
      this.#compactRevision = Math.max(this.#compactRevision, snapshot.compactRevision);
      let count = 0;
      const changes = function* (): Generator<KeyValue> {
        count = 0;
        for (const change of snapshot.changes()) {
          count += 1;
          yield change;
        }
      };
      const onStep = (): void =>
        show({ text: "copying it", percent: Math.floor((100 * count) / Math.max(1, snapshot.records)) });
      await this.persist(async () => {
        await synod.refresh();
        await synod.copy({ ...snapshot, changes }, onStep);
      }, deadline);
      return snapshot;
    });
  }

  async #warnIfExposed({ needsLogin }: EtcdSnapshot): Promise<void> {
    const { synod, warn } = this.ports;
    if (this.#hasWarned || !needsLogin || (await synod.hasAuthentication())) return;
    this.#hasWarned = true;
    warn(
      "etcd's users are copied at the cutover. Until then, anyone who reaches the new cluster can read all keys",
    );
  }

  /** Returns false if etcd has compacted what the new cluster needs next. */
  async #watch(isEnough: (standing: Standing) => boolean): Promise<boolean> {
    const { synod, signal } = this.ports;
    const feed = new Feed(this.ports.etcd, synod.progress.revision);
    let target = Number.POSITIVE_INFINITY;
    try {
      for (let lookAt = 0; !this.isDone; await sleep(STEP_MS)) {
        signal.throwIfAborted();
        if (feed.isCompacted) return false;
        const changes = feed.take();
        const last = changes.at(-1)?.modRevision ?? 0;
        // These changes have no gaps, even if etcd has compacted them by now.
        if (last > synod.progress.revision)
          await synod.copy({ revision: last, compactRevision: 0, changes: () => changes });
        if (performance.now() < lookAt) continue;
        const before = target;
        target = await this.#look();
        const hasCaughtUp = synod.progress.revision >= Math.min(before, target);
        lookAt = performance.now() + LOOK_MS;
        const { revision } = synod.progress;
        const behind = Math.max(0, target - revision);
        const quietMs = performance.now() - feed.lastPutAt;
        if (!this.isDone && isEnough({ revision, behind, hasCaughtUp, quietMs, lastKey: feed.lastKey }))
          break;
      }
      return true;
    } finally {
      feed.close();
    }
  }

  /** Repeats etcd's compaction, and returns its revision. */
  async #look(): Promise<number> {
    const { etcd, synod } = this.ports;
    const { revision, isDone } = await synod.refresh();
    if (isDone) return revision;
    const header = await etcd.header();
    if (header.clusterId !== synod.source || header.revision < revision) {
      const now = header.clusterId.toString(16);
      const before = synod.source.toString(16);
      throw new CommandFailed(
        `etcd was replaced or restored: it is cluster ${now} at revision ${header.revision}, but the new cluster has ${before} up to ${revision}; start again with new data directories`,
      );
    }
    const compactRevision = await etcd.compactRevision(this.#compactRevision);
    const isDue = compactRevision > this.#compactRevision && compactRevision <= revision;
    if (isDue && (await synod.send(stepWith({ after: revision, revision, compactRevision }))))
      this.#compactRevision = compactRevision;
    return header.revision;
  }
}

/** Collects the changes that a watch of all keys shows. */
class Feed {
  readonly #ending = new AbortController();
  #waiting: KeyValue[] = [];
  #waitingBytes = 0;
  #failure: unknown = null;
  isCompacted = false;
  lastPutAt = performance.now();
  lastKey: Uint8Array | null = null;

  constructor(etcd: EtcdSide, after: number) {
    this.#read(etcd, after).catch((error: unknown) => {
      this.#failure = error;
    });
  }

  /** Throws if the watch has failed. */
  take(): KeyValue[] {
    if (this.#failure !== null) throw this.#failure;
    this.#waitingBytes = 0;
    return this.#waiting.splice(0);
  }

  close(): void {
    this.#ending.abort();
  }

  async #read(etcd: EtcdSide, after: number): Promise<void> {
    const { signal } = this.#ending;
    // One revision early, because older releases of etcd leave out the deletions of the compacted revision.
    for await (const response of etcd.watch({ key: ZERO, rangeEnd: ZERO, startRevision: after }, signal)) {
      this.isCompacted ||= response.compactRevision > 0;
      for (const { kv } of response.events) {
        if (kv!.modRevision <= after) continue;
        this.#waiting.push(kv!);
        this.#waitingBytes += kv!.key.length + kv!.value.length;
        if (kv!.version === 0) continue;
        this.lastPutAt = performance.now();
        this.lastKey = kv!.key;
      }
      while (this.#waitingBytes > MAX_WAITING_BYTES && !signal.aborted) await sleep(STEP_MS);
    }
    throw new SideFailed(`${etcd.name}: it has ended the watch`, true);
  }
}
