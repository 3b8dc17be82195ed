// `snapshot save --data-dir` for the stopped nodes of `synod/objects`, and the words for what it has saved.
import { existsSync, statSync } from "node:fs";
import { resolve } from "node:path";
import { messageOf } from "../../base/thrown.js";
import { MachineMismatch } from "../../library/machine/machine.js";
import { isUrl } from "../../library/node/s3/url.js";
import { ReplayDiffers } from "../../library/replica/startup/survivor.js";
import { describeCaveats } from "../../objects/machine/caveats.js";
import type { ObjectTypes } from "../../objects/machine/json-object.js";
import { type ObjectOptions, objectMachine } from "../../objects/object-machine.js";
import { OBJECTS, SHARDED_OBJECTS } from "../../objects/offline/products.js";
import {
  ShardCountUnknown,
  ShardsMissing,
  type StoppedBackup,
  saveStopped,
} from "../../objects/offline/save-stopped.js";
import { ProgramNeeded, type SavedShard } from "../../objects/offline/surviving-shard.js";
import { loadProgram } from "../../objects/shards/threads/program-module.js";
import { offlineDriver } from "../../sqlite/shared/offline.js";
import { CommandFailed } from "../failures.js";
import { counted } from "../format/counted.js";
import { productOfDirectory } from "../offline/products.js";

export interface ObjectFlags {
  /** The path of the module that exports the program's objects. */
  readonly objects?: string;
  readonly allowMissingShards?: true;
  readonly shards?: number;
}

const GIVE_PROGRAM = "add --objects with the module that exports the objects";

/** Whether any of them has objects. One that is no directory is reported later. */
export async function areOfObjects(dataDirs: readonly string[]): Promise<boolean> {
  for (const dataDir of dataDirs)
    if ([OBJECTS, SHARDED_OBJECTS].includes(await productOfDirectory(dataDir))) return true;
  return false;
}

/** Such a backup may be incomplete, so it must neither replace another nor become the newest under a prefix. */
export function refuseToDisplace(path: string): void {
  if (isUrl(path))
    throw new CommandFailed(
      "a backup from data directories may be incomplete: save it to a local file, and upload that",
    );
  if (statSync(path, { throwIfNoEntry: false })?.isDirectory())
    throw new CommandFailed(
      `a backup from data directories may be incomplete, so it must not become the newest in ${path}: name a file`,
    );
  if (existsSync(path))
    throw new CommandFailed(`${path} exists, and may be the better backup: choose another name`);
}

export async function saveObjects(
  file: string,
  dataDirs: readonly string[],
  flags: ObjectFlags,
): Promise<StoppedBackup> {
  const program = flags.objects === undefined ? undefined : programAt(flags.objects);
  const driver = program?.driver ?? offlineDriver();
  try {
    return await saveStopped(file, {
      dataDirs,
      objects: program?.objects,
      driver,
      allowsMissing: flags.allowMissingShards === true,
      shards: flags.shards,
      warn: (text) => console.error(`Warning: ${text}`),
    });
  } catch (error) {
    const wayOut = wayOutOf(error);
    throw wayOut === null ? error : new CommandFailed(`${messageOf(error)}; ${wayOut}`);
  }
}

function programAt(path: string): ObjectOptions<ObjectTypes> {
  try {
    const program = loadProgram(resolve(path));
    objectMachine({ ...program, driver: program.driver ?? offlineDriver() });
    return program;
  } catch (error) {
    throw error instanceof MachineMismatch
      ? error
      : new CommandFailed(`--objects ${path}: ${messageOf(error)}`);
  }
}

function wayOutOf(error: unknown): string | null {
  if (error instanceof ProgramNeeded) return GIVE_PROGRAM;
  if (error instanceof ShardCountUnknown) return "set --shards to the value of the program's shards option";
  if (error instanceof ReplayDiffers || error instanceof MachineMismatch)
    return "give --objects the module of the release that the nodes ran last";
  if (!(error instanceof ShardsMissing)) return null;
  const more = "add --data-dir for more nodes";
  return error.hasOthers
    ? `${more}, or --allow-missing-shards to save the other shards`
    : `${more}, or restore an earlier backup`;
}

export function printSavedObjects({ shards, caveats }: StoppedBackup, place: string): void {
  for (const [shard, saved] of shards.entries()) console.log(`shard ${shard}: ${describeShard(saved)}`);
  console.log(`Snapshot saved at ${place}`);
  if (caveats === null) return;
  console.error(`Warning: the backup ${describeCaveats(caveats)}`);
  if (shards.some((saved) => saved !== null && saved.unexecuted > 0))
    console.error(`To execute the commands that are only in the logs, save again, and ${GIVE_PROGRAM}`);
}

function describeShard(saved: SavedShard | null): string {
  if (saved === null) return "missing: no copy can be used";
  const flaws: string[] = [];
  if (saved.unexecuted > 0) flaws.push(`lacks ${counted(saved.unexecuted, "command")} of its log`);
  if (!saved.isConfirmed) flaws.push("may lack its last commands, because too few of its copies are here");
  return `slot ${saved.slot}, from ${saved.folder}: ${flaws.join(", and ") || "complete"}`;
}
