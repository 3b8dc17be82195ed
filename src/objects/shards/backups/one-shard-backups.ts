// The backups of a node with one shard. Its replica's snapshot is the database's file, which still has removed objects
// in its packs and free pages, so the rows are copied out of that. The copy is exact, so that it can be rewound.
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { messageOf } from "../../../base/thrown.js";
import { StateCorrupt } from "../../../library/for-products/errors.js";
import { NodeDisk, withBackup } from "../../../library/for-products/storage.js";
import { localErrorOf } from "../../../sqlite/shared/native/driver.js";
import type { ObjectReplica } from "../../node/calls/group-log.js";
import type { NodeSnapshot } from "../../node/node-snapshot.js";
import { BackupFiles, type BackupFilesOptions } from "./backup-files.js";

/** The snapshot, the database in it, and the new database. */
const COPIES = 3;

export class OneShardBackups {
  readonly #replica: ObjectReplica;
  readonly #dataDir: string;
  readonly #files: BackupFiles;
  readonly #tidied: Promise<unknown>;

  constructor(replica: ObjectReplica, options: BackupFilesOptions) {
    this.#replica = replica;
    this.#dataDir = options.dataDir;
    this.#files = new BackupFiles(options, (text, error) => replica.report(text, error));
    // Only a replica that has started has locked the directory.
    this.#tidied = Promise.allSettled([replica.started()]).then(() => replica.isOpen && this.#files.tidy());
    void replica.crashed.then(() => this.close());
  }

  async snapshot(): Promise<NodeSnapshot> {
    const replica = this.#replica;
    const whole = await replica.snapshot();
    const neededBytes = COPIES * whole.bytes;
    await this.#tidied;
    if ((await NodeDisk.in(this.#dataDir).freeBytes()) < neededBytes) {
      replica.report(
        `this backup may contain the data of removed objects, because leaving it out takes ${Math.ceil(neededBytes / 2 ** 20)} MiB in ${this.#dataDir}: free some space, and take another`,
      );
      return whole;
    }
    return this.#files.make(async (rows, folder) => {
      const path = join(folder, "whole");
      await writeFile(path, whole.pieces);
      await withBackup(path, (backup) => rows.addExactly(backup.state())).catch((error: unknown) => {
        throw this.#explained(error);
      });
      await rm(path);
    });
  }

  /** Damage shows in a temporary copy, but it is the node's own database that has it. */
  #explained(error: unknown): unknown {
    const cause = error instanceof StateCorrupt ? error.cause : error;
    if (localErrorOf(cause) !== "damaged") return error;
    return new Error(
      `the database in ${this.#dataDir} is damaged (${messageOf(cause)}), so the earlier backups stay: stop this node, and move ` +
        'its folder "objects" away, which the next start copies from the rest of the cluster. If there is none, restore a backup',
      { cause },
    );
  }

  close(): Promise<void> {
    return this.#files.close();
  }
}
