// `--stand-in`: runs the replica of an application that cannot start. Rule: the directory says who the replica is, so a
// wrong path or a forgotten flag cannot create an empty database, change a member, or open a port without its secret.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { pagesFolder } from "../../../database/blocks/files/node-disk.js";
import { NO_ADDRESS } from "../../../database/border/setup.js";
import type { DatabaseOptions } from "../../../database/program/api.js";
import { NodeDisk } from "../../../library/node/directory/node-disk.js";
import { readStored } from "../../../library/wal/identity.js";
import { IDENTITY_NAME } from "../../../library/wal/open-log.js";
import type { KnownCluster } from "../../../library/wal/ownership.js";
import { hasPeerTls } from "../../daemon/replica/plan.js";
import type { AllSettings } from "../../daemon/settings.js";
import { UsageError } from "../../failures.js";

export interface StoredReplica extends KnownCluster {
  readonly id: number;
}

const NEED_DISCOVERY = ["cluster-size", "replace-after", "name", "initial-advertise-peer-urls"];

/** Undefined without `--stand-in`. Throws `UsageError`. */
export async function readStandIn(settings: AllSettings): Promise<StoredReplica | undefined> {
  const given = settings.get("stand-in");
  if (given === undefined) return undefined;
  const { text: path, source } = given;
  const { identity, genesis } = existsSync(join(path, IDENTITY_NAME))
    ? await readStored(NodeDisk.forReading(path))
    : { identity: null, genesis: null };
  if (!genesis || !identity?.cluster || !(identity.isWitness || existsSync(pagesFolder(path))))
    throw new UsageError(
      `${source}: no replica of openDatabase has run in "${path}": give the application's dataDir`,
    );
  return { id: identity.replica, ...identity.cluster };
}

/** Throws `UsageError`. */
export function standInOptions(settings: AllSettings, stored: StoredReplica): Partial<DatabaseOptions> {
  const refuse = (name: string, reason: string): void => {
    const given = settings.get(name);
    if (given !== undefined) throw new UsageError(`with --stand-in, remove ${given.source}: ${reason}`);
  };
  refuse("data-dir", "it names the directory itself");
  refuse(
    "backup-dir",
    "settings that differ from the application's could delete its backups. Download a backup from /backup instead",
  );
  const { id, token } = stored;
  const own = stored.members.find((member) => member.id === id)!;
  if (settings.has("discover") || own.address === NO_ADDRESS) return { token };
  for (const name of NEED_DISCOVERY)
    refuse(name, "without --discover, the directory says who the members are");
  if (!hasPeerTls(settings) && !settings.get("listen-peer-urls")?.text.startsWith("http://"))
    throw new UsageError(
      "--stand-in needs the application's secret in SYNOD_PEER_SECRET, or its certificates in --peer-cert-file, --peer-key-file and --peer-trusted-ca-file. " +
        `If it has neither, add --listen-peer-urls http://${own.address}`,
    );
  // A member that is being replaced can have the address of its successor.
  const byAge = [...stored.members.toSorted((a, b) => a.id - b.id), own];
  const members = [...new Map(byAge.map((member) => [member.address, member])).values()];
  return {
    id,
    token,
    members: Object.fromEntries(members.map((member) => [member.id, member.address])),
    names: Object.fromEntries(members.flatMap((member) => (member.name ? [[member.id, member.name]] : []))),
  };
}
