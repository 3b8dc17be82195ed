// A cluster's record of its backups, without a cluster.
import type { Ledger } from "../../src/library/node/backup/ownership.js";
import type { BackupRecord, ClusterSite } from "../../src/paxos/cluster/backup-record.js";

export class MemoryLedger implements Ledger {
  /** False stands for a cluster that still has a member of 0.4.0. */
  isUpgraded = true;
  #record: BackupRecord | undefined;
  readonly #host: string;

  constructor(host = "here:1") {
    this.#host = host;
  }

  /** That of a cluster on copied disks. */
  copyAt(host: string = this.#host): MemoryLedger {
    const copy = new MemoryLedger(host);
    copy.isUpgraded = this.isUpgraded;
    copy.#record = this.#record;
    return copy;
  }

  isKept(): boolean {
    return this.isUpgraded;
  }

  record(): BackupRecord | undefined {
    return this.#record;
  }

  site(): ClusterSite {
    return { discover: [], addresses: { 1: this.#host } };
  }

  async save(record: BackupRecord): Promise<boolean> {
    if (record.number !== (this.#record?.number ?? 0) + 1) return false;
    this.#record = JSON.parse(JSON.stringify(record));
    return true;
  }
}
