// Backs up a stopped replica whose machine keeps its state in the data directory, for when a majority is lost for good.
// All that the replica has accepted is executed on a copy of that state. Rule: nothing in the directory changes.

import { constants, cp } from "node:fs/promises";
import { join, resolve } from "node:path";
import { assert } from "../../../base/assert.js";
import { versionInForce } from "../../../paxos/cluster/roster.js";
import type { Slot } from "../../../paxos/terms/ballot.js";
import { StateCorrupt, type StateMachine } from "../../machine/machine.js";
import { readFence } from "../../replica/health/fence-file.js";
import { assertRestored } from "../../replica/startup/restoring.js";
import { executeSurviving, ReplayDiffers } from "../../replica/startup/survivor.js";
import { readDigests } from "../../replica/state/digest-file.js";
import { decodeMeta } from "../../replica/state/meta.js";
import { DataDirectoryError } from "../../wal/data-directory-error.js";
import type { Disk } from "../../wal/disk.js";
import { SurvivingLog } from "../../wal/surviving-log.js";
import { withTemporaryFile } from "../backup/local-files.js";
import { lockForReading } from "../directory/directory-lock.js";
import { NodeDisk } from "../directory/node-disk.js";
import { assertHasReplica } from "../directory/whole-directory.js";
import { NodeClock } from "../node-clock.js";
import { stateOf } from "./replaying.js";
import { type StateForm, saveState } from "./rewinding.js";

export interface StoredForm extends StateForm {
  /** Where the machine keeps its files. */
  stateFolder(dataDir: string): string;
}

interface Saved {
  /** The backup has the state after this slot. */
  readonly slot: Slot;
  /** The replica knew that everything up to this slot was chosen. */
  readonly chosenUpTo: Slot;
}

/** Writes the new file `to`. Rejects with `DataDirectoryError` if the directory cannot be used. */
export async function saveSurvivor(dataDir: string, form: StoredForm, to: string): Promise<Saved> {
  const path = resolve(dataDir);
  await assertHasReplica(path);
  const lock = await lockForReading(path);
  try {
    return await withTemporaryFile((folder) => saveCopy(path, folder, form, to));
  } finally {
    await lock.release();
  }
}

async function saveCopy(path: string, folder: string, form: StoredForm, to: string): Promise<Saved> {
  const copy = join(folder, "state");
  await cp(form.stateFolder(path), form.stateFolder(copy), {
    recursive: true,
    // Through a link, the machine would write to the original.
    dereference: true,
    mode: constants.COPYFILE_FICLONE,
  });
  // A damaged state matters only if the log cannot replace it.
  const faults: string[] = [];
  const tell = (fault: string): void => void faults.push(fault);
  const machine = await form.open(copy, tell);
  try {
    await machine.durable?.openIn?.({ dataDir: copy, mustSync: false, tell });
    const { meta, ...saved } = await executeLog(machine, NodeDisk.forReading(path));
    const state = stateOf(machine, versionInForce(decodeMeta(meta)?.roster ?? null));
    await saveState(to, folder, saved.slot, { meta, state }, form);
    return saved;
  } catch (cause) {
    const isCorrupt = cause instanceof StateCorrupt;
    if (!(isCorrupt || cause instanceof DataDirectoryError || cause instanceof ReplayDiffers)) throw cause;
    // What the machine says about damage is about the copy.
    const reason =
      isCorrupt || faults.length > 0 ? "its state is damaged" : cause.message.replaceAll(copy, () => path);
    throw new DataDirectoryError(
      `cannot use the data directory ${path}: ${reason}; use that of another replica, or start this one and take a backup, whose error says what can be saved`,
      { cause },
    );
  } finally {
    await machine.durable?.close();
  }
}

async function executeLog(
  machine: StateMachine<unknown, unknown, unknown, unknown>,
  disk: Disk,
): Promise<Saved & { readonly meta: Uint8Array }> {
  const { durable } = machine;
  assert(durable !== undefined, "the machine keeps its own state");
  await assertRestored(disk);
  if ((await readFence(disk)) !== null)
    throw new DataDirectoryError("its state differs from that of the others");
  const clock = new NodeClock();
  const log = await SurvivingLog.open(disk, durable.held().slot, clock);
  try {
    const { slot, meta } = await executeSurviving(machine, log, clock, { digests: await readDigests(disk) });
    if (slot === 0) throw new DataDirectoryError("it has no state");
    if (durable.held().slot < slot) await durable.commit(slot, meta);
    return { slot, meta, chosenUpTo: log.chosenUpTo };
  } finally {
    await log.close();
  }
}
