// Backs up a stopped replica from its data directory, for when a majority is lost for good. All that the replica has
// accepted is executed on a copy of its state.

import { mkdir } from "node:fs/promises";
import { join, resolve } from "node:path";
import { versionInForce } from "../../paxos/cluster/roster.js";
import type { Slot } from "../../paxos/terms/ballot.js";
import { REPLICA, say } from "../faults/sentence.js";
import { StateCorrupt } from "../machine/machine.js";
import { type IfTaken, withTemporaryFile } from "../node/backup/local-files.js";
import { NodeDisk } from "../node/directory/node-disk.js";
import { assertHasReplica, assertWhole, WORKSHOP } from "../node/directory/whole-directory.js";
import { stateOf } from "../node/rewind/replaying.js";
import { type StateForm, saveBackup } from "../node/rewind/rewinding.js";
import { readFence } from "../replica/health/fence-file.js";
import { SnapshotFiles } from "../replica/snapshots/files.js";
import type { SnapshotInfo } from "../replica/snapshots/format.js";
import { assertRestored } from "../replica/startup/restoring.js";
import { ReplayDiffers } from "../replica/startup/survivor.js";
import { readDigests } from "../replica/state/digest-file.js";
import { decodeMeta } from "../replica/state/meta.js";
import { DataDirectoryError, directoryError } from "../wal/data-directory-error.js";
import type { Product } from "./product.js";
import { filesInFolder, isOfScratch, notCopied } from "./state-copy.js";
import { type AnyMachine, type Replayed, StoppedReplica } from "./stopped-replica.js";

export interface SavedSurvivor {
  /** The backup has the state after this slot. */
  readonly slot: Slot;
  /** The replica knew that everything up to this slot was chosen. */
  readonly chosenUpTo: Slot;
}

/** Writes the file `to`. Rejects with `DataDirectoryError` if the directory cannot be used. */
export function saveSurvivor(
  dataDir: string,
  product: Product,
  to: string,
  ifTaken: IfTaken = "refuse",
): Promise<SavedSurvivor> {
  return StoppedReplica.with(resolve(dataDir), async (replica) => {
    await assertHasReplica(replica.path);
    await assertWhole(replica.path, replica.disk);
    let isCopying = true;
    return withTemporaryFile(async (folder) => {
      const { form, files, snapshot, chosenUpTo } = await takeSnapshot(replica, product, folder);
      isCopying = false;
      await saveBackup(to, ifTaken, files, snapshot, form);
      return { slot: snapshot.slot, chosenUpTo };
    }).catch((error: unknown) => {
      throw isCopying && isOfScratch(error) ? notCopied(error) : error;
    });
  });
}

/** Calls `use` with a temporary backup. */
export function withSurvivorBackup<T>(
  dataDir: string,
  product: Product,
  use: (file: string) => Promise<T>,
): Promise<T> {
  return withTemporaryFile(async (file) => {
    await saveSurvivor(dataDir, product, file);
    return use(file);
  });
}

interface TakenSnapshot extends Pick<SavedSurvivor, "chosenUpTo"> {
  readonly form: StateForm;
  readonly files: SnapshotFiles;
  readonly snapshot: SnapshotInfo;
}

async function takeSnapshot(
  replica: StoppedReplica,
  product: Product,
  folder: string,
): Promise<TakenSnapshot> {
  const { path } = replica;
  const copy = join(folder, "state");
  await mkdir(copy, { recursive: true });
  const form = await product.copyState(path, copy);
  // A damaged state matters only if the log cannot replace it.
  const faults: string[] = [];
  const tell = (fault: string): void => void faults.push(fault);
  const machine = await form.open(copy, tell);
  try {
    await machine.durable?.openIn?.({ dataDir: copy, mustSync: false, tell });
    const { slot, meta, chosenUpTo } = await executeLog(replica, machine, product);
    const version = product.isReproducible ? 0 : versionInForce(decodeMeta(meta)?.roster ?? null);
    const files = await SnapshotFiles.open(NodeDisk.in(folder));
    return { form, files, snapshot: await files.write(slot, meta, stateOf(machine, version)), chosenUpTo };
  } catch (cause) {
    const isCorrupt = cause instanceof StateCorrupt;
    if (!(isCorrupt || cause instanceof DataDirectoryError || cause instanceof ReplayDiffers)) throw cause;
    // What the machine says about damage is about the copy.
    const reason = isCorrupt || faults.length > 0 ? new Error("its state is damaged") : cause;
    const explanation = product.explainRefusal(reason).replaceAll(copy, () => path);
    throw new DataDirectoryError(`cannot use the data directory ${path}: ${explanation}`, { cause });
  } finally {
    await machine.durable?.close();
  }
}

async function executeLog(replica: StoppedReplica, machine: AnyMachine, product: Product): Promise<Replayed> {
  const { disk } = replica;
  // The mark of an unfinished restore is a file. `assertWhole` has judged the server's folder of the same name.
  if ((await filesInFolder(WORKSHOP, replica.path)) === null) await assertRestored(disk);
  if ((await readFence(disk)) !== null)
    throw directoryError(say`its state differs from that of the other ${REPLICA}s`);
  // Digests need the roster, and with it the backup would differ from that of earlier releases.
  const replayed = await replica.replay(
    machine,
    product.isReproducible ? {} : { digests: await readDigests(disk) },
  );
  if (replayed.slot === 0) throw new DataDirectoryError("it has no state");
  return replayed;
}
