// The keys in a backup of the server, or in a snapshot of etcd. Their values are read one at a time.
import { latin1OfBytes } from "../../../base/latin1.js";
import { checkBackup, historyOf } from "../../../server/backup/backup-file.js";
import { isOfEtcd, openEtcdSnapshot } from "../../../server/backup/etcd-snapshot.js";
import type { KeyValue } from "../../../transport/proto/gen/kv.js";

export interface BackupKeys {
  readonly count: number;
  /** In the order of their last changes. */
  read(): AsyncIterable<KeyValue>;
}

/** Checks the whole file first. Rejects with `BadBackup`. */
export async function keysIn(file: string, prefix: Uint8Array): Promise<BackupKeys> {
  const history = (await isOfEtcd(file))
    ? await openEtcdSnapshot(file)
    : await historyOf(await checkBackup(file));
  const start = latin1OfBytes(prefix);
  const lastPuts = new Map<string, number>();
  let changes = 0;
  for await (const { key, version } of history.changes()) {
    const name = latin1OfBytes(key);
    changes += 1;
    if (version === 0) lastPuts.delete(name);
    else if (name.startsWith(start)) lastPuts.set(name, changes);
  }
  return {
    count: lastPuts.size,
    async *read() {
      let position = 0;
      for await (const change of history.changes()) {
        position += 1;
        if (lastPuts.get(latin1OfBytes(change.key)) === position) yield change;
      }
    },
  };
}
