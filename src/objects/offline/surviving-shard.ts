// Saves one shard from the folders of its stopped copies: the newest intact state, and then what their logs have.
// Rule: a shard counts as complete only if the voters whose logs were not read could not have chosen a value alone.
import { mkdir } from "node:fs/promises";
import { assert } from "../../base/assert.js";
import type { Clock } from "../../base/clock.js";
import { DataDirectoryError, MachineMismatch } from "../../library/for-products/errors.js";
import { chunksOf, withTemporaryFile } from "../../library/for-products/files.js";
import {
  decodeMeta,
  executeSurviving,
  membershipsWith,
  mergeLogs,
  type Periods,
  periodsOf,
  type ReadableLog,
  readDigests,
  SurvivingLog,
} from "../../library/for-products/storage.js";
import type { ReplicaId, Slot } from "../../paxos/terms/ballot.js";
import { isPhase2Quorum, type Membership, type MembershipChange } from "../../paxos/terms/membership.js";
import { changeIn } from "../../paxos/terms/membership-change.js";
import { commandsOf } from "../../paxos/terms/value.js";
import type { SqliteDriver } from "../../sqlite/shared/native/driver.js";
import type { ObjectTypes } from "../machine/json-object.js";
import { machineWithoutProgram, objectMachine } from "../object-machine.js";
import { ObjectDatabase } from "../store/database.js";
import { databaseIn, withDatabaseCopy } from "./copies.js";
import { passingOver, readStoppedCopy, type StoppedCopy, type Warn } from "./stopped-copy.js";

const READ_BYTES = 1 << 20;

