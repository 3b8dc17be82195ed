// The etcd server in the hands of the operator who leaves a restore step in.
import { BackupSeries } from "../../src/library/node/backup/series.js";
import { KvMachine } from "../../src/server/kv/machine.js";
import { MemoryRecordStore } from "../../src/server/kv/records/memory-record-store.js";
import { restoreOffline } from "../world/backups.js";
import type { Machine } from "../world/machine.js";
import type { RestoredProduct, Surroundings } from "../world/restoring-operator.js";
import { Site } from "../world/site.js";
import { Client, ifRefused, KV } from "./clients/client.js";
import { putKey } from "./side-cluster.js";

export function restoredServer({ log, dice, settings, backups }: Surroundings): RestoredProduct<Machine> {
  const site = new Site(log, dice, settings, {
    follow: () => {},
    backupDirectory: (life, plan, owner) => new BackupSeries(plan, owner, backups.mediumOf(life), () => {}),
  });
  const root = new Client(site, "root");
  return {
    site,
    add: (name) => site.add(settings.versions[1], name),
    restore: (machine, backup) =>
      restoreOffline(site, machine, backup, () => KvMachine.open(new MemoryRecordStore(machine.medium))),
    write: (machine) => putKey(root, "key", machine),
    async read(at, serializable) {
      const answer = await root
        .call(KV.range, { key: Uint8Array.of(0), serializable }, { at })
        .catch(ifRefused);
      return answer !== undefined;
    },
    alarmsOf: ({ member }) => member?.replica.status().alarms ?? [],
  };
}
