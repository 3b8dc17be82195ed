// Saves one shard from its stopped copies.
import { mkdir } from "node:fs/promises";
import { MachineMismatch } from "../../library/for-products/errors.js";
import { chunksOf, withTemporaryFile } from "../../library/for-products/files.js";
import {
  type StoppedReplica,
  type Survivors,
  withStateCopy,
  withSurvivors,
} from "../../library/for-products/offline.js";
import type { Slot } from "../../paxos/terms/ballot.js";
import type { SqliteDriver } from "../../sqlite/shared/native/driver.js";
import { readLastCommit, withFileCopy } from "../../sqlite/shared/offline.js";
import type { ObjectTypes } from "../machine/json-object.js";
import { type Head, OBJECTS_NAME } from "../machine/saved-objects.js";
import { machineWithoutProgram, objectMachine } from "../object-machine.js";
import { ObjectDatabase } from "../store/database.js";
import { formOf, STORED_OBJECTS } from "./copies.js";

export interface ShardSaving {
  readonly driver: SqliteDriver;
  /** The program that the nodes ran. Only the calls that Synod 0.4.0 has logged need it. */
  readonly objects: ObjectTypes | undefined;
  /** For files that are passed over. */
  warn(text: string): void;
  /** Takes the file of the shard's database. */
  add(state: AsyncIterable<Uint8Array>): Promise<void>;
}

export interface SavedShard {
  /** Of the copy whose state was taken. */
  readonly folder: string;
  /** The shard was saved as it was after this slot. */
  readonly slot: Slot;
  /** Whether so many logs were read that they have every command that was acknowledged. */
  readonly isConfirmed: boolean;
  /** How many commands in these logs were not executed, for lack of the program. */
  readonly unexecuted: number;
}

/** A shard has no usable state, but its log has all of its commands, as calls. */
export class ProgramNeeded extends Error {}

/** Null if none of the `copies` gives a state of the shard. */
export function saveShard(
  copies: readonly StoppedReplica[],
  saving: ShardSaving,
): Promise<SavedShard | null> {
  const readState = async (folder: string): Promise<Head | null> =>
    (await formOf(folder)) === null
      ? null
      : (await readLastCommit(STORED_OBJECTS, folder, saving.driver, true)).head;
  return withSurvivors(copies, readState, saving.warn, async (survivors) => {
    const { dataDir: folder, slot, isConfirmed, commands } = survivors;
    try {
      return { folder, slot: await addExecuted(survivors, saving), isConfirmed, unexecuted: 0 };
    } catch (error) {
      if (saving.objects !== undefined || !(error instanceof MachineMismatch)) throw error;
    }
    if (slot === 0)
      throw new ProgramNeeded(
        `all objects of ${folder} are only in its log, which only the program can execute`,
      );
    await addAsSaved(folder, saving);
    return { folder, slot, isConfirmed, unexecuted: commands };
  });
}

function addAsSaved(folder: string, { driver, add }: ShardSaving): Promise<void> {
  return withFileCopy(OBJECTS_NAME, folder, async (path) => {
    // Opening it moves the write-ahead log into the file.
    new ObjectDatabase(driver, path, false).close();
    await add(chunksOf(path));
  });
}

/** Resolves with the slot of the state that it has added. */
function addExecuted(survivors: Survivors, { objects, driver, warn, add }: ShardSaving): Promise<Slot> {
  const execute = async (dataDir: string): Promise<Slot> => {
    await mkdir(dataDir, { recursive: true });
    const machine =
      objects === undefined ? machineWithoutProgram(driver) : objectMachine({ objects, driver });
    await machine.durable.openIn?.({ dataDir, mustSync: false, tell: warn });
    try {
      const { slot } = await survivors.replay(machine);
      await add(machine.snapshot());
      return slot;
    } finally {
      await machine.durable.close();
    }
  };
  return survivors.slot === 0
    ? withTemporaryFile(execute)
    : withStateCopy(OBJECTS_NAME, survivors.dataDir, execute);
}
