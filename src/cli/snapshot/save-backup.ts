// Writes a backup to a file: from a server, or from the data directory of a stopped member.

import { statSync } from "node:fs";
import { saveSurvivor } from "../../library/node/rewind/save-survivor.js";
import { backUpMember, type MemberBackup } from "../../server/backup/back-up-member.js";
import { writeBackup } from "../../server/backup/write-backup.js";
import { MaintenanceDefinition } from "../../transport/proto/gen/rpc.js";
import { type ClientFlags, withConnection } from "../etcd/client/session.js";
import { CommandFailed, UsageError } from "../failures.js";
import { sqlProductOf } from "./products.js";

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

export async function saveFromDirectory(path: string, dataDir: string): Promise<MemberBackup> {
  refuseDirectory(path);
  const product = await sqlProductOf(dataDir);
  return product === null ? backUpMember(dataDir, path) : saveSurvivor(dataDir, product, path);
}

export async function isOfSql(dataDir: string): Promise<boolean> {
  return (await sqlProductOf(dataDir)) !== null;
}

function refuseDirectory(path: string): void {
  if (statSync(path, { throwIfNoEntry: false })?.isDirectory()) {
    throw new CommandFailed(`${path} is a directory; specify a file name`);
  }
}
