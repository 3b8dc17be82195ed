// Reads the stopped replicas of one group together: the newest intact state, and then what their logs have. Rules: a
// file that is damaged or unreadable costs only what is in it, and is named in a warning; and the result counts as
// complete only if the voters whose logs were not read could not have chosen a value alone.
import { assert } from "../../base/assert.js";
import { messageOf } from "../../base/thrown.js";
import { decodeGenesis, membershipsOf } from "../../paxos/cluster/genesis.js";
import type { ReplicaId, Slot } from "../../paxos/terms/ballot.js";
import {
  isPhase2Quorum,
  type Membership,
  type MembershipChange,
  type Memberships,
} from "../../paxos/terms/membership.js";
import { changeIn } from "../../paxos/terms/membership-change.js";
import { commandsOf } from "../../paxos/terms/value.js";
import { NodeClock } from "../node/node-clock.js";
import { readFence } from "../replica/health/fence-file.js";
import type { SavedState } from "../replica/startup/survivor.js";
import { readDigests } from "../replica/state/digest-file.js";
import { decodeMeta, membershipsWith, type Periods, periodsOf } from "../replica/state/meta.js";
import { DataDirectoryError } from "../wal/data-directory-error.js";
import { type IdentityFile, readGenesis, readIdentity, UNASSIGNED } from "../wal/identity.js";
import { mergeLogs, type ReadableLog, SurvivingLog } from "../wal/surviving-log.js";
import { isOfStoredFiles } from "./state-copy.js";
import { type AnyMachine, replayAndCommit, type StoppedReplica } from "./stopped-replica.js";

const READ_BYTES = 1 << 20;

type Warn = (text: string) => void;

/** The last commit in a directory, if all of it is intact; null if there is none. Rejects with `DataDirectoryError`. */
type StateReader = (dataDir: string) => Promise<SavedState | null>;

export interface Survivors {
  /** The directory with the newest state. */
  readonly dataDir: string;
  /** Of that state; 0 if no directory has one. */
  readonly slot: Slot;
  /** How many commands the logs have after it. */
  readonly commands: number;
  /** Whether so many logs were read that they have every command that was acknowledged. */
  readonly isConfirmed: boolean;
  /** Executes those commands on a machine that has that state, and commits the result. */
  replay(machine: AnyMachine): Promise<SavedState>;
}

/** Each of the last three is null if it cannot be read, or does not exist. */
interface Survivor {
  readonly replica: StoppedReplica;
  readonly identity: IdentityFile | null;
  /** Who voted when the group was founded. */
  readonly firstMemberships: Memberships | null;
  readonly state: SavedState | null;
}

/** Resolves with null if the replicas have neither a state nor a command. */
export async function withSurvivors<T>(
  replicas: readonly StoppedReplica[],
  readState: StateReader,
  warn: Warn,
  use: (survivors: Survivors) => Promise<T>,
): Promise<T | null> {
  const copies: Survivor[] = [];
  for (const replica of replicas) copies.push(await readSurvivor(replica, readState, warn));
  checkOneCluster(copies);
  const [best] = copies.toSorted((a, b) => (b.state?.slot ?? 0) - (a.state?.slot ?? 0));
  if (best === undefined) return null;
  const slot = best.state?.slot ?? 0;

  const logs = new Map<Survivor, SurvivingLog>();
  try {
    for (const copy of copies) {
      const { disk, path } = copy.replica;
      const open = (): Promise<SurvivingLog> => SurvivingLog.openUpToDamage(disk, slot, new NodeClock());
      const log = await passingOver(`the log in ${path}`, warn, open);
      if (log?.hasLostVotes) warn(`the log in ${path} is damaged, and only its intact records are used`);
      if (log !== null) logs.set(copy, log);
    }
    const log = mergeLogs([...logs.values()], slot);
    const { commands, changes } = await surveyTail(log, slot);
    if (slot === 0 && commands === 0) return null;
    // A folder without a genesis has never voted. It may have replaced a deleted folder that did hold votes.
    const read = [...logs].flatMap(([{ identity }, { hasLostVotes }]) =>
      identity === null || identity.genesisCrc === 0 || hasLostVotes ? [] : identity.replica,
    );
    const chosenUpTo = Math.max(slot, ...Array.from(logs.values(), (one) => one.chosenUpTo));
    const memberships = membershipsAbove(chosenUpTo, best, copies, changes);
    const isConfirmed = memberships?.every((one) => sawEveryChoice(read, one)) === true;
    // The digests of a replica whose state is not used may be of a wrong one.
    const digests = best.state === null ? [] : await readDigests(best.replica.disk);
    const replay: Survivors["replay"] = (machine) => replayAndCommit(machine, log, { digests });
    return await use({ dataDir: best.replica.path, slot, commands, isConfirmed, replay });
  } finally {
    for (const log of logs.values()) await log.close();
  }
}

