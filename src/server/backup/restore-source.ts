// What a restore starts from: a backup of Synod or a snapshot of etcd, at its last revision or an earlier one. Rule:
// all of it is checked before anything is written.
import { createHash } from "node:crypto";
import { resolve } from "node:path";
import { BadBackup } from "../../library/for-products/errors.js";
import type { KvMachine } from "../kv/machine.js";
import { loadStore } from "../kv/persistence/loader.js";
import { MemoryRecordStore } from "../kv/records/memory-record-store.js";
import { importStep } from "../kv/requests/migration.js";
import { LIMIT_NAMES, type LimitValues } from "../kv/state/cluster-limits.js";
import { FIRST_REVISION } from "../kv/state/mvcc-store.js";
import { checkBackup, historyOf, withState } from "./backup-file.js";
import { damaged, type EtcdSnapshot, isOfEtcd, openEtcdSnapshot } from "./etcd-snapshot.js";
import { allStepsOf, type History } from "./history.js";

/** A restored cluster continues after a slot, and etcd has none. */
const SLOT_OF_ETCD = 1;
/** So much is kept in memory between two commits. */
const COMMIT_BYTES = 16 << 20;

export interface SourceOptions {
  readonly file: string;
  /** Default: the last one of the file. */
  readonly revision?: number | undefined;
  readonly skipsHashCheck?: boolean | undefined;
}

export interface RestoreSource {
  readonly path: string;
  /** Identifies the state: 64 hex digits. */
  readonly sum: string;
  readonly slot: number;
  readonly revision: number;
  /** That of the file. */
  readonly lastRevision: number;
  readonly keys: number;
  /** Keys whose lease the file lacks. At an earlier revision, it may have ended since. */
  readonly strayKeys: readonly string[];
  /** Null for a backup of Synod. */
  readonly etcd: EtcdSnapshot | null;
  /** Gives an empty machine the state. `commit` is called whenever much of it is in memory. */
  fill(machine: KvMachine, commit: () => Promise<void>): Promise<void>;
}

/** Whether this is where etcd keeps the data of a member, which has no hash. */
export function isEtcdMemberFile(path: string): boolean {
  return /[\\/]member[\\/]snap[\\/]db$/.test(resolve(path));
}

/** Rejects with `BadBackup`, or with the system's error. */
export async function checkSource({ file, revision, skipsHashCheck }: SourceOptions): Promise<RestoreSource> {
  if (await isOfEtcd(file)) {
    const etcd = await openEtcdSnapshot(file, skipsHashCheck);
    return sourceOf({ path: file, sum: etcd.sum, slot: SLOT_OF_ETCD, etcd }, etcd, revision);
  }
  const backup = await checkBackup(file, skipsHashCheck);
  if (backup.isMigrating) {
    throw new BadBackup(
      `${file} was saved during a migration, so it lacks etcd's users and may lack keys: restore a backup from after the cutover, or a snapshot of etcd`,
    );
  }
  const facts = { path: file, sum: backup.sum, slot: backup.snapshot.slot, etcd: null };
  if (revision !== undefined && revision !== backup.revision) {
    const history = await historyOf(backup);
    return sourceOf(facts, history, revision, history.overrides);
  }
  const fill = (machine: KvMachine): Promise<void> => withState(backup, (chunks) => machine.restore(chunks));
  return {
    ...facts,
    revision: backup.revision,
    lastRevision: backup.revision,
    keys: backup.keys,
    strayKeys: [],
    fill,
  };
}

async function sourceOf(
  facts: Pick<RestoreSource, "path" | "sum" | "slot" | "etcd">,
  whole: History,
  revision = whole.revision,
  overrides: LimitValues = {},
): Promise<RestoreSource> {
  const { path } = facts;
  const oldest = Math.max(FIRST_REVISION, whole.compactRevision);
  if (revision < oldest || revision > whole.revision) {
    throw new BadBackup(
      `${path} has the revisions from ${oldest} to ${whole.revision}, so --revision cannot be ${revision}`,
    );
  }
  const history = { ...whole, revision };
  const fill: RestoreSource["fill"] = async (machine, commit) => {
    for await (const step of allStepsOf(history)) {
      refuse(path, machine.importStep(step));
      if (machine.uncommittedBytes() >= COMMIT_BYTES) await commit();
    }
    for (const name of LIMIT_NAMES) {
      const value = overrides[name];
      if (value !== undefined)
        machine.apply({
          kind: "limits",
          change: { kind: "override", name, value },
          caller: machine.access.member,
        });
    }
  };
  const isLast = revision === whole.revision;
  const sum = isLast ? facts.sum : createHash("sha256").update(`${facts.sum}@${revision}`).digest("hex");
  const { keys, strayKeys } = await tryOut(path, history);
  return {
    ...facts,
    sum,
    revision,
    lastRevision: whole.revision,
    keys,
    strayKeys,
    fill,
  };
}

/** Takes all steps, but keeps only the index. */
async function tryOut(path: string, history: History): Promise<Pick<RestoreSource, "keys" | "strayKeys">> {
  const { store } = await loadStore(new MemoryRecordStore());
  for await (const step of allStepsOf(history)) {
    refuse(path, importStep(store, step));
    store.overlay.beginCommit();
    store.overlay.committed();
  }
  const listed = new Set(history.leases.map(({ id }) => id));
  const strayKeys = [...store.leases.values()].flatMap((lease) => (listed.has(lease.id) ? [] : lease.keys()));
  return { keys: store.index.live, strayKeys };
}

function refuse(path: string, fault: string | null): void {
  if (fault !== null) throw damaged(path, fault);
}
