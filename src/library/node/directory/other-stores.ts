// Detects data of other systems in Synod's data directory, usually of the etcd that it replaces, because both use the
// same flags. Starting a new, empty cluster there would look as if all keys were lost.

import { join } from "node:path";
import { type Sentence, say, type Words } from "../../faults/sentence.js";
import { exists } from "./file-names.js";

interface OtherStore {
  readonly name: string;
  /** The data exists if any of these paths does. */
  readonly marks: readonly string[];
}

const ETCD: OtherStore = { name: "etcd", marks: ["member/snap", "member/wal"] };

const OTHERS: readonly OtherStore[] = [
  ETCD,
  { name: "Consul", marks: ["raft/raft.db", "raft/wal"] },
  { name: "ZooKeeper", marks: ["version-2"] },
  { name: "PostgreSQL", marks: ["PG_VERSION"] },
  { name: "MySQL", marks: ["ibdata1"] },
  { name: "MongoDB", marks: ["WiredTiger"] },
  { name: "Redis", marks: ["dump.rdb", "appendonlydir"] },
];

/**
 * Describes data of another system in the directory, and what to do, as the end of a sentence. Null if there is none.
 */
export async function otherStoreIn(path: string): Promise<Sentence | null> {
  for (const other of OTHERS) {
    for (const mark of other.marks) {
      // If the path may not be read, it exists.
      if (await exists(join(path, mark)).catch(() => true))
        return say`contains data of ${other.name} (${mark}), ${adviceFor(other, path)}`;
    }
  }
  return null;
}

function adviceFor(other: OtherStore, path: string): Words {
  return other === ETCD
    ? say`which Synod does not use in place: use another directory for Synod${(wording) => wording.leaveEtcd(path)}`
    : "which is not Synod's: use another directory for Synod";
}