async function readSurvivor(replica: StoppedReplica, readState: StateReader, warn: Warn): Promise<Survivor> {
  const { disk, path } = replica;
  const identity = await identityOf(replica, warn);
  const firstMemberships = await passingOver(`the genesis in ${path}`, warn, async () => {
    const bytes = await readGenesis(disk, await disk.list(), identity?.genesisCrc ?? 0);
    const genesis = bytes && decodeGenesis(bytes);
    return genesis && membershipsOf(genesis);
  });
  const state = await passingOver(`the state in ${path}`, warn, async () => {
    if ((await readFence(disk)) !== null)
      throw new DataDirectoryError("it differs from that of the other copies");
    return readState(path);
  });
  return { replica, identity, firstMemberships, state };
}

/**
 * Leaves out the replicas that were still looking for their cluster, and refuses a mix of clusters. Two clusters that
 * were started with the same options have the same id, but not the same genesis.
 */
export async function membersAmong(
  replicas: readonly StoppedReplica[],
  warn: Warn,
): Promise<StoppedReplica[]> {
  const members: StoppedReplica[] = [];
  const byId = new Map<string, string>();
  const byGenesis = new Map<number, string>();
  for (const replica of replicas) {
    const identity = await identityOf(replica, warn);
    if (identity?.clusterId === UNASSIGNED.clusterId) continue;
    members.push(replica);
    if (identity === null) continue;
    byId.set(identity.clusterId, replica.path);
    if (identity.genesisCrc !== 0) byGenesis.set(identity.genesisCrc, replica.path);
  }
  for (const clusters of [byId, byGenesis])
    if (clusters.size > 1) throw differentClusters([...clusters.values()]);
  return members;
}

function identityOf({ disk, path }: StoppedReplica, warn: Warn): Promise<IdentityFile | null> {
  return passingOver(`the identity in ${path}`, warn, () => readIdentity(disk));
}

/** Null, with a warning, if the files that `read` needs are damaged or cannot be read. */
async function passingOver<T>(what: string, warn: Warn, read: () => Promise<T>): Promise<T | null> {
  try {
    return await read();
  } catch (error) {
    if (!isOfStoredFiles(error)) throw error;
    warn(`${what} is not used: ${messageOf(error)}`);
    return null;
  }
}

/** This notices a mix of clusters even if the identities of their nodes are damaged. */
function checkOneCluster(copies: readonly Survivor[]): void {
  const folders = new Map(
    copies.flatMap(({ identity, replica }) =>
      identity === null ? [] : [[identity.clusterId, replica.path]],
    ),
  );
  if (folders.size > 1) throw differentClusters([...folders.values()]);
}

function differentClusters(paths: readonly string[]): DataDirectoryError {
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
  { state }: Survivor,
  copies: readonly Survivor[],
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
  for (let next = slot + 1; next <= log.acceptedUpTo;) {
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