export interface ShardSaving {
  readonly driver: SqliteDriver;
  readonly clock: Clock;
  /** The program that the nodes ran. Only the calls that Synod 0.4.0 has logged need it. */
  readonly objects: ObjectTypes | undefined;
  /** For files that are passed over. */
  readonly warn: Warn;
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

/** Null if nothing in `folders` gives a state of the shard. */
export async function saveShard(folders: readonly string[], saving: ShardSaving): Promise<SavedShard | null> {
  const { driver, warn, clock } = saving;
  const copies: StoppedCopy[] = [];
  for (const folder of folders) copies.push(await readStoppedCopy(folder, driver, warn));
  checkOneShard(copies);
  const [best] = copies.toSorted((a, b) => (b.state?.slot ?? 0) - (a.state?.slot ?? 0));
  if (best === undefined) return null;
  const slot = best.state?.slot ?? 0;

  const logs = new Map<StoppedCopy, SurvivingLog>();
  try {
    for (const copy of copies) {
      const open = (): Promise<SurvivingLog> => SurvivingLog.openUpToDamage(copy.disk, slot, clock);
      const log = await passingOver(`the log in ${copy.folder}`, warn, open);
      if (log?.hasLostVotes)
        warn(`the log in ${copy.folder} is damaged, and only its intact records are used`);
      if (log !== null) logs.set(copy, log);
    }
    const log = mergeLogs([...logs.values()], slot);
    const tail = await surveyTail(log, slot);
    // A folder without a genesis has never voted. It may have replaced a deleted folder that did hold votes.
    const read = [...logs].flatMap(([{ identity }, { hasLostVotes }]) =>
      identity === null || identity.genesisCrc === 0 || hasLostVotes ? [] : identity.replica,
    );
    const chosenUpTo = Math.max(slot, ...Array.from(logs.values(), (one) => one.chosenUpTo));
    const memberships = membershipsAbove(chosenUpTo, best, copies, tail.changes);
    const isConfirmed = memberships?.every((one) => sawEveryChoice(read, one)) === true;
    const { folder } = best;
    if (slot === 0 && tail.commands === 0) return null;
    try {
      return { folder, slot: await addExecuted(best, log, saving), isConfirmed, unexecuted: 0 };
    } catch (error) {
      if (saving.objects !== undefined || !(error instanceof MachineMismatch)) throw error;
    }
    if (slot === 0)
      throw new ProgramNeeded(
        `all objects of ${folder} are only in its log, which only the program can execute`,
      );
    await addAsSaved(folder, saving);
    return { folder, slot, isConfirmed, unexecuted: tail.commands };
  } finally {
    for (const log of logs.values()) await log.close();
  }
}

/** This notices a mix of clusters even if the identities of their nodes are damaged. */
function checkOneShard(copies: readonly StoppedCopy[]): void {
  const folders = new Map(
    copies.flatMap(({ identity, folder }) => (identity === null ? [] : [[identity.clusterId, folder]])),
  );
  if (folders.size > 1) throw differentClusters([...folders.values()]);
}

export function differentClusters(paths: readonly string[]): DataDirectoryError {
  return new DataDirectoryError(
    `${paths.join(" and ")} belong to different clusters: give the directories of only one`,
  );
}

function sawEveryChoice(read: readonly ReplicaId[], membership: Membership): boolean {
  return !isPhase2Quorum(
    membership,
    membership.voters.filter((voter) => !read.includes(voter)),
  );
}

/**
 * Those that may have chosen a value that the logs do not know to be chosen. Null if they are unknown. Earlier voters
 * do not matter, and may have deleted their copies.
 */
function membershipsAbove(
  chosenUpTo: Slot,
  { state }: StoppedCopy,
  copies: readonly StoppedCopy[],
  changes: Tail["changes"],
): Membership[] | null {
  const initial = copies.find(({ firstMemberships }) => firstMemberships !== null)?.firstMemberships;
  const saved = state === null ? undefined : decodeMeta(state.meta)?.periods;
  if (!initial) {
    if (state === null || saved === undefined) return null;
    // Only the genesis says when a change in the log begins.
    return [...inForceAfter(state.slot, saved), ...changes.map(({ change }) => change.membership)];
  }
  let memberships = membershipsWith(saved, initial);
  const unchosen: Membership[] = [];
  for (const { slot, change } of changes) {
    if (slot <= chosenUpTo) memberships = memberships.after(slot, change);
    else unchosen.push(change.membership);
  }
  const periods = periodsOf(memberships);
  return [...(periods === undefined ? [memberships.first] : inForceAfter(chosenUpTo, periods)), ...unchosen];
}

function inForceAfter(slot: Slot, { first, next }: Periods): Membership[] {
  return next.from <= slot + 1 ? [next.membership] : [first.membership, next.membership];
}

interface Tail {
  readonly commands: number;
  /** Of the voters. */
  readonly changes: readonly { readonly slot: Slot; readonly change: MembershipChange }[];
}

/** What the log has after `slot`. */
async function surveyTail(log: ReadableLog, slot: Slot): Promise<Tail> {
  let commands = 0;
  const changes: Tail["changes"][number][] = [];
  for (let next = slot + 1; next <= log.acceptedUpTo; ) {
    const entries = await log.read(next, READ_BYTES);
    assert(entries.length > 0, "a log has a value for each slot up to its end");
    for (const { slot: at, value } of entries) {
      commands += commandsOf(value).length;
      const change = changeIn(value);
      if (change !== null) changes.push({ slot: at, change });
    }
    next += entries.length;
  }
  return { commands, changes };
}

function addAsSaved(folder: string, { driver, add }: ShardSaving): Promise<void> {
  return withDatabaseCopy(folder, async (scratch) => {
    const path = await databaseIn(scratch);
    // Opening it moves the write-ahead log into the file.
    new ObjectDatabase(driver, path, false).close();
    await add(chunksOf(path));
  });
}

/** Resolves with the slot of the state that it has added. */
function addExecuted(copy: StoppedCopy, log: ReadableLog, saving: ShardSaving): Promise<Slot> {
  const { objects, driver, clock, warn, add } = saving;
  const execute = async (dataDir: string): Promise<Slot> => {
    await mkdir(dataDir, { recursive: true });
    const machine =
      objects === undefined ? machineWithoutProgram(driver) : objectMachine({ objects, driver });
    await machine.durable.openIn?.({ dataDir, mustSync: false, tell: warn });
    try {
      // The digests of a copy whose state is not used may be of a wrong one.
      const digests = copy.state === null ? [] : await readDigests(copy.disk);
      const { slot, meta } = await executeSurviving(machine, log, clock, { digests });
      await machine.durable.commit(slot, meta);
      await add(machine.snapshot());
      return slot;
    } finally {
      await machine.durable.close();
    }
  };
  return copy.state === null ? withTemporaryFile(execute) : withDatabaseCopy(copy.folder, execute);
}
