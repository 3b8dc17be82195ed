// Saves one shard from the folders of its stopped copies: the newest intact state, and then what their logs have.
// Rule: a shard counts as complete only if the logs of a majority of its voters were read, and executed.
import { assert } from "../../base/assert.js";
import type { Clock } from "../../base/clock.js";
import { chunksOf } from "../../library/node/backup/local-files.js";
import { NodeDisk } from "../../library/node/directory/node-disk.js";
import { readFence } from "../../library/replica/health/fence-file.js";
import { executeSurviving } from "../../library/replica/startup/survivor.js";
import { readDigests } from "../../library/replica/state/digest-file.js";
import { decodeMeta } from "../../library/replica/state/meta.js";
import { DataDirectoryError } from "../../library/wal/data-directory-error.js";
import type { Disk } from "../../library/wal/disk.js";
import { readGenesis, readIdentity } from "../../library/wal/identity.js";
import { mergeLogs, type ReadableLog, SurvivingLog } from "../../library/wal/surviving-log.js";
import { decodeGenesis } from "../../paxos/cluster/genesis.js";
import type { ReplicaId, Slot } from "../../paxos/terms/ballot.js";
import { changeIn } from "../../paxos/terms/membership-change.js";
import { commandsOf } from "../../paxos/terms/value.js";
import type { SqliteDriver } from "../../sqlite/driver.js";
import type { ObjectTypes } from "../machine/json-object.js";
import { objectMachine } from "../machine/object-machine.js";
import type { Head } from "../machine/saved-objects.js";
import { ObjectDatabase } from "../store/database.js";
import { databaseIn, readSavedState, withDatabaseCopy } from "./copies.js";

const READ_BYTES = 1 << 20;

export interface ShardSaving {
  readonly driver: SqliteDriver;
  readonly clock: Clock;
  /** The program that the nodes ran. Without it, the commands that are only in the logs cannot be executed. */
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
  /** Whether the logs of a majority of its voters were read. */
  readonly isConfirmed: boolean;
  /** How many commands in these logs were not executed, for lack of the program. */
  readonly unexecuted: number;
}

interface StoppedCopy {
  readonly folder: string;
  readonly disk: Disk;
  readonly id: ReplicaId;
  readonly firstVoters: readonly ReplicaId[];
  /** Null if its state cannot be used. Its log still may. */
  readonly head: Pick<Head, "slot" | "meta"> | null;
}

/** Null if no copy in `folders` has a state that can be used. */
export async function saveShard(folders: readonly string[], saving: ShardSaving): Promise<SavedShard | null> {
  const copies: StoppedCopy[] = [];
  for (const folder of folders) {
    const copy = await passingOver(folder, saving, () => openCopy(folder, saving));
    if (copy !== null) copies.push(copy);
  }
  const [best] = copies.toSorted((a, b) => (b.head?.slot ?? -1) - (a.head?.slot ?? -1));
  if (best === undefined || best.head === null) return null;
  const { slot, meta } = best.head;

  const logs = new Map<StoppedCopy, SurvivingLog>();
  try {
    for (const copy of copies) {
      const open = (): Promise<SurvivingLog> => SurvivingLog.open(copy.disk, slot, saving.clock);
      const log = await passingOver(`the log in ${copy.folder}`, saving, open);
      if (log !== null) logs.set(copy, log);
    }
    const log = mergeLogs([...logs.values()], slot);
    const tail = await surveyTail(log, slot);
    const readIds = new Set([...logs].filter(([, { hasLostVotes }]) => !hasLostVotes).map(([{ id }]) => id));
    const hasMajority = (voters: readonly ReplicaId[]): boolean =>
      2 * voters.filter((id) => readIds.has(id)).length > voters.length;
    const isConfirmed = [...votersAfter(best, slot, meta), ...tail.voters].every(hasMajority);
    const { folder } = best;
    if (saving.objects !== undefined) {
      const lastSlot = await addExecuted(best, log, saving.objects, saving);
      return lastSlot === 0 ? null : { folder, slot: lastSlot, isConfirmed, unexecuted: 0 };
    }
    if (slot === 0 && tail.commands > 0)
      throw new ProgramNeeded(
        `all objects of ${folder} are still in its log, and only the program can execute that`,
      );
    if (slot === 0) return null;
    await addAsSaved(folder, saving);
    return { folder, slot, isConfirmed, unexecuted: tail.commands };
  } finally {
    for (const log of logs.values()) await log.close();
  }
}

