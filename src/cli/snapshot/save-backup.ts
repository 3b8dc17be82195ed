// Writes a backup to a file: from a server, or from the data directory of a stopped member.

import { statSync } from "node:fs";
import type { Product } from "../../library/offline/product.js";
import { type SavedSurvivor, saveSurvivor } from "../../library/offline/save-survivor.js";
import { writeBackup } from "../../server/backup/write-backup.js";
import { SERVER } from "../../server/product.js";
import { MaintenanceDefinition } from "../../transport/proto/gen/rpc.js";
import { type ClientFlags, withConnection } from "../etcd/client/session.js";
import { CommandFailed, UsageError } from "../failures.js";

/** `isLimited` applies the command timeout. As in etcdctl, there is no time limit otherwise. */
export async function saveFromServer(path: string, flags: ClientFlags, isLimited: boolean): Promise<void> {
  if (flags.endpoints.length > 1) {
    throw new UsageError(
      `snapshot save works with a single endpoint, but --endpoints has ${flags.endpoints.length}`,
    );
  }
  refuseDirectory(path);
  const limited = isLimited ? "all" : "nothing";
  await writeBackup(path, (write) =>
    withConnection(flags, (to) =>
      to.stream(MaintenanceDefinition, MaintenanceDefinition.methods.snapshot, {}, limited, ({ blob }) =>
        write(blob),
      ),
    ),
  );
}

/** Only a backup of the server may replace another, as with etcdctl. */
export async function saveFromDirectory(
  path: string,
  dataDir: string,
  product: Product,
): Promise<SavedSurvivor> {
  refuseDirectory(path);
  return saveSurvivor(dataDir, product, path, product === SERVER ? "replace" : "refuse");
}

function refuseDirectory(path: string): void {
  if (statSync(path, { throwIfNoEntry: false })?.isDirectory()) {
    throw new CommandFailed(`${path} is a directory; specify a file name`);
  }
}