/** A shard has never saved its state. */
export class ProgramNeeded extends Error {}

/** Null, with a warning, if the files that `read` needs are damaged. */
async function passingOver<T>(
  what: string,
  { warn }: ShardSaving,
  read: () => Promise<T>,
): Promise<T | null> {
  try {
    return await read();
  } catch (error) {
    if (!(error instanceof DataDirectoryError)) throw error;
    warn(`${what} is not used: ${error.message}`);
    return null;
  }
}

/** Null for a folder whose replica has never joined its shard. */
async function openCopy(folder: string, { driver, warn }: ShardSaving): Promise<StoppedCopy | null> {
  const disk = NodeDisk.forReading(folder);
  const identity = await readIdentity(disk);
  const genesis = identity && (await readGenesis(disk, await disk.list(), identity.genesisCrc));
  if (identity === null || genesis === null) return null;
  const firstVoters = decodeGenesis(genesis)?.members.map(({ id }) => id) ?? [];
  const copy = { folder, disk, id: identity.replica, firstVoters, head: null };
  if (identity.isWitness === true) return copy;
  if ((await readFence(disk)) !== null) {
    warn(`the state in ${folder} is not used: it differs from that of the other copies`);
    return copy;
  }
  const state = await readSavedState(folder, driver, true);
  if (state.kind === "intact") return { ...copy, head: state.head ?? { slot: 0, meta: new Uint8Array(0) } };
  warn(`the state in ${folder} is not used: it is damaged (${state.reason})`);
  return copy;
}

/** Each set of voters that may have chosen a value after `slot`, as far as the state of that slot knows. */
function votersAfter({ firstVoters }: StoppedCopy, slot: Slot, meta: Uint8Array): (readonly ReplicaId[])[] {
  const periods = slot === 0 ? undefined : decodeMeta(meta)?.periods;
  if (periods === undefined) return [firstVoters];
  const { first, next } = periods;
  return next.from <= slot + 1 ? [next.membership.voters] : [first.membership.voters, next.membership.voters];
}

interface Tail {
  readonly commands: number;
  /** After each change of the voters. */
  readonly voters: readonly (readonly ReplicaId[])[];
}

/** What the log has after `slot`. */
async function surveyTail(log: ReadableLog, slot: Slot): Promise<Tail> {
  let commands = 0;
  const voters: (readonly ReplicaId[])[] = [];
  for (let next = slot + 1; next <= log.acceptedUpTo; ) {
    const entries = await log.read(next, READ_BYTES);
    assert(entries.length > 0, "a log has a value for each slot up to its end");
    for (const { value } of entries) {
      commands += commandsOf(value).length;
      const change = changeIn(value);
      if (change !== null) voters.push(change.membership.voters);
    }
    next += entries.length;
  }
  return { commands, voters };
}

function addAsSaved(folder: string, { driver, add }: ShardSaving): Promise<void> {
  return withDatabaseCopy(folder, async (scratch) => {
    const path = await databaseIn(scratch);
    // Opening it moves the write-ahead log into the file.
    new ObjectDatabase(driver, path, false).close();
    await add(chunksOf(path));
  });
}

/** Resolves with the slot of the state that it has added; with 0 if the shard has no state to add. */
function addExecuted(
  copy: StoppedCopy,
  log: ReadableLog,
  objects: ObjectTypes,
  saving: ShardSaving,
): Promise<Slot> {
  const { driver, clock, warn, add } = saving;
  return withDatabaseCopy(copy.folder, async (dataDir) => {
    const machine = objectMachine({ objects, driver });
    await machine.durable.openIn?.({ dataDir, mustSync: false, tell: warn });
    try {
      const { slot, meta } = await executeSurviving(machine, log, clock, {
        digests: await readDigests(copy.disk),
      });
      if (slot === 0) return 0;
      await machine.durable.commit(slot, meta);
      await add(machine.snapshot());
      return slot;
    } finally {
      await machine.durable.close();
    }
  });
}
