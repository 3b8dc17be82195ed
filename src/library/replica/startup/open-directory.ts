// Opens a data directory: identity, log, machine, and the genesis if there is one. Everything on disk is checked here,
// before the replica sends its first message (G2, D2).

import type { WaitForDescriptors } from "../../../base/no-descriptors.js";
import { isNoSpace } from "../../../base/no-space.js";
import { PROTOCOL_VERSION } from "../../../base/protocol-versions.js";
import { type ClusterConfig, decodeGenesis, membershipsOf } from "../../../paxos/cluster/genesis.js";
import { versionInForce } from "../../../paxos/cluster/roster.js";
import { Sessions } from "../../../paxos/cluster/sessions.js";
import type { RecoveredState } from "../../../paxos/state.js";
import type { Slot } from "../../../paxos/terms/ballot.js";
import type { Synced } from "../../../paxos/terms/outbox.js";
import type { StateMachine } from "../../machine/machine.js";
import { DataDirectoryError, noSpaceToCreate } from "../../wal/data-directory-error.js";
import type { Disk } from "../../wal/disk.js";
import type { DiskSpace } from "../../wal/disk-space.js";
import {
  DataDirectory,
  type GivenSettings,
  identityMissing,
  type RestoredFrom,
  type StoredIdentity,
} from "../../wal/identity.js";
import { compactedUpToOf, type RecoveredLog } from "../../wal/open-log.js";
import { Wal } from "../../wal/wal.js";
import type { WalOptions } from "../../wal/wal-options.js";
import { Closed } from "../calls/errors.js";
import { type Fence, readFence } from "../health/fence-file.js";
import { MemberRemoved } from "../members/member-error.js";
import { Bootstrap } from "../peers/bootstrap.js";
import { KnownRuns } from "../peers/known-runs.js";
import type { Clock, Identity } from "../ports.js";
import type { ReplicaConfig } from "../replica-config.js";
import type { ReplicaSizes } from "../sizes.js";
import { SnapshotFiles } from "../snapshots/files.js";
import { type HeldMachine, hold } from "../snapshots/held-machine.js";
import { Committer } from "../state/committer.js";
import { DigestFile, readDigests } from "../state/digest-file.js";
import { type Execution, Executor, type Replies } from "../state/executor.js";
import { decodeMeta, membershipsWith, type StateMeta } from "../state/meta.js";
import type { ClosingStep } from "./closing.js";
import { ownerOf, withBackup } from "./decide.js";
import { checkReplay, type ReplayCheck, recoveredState, replay } from "./replay.js";

/**
 * The log marks the end of a batch this many heartbeat intervals later. By then the next heartbeat has brought a new
 * watermark, which is written with the mark. This saves one of three syncs for a single write.
 */
const MARK_AFTER_HEARTBEATS = 1.5;
/** How often a replay that waits for a commit looks whether it can go on. */
const SAVING_POLL_MS = 10;

type HeldState = { readonly slot: Slot; readonly meta: Uint8Array };

export interface Storage<C, R, Q, A> {
  readonly disk: Disk;
  readonly machine: StateMachine<C, R, Q, A>;
  /** Problems found while opening them, for the operator. */
  readonly faults?: readonly string[];
  /** Called when the replica no longer uses them. */
  release(): Promise<void>;
}

/** Locks the data directory, calls `prepare`, and only then opens the machine, which may change files. */
export type OpenStorage<C, R, Q, A> = (
  prepare: Prepare,
  wait: WaitForDescriptors,
) => Promise<Storage<C, R, Q, A>>;

/** Rejects unless the directory is this replica's. A witness gets a `WitnessMachine` in place of its machine (W1). */
export type Prepare = (
  disk: Disk,
  findNested?: () => Promise<string | null>,
) => Promise<{ isWitness: boolean }>;

export interface DiskListener {
  onSynced(proof: Synced): void;
  /** The record of a chosen slot is damaged. */
  onLogDamaged(slot: Slot): void;
  /** The state has been saved, so commands may be executed again. */
  onCommitted(): void;
  /** The state has been copied and will be saved, so commands may be executed again. */
  onCopied(): void;
}

export interface OpeningOptions<R> extends ReplicaConfig {
  readonly clock: Clock;
  /** Returns two hex digits for each byte. */
  readonly randomHex: (bytes: number) => string;
  /** Size of a log file. Default: 16 MiB. */
  readonly segmentBytes?: number | undefined;
  readonly snapshotBytes?: number | undefined;
  readonly learnedBytes?: number | undefined;
  readonly sizes?: ReplicaSizes | undefined;
  readonly heartbeatMs: number;
  readonly knownVersion?: number | undefined;
  readonly checksReplay?: boolean | undefined;
  readonly timeSync?: WalOptions["timeSync"];
  readonly replies: Replies<R>;
  readonly space: DiskSpace;
  /** What must be closed is added here, even if the rest of the start fails. */
  readonly toClose: ClosingStep[];
  /** Called before the first command is executed. */
  onExecution?(execution: Execution<R>): void;
  /** Reports a problem to the operator. */
  onFault(text: string): void;
  onFailed(error: Error): void;
}

/** An open data directory. The machine has executed everything that the log shows as chosen. */
export interface Opened<C, R, Q, A> extends Pick<Storage<C, R, Q, A>, "disk" | "machine"> {
  readonly held: HeldMachine<C, R, Q, A>;
  /** Not null if the state already differed from the majority's when this replica last ran. */
  readonly fence: Fence | null;
  readonly replayCheck: ReplayCheck;
  readonly digestFile: DigestFile;
  readonly identity: Identity;
  readonly runs: KnownRuns;
  /** Undefined if the directory was created empty. */
  readonly restored: RestoredFrom | undefined;
  /** The time of the backup, if the log was replayed from its state; otherwise 0. */
  readonly backupTime: number;
  /** The slot of the state from which the log was replayed. */
  readonly heldAtStart: Slot;
  readonly wal: Wal;
  readonly executor: Executor<C, R, Q, A>;
  readonly committer: Committer;
  readonly recovered: RecoveredState;
  /** The log has chosen values up to this slot that `recovered` lacks; 0 if it has none. */
  readonly unreadUpTo: Slot;
  readonly bootstrap: Bootstrap;
  /** Everything up to this slot is chosen. If the machine could not reach it, its state or the log is damaged. */
  readonly rebuildUpTo: Slot;
  /** What was found damaged, for the operator. */
  readonly faults: readonly string[];
  readonly space: DiskSpace;
  /** Replaces the listener. */
  listen(listener: Partial<DiskListener>): void;
  saveGenesis(bytes: Uint8Array): Promise<void>;
  /** The data directory is refused by releases that do not know this protocol version. 0: by none. */
  readonly version: () => number;
  /** Raises that version. Resolves when this is durable. */
  raiseVersion(to: number): Promise<void>;
  /** The same in the background. */
  noteVersion(to: number): void;
  /** Saves the list of members for the next start. The write runs in the background. */
  saveMembers(members: ClusterConfig["members"], given?: GivenSettings): void;
  /** Rewrites damaged files of the directory itself, and returns their names. */
  repairFiles(): Promise<string[]>;
}

export interface FoundOnDisk extends StoredIdentity {
  /** If it was read already, which takes much of a start. */
  readonly log?: RecoveredLog;
}

/** Rejects with a sentence that says what is wrong. */
export async function open<C, R, Q, A>(
  { disk, machine, faults = [] }: Storage<C, R, Q, A>,
  options: OpeningOptions<R>,
  { log: recoveredLog, ...stored }: FoundOnDisk,
): Promise<Opened<C, R, Q, A>> {
  const { id, clock, segmentBytes, space, knownVersion = PROTOCOL_VERSION } = options;
  let listener: Partial<DiskListener> = {};
  const heldUpTo = machine.durable?.held().slot ?? 0;
  // Nobody knows how the replica of such a state has voted.
  if (heldUpTo > 0 && stored.identity === null) throw identityMissing([`the state after slot ${heldUpTo}`]);
  const cluster = withBackup(options.cluster, stored);
  const members = stored.identity?.cluster?.members ?? cluster.members;
  const isAlone = members.length === 1 && members[0]!.id === id;
  // If possible, a hopeless start is refused before it is counted on disk.
  if (isAlone && machine.durable !== undefined) await assertReachesBack(disk, machine.durable.held(), faults);
  const directory = await openDirectory(disk, stored, options);
  const { clusterId, diskId, incarnation, restored, runs: ownRuns = [] } = directory.identity;
  const raiseVersion = (to: number) => space.allocate("the identity", () => directory.raise(to));
  const saveIdentity = (write: () => Promise<void>): void =>
    void space.allocate("the identity", write).catch((error: Error) => {
      // Only a stop ends the wait for space. The next start finds the same roster, and writes this again.
      if (!isNoSpace(error)) options.onFailed(error);
    });
  const heldMachine = await hold(machine, await SnapshotFiles.open(disk), {
    ...options,
    disk,
    onCopied: () => listener.onCopied?.(),
    // Version 0.1.0 cannot read the snapshots of this release.
    beforeWriting: () => raiseVersion(versionInForce(null)),
    version: () => directory.version,
  });
  const held = heldMachine.durable.held();
  if (isAlone && machine.durable === undefined) await assertReachesBack(disk, held, faults);
  const backupTime = held.slot === restored?.slot ? (machine.control?.time?.now() ?? 0) : 0;
  const { wal, recovered } = await Wal.open(
    disk,
    {
      ...(segmentBytes === undefined ? {} : { segmentBytes }),
      appliedUpTo: held.slot,
      learnedBytes: options.learnedBytes,
      markAfterMs: MARK_AFTER_HEARTBEATS * options.heartbeatMs,
      clock,
      space,
      timeSync: options.timeSync,
      onSynced: (proof) => listener.onSynced?.(proof),
      onDamaged: (slot) => listener.onLogDamaged?.(slot),
      onFailed: (error) => options.onFailed(error),
    },
    recoveredLog,
  );
  options.toClose.push(
    () => wal.close(),
    () => directory.idle(),
  );
  const { executor, committer } = machineSide(heldMachine, wal, held, directory, {
    ...options,
    onCommitted: () => listener.onCommitted?.(),
  });
  // The replay begins commits, and the machine must not be closed during one, however the start ends.
  options.toClose.push(() => committer.finish(false));
  const pause = (): Promise<void> => new Promise((resolve) => clock.soon(resolve));
  const digests = options.checksReplay === true ? await readDigests(disk) : [];
  const replayCheck = await checkReplay(executor, digests, recovered.chosenUpTo, pause);
  const fence = await readFence(disk);
  if (fence !== null || replayCheck.unmatched !== null) await committer.suspend();
  executor.saving = committer;
  await replay(executor, recovered.chosenUpTo, () => {
    // The replica may be stopping because a commit has failed, so the wait for one might never end.
    if (committer.isBehind && space.hasEndedWaiting)
      throw new Closed("the replica was closed while it replayed its log");
    committer.poke(clock.now());
    if (committer.isBehind) return new Promise((resolve) => clock.at(clock.now() + SAVING_POLL_MS, resolve));
    return pause();
  });
  const digestFile = new DigestFile(disk, digests, (error) => options.onFailed(error));
  if (options.checksReplay === true)
    executor.onDigest = (digest) => digestFile.note(digest, wal.syncedChosenUpTo);
  options.toClose.push(() => digestFile.close());
  const { run } = ownRuns.at(-1)!;
  const runs = await KnownRuns.open(disk, ownRuns, (error) => options.onFailed(error));
  options.toClose.push(() => runs.idle());
  void space.fillReserve();
  const snapshotFaults = heldMachine.snapshots.damaged.map(
    (name) => `a damaged snapshot has been set aside as ${name}`,
  );
  // Slots that come from a backup do not show that this cluster was formed.
  const isPast = recovered.chosenUpTo > (restored?.slot ?? 0);
  const hasVoted = recovered.promised > 0 || isPast || recovered.accepted.length > 0;
  return {
    identity: { clusterId, replica: id, diskId, incarnation, run, earlierRuns: runs.earlier, knownVersion },
    runs,
    restored,
    backupTime,
    heldAtStart: held.slot,
    disk,
    machine,
    held: heldMachine,
    fence,
    replayCheck,
    digestFile,
    wal,
    executor,
    committer,
    recovered: recoveredState(recovered, executor.appliedUpTo, restored?.above),
    unreadUpTo: recovered.unreadUpTo ?? 0,
    rebuildUpTo: wal.syncedChosenUpTo,
    faults: [...faults, ...snapshotFaults],
    bootstrap: new Bootstrap(id, diskId, cluster, directory.genesis, hasVoted || options.isFormed === true),
    space,
    listen: (told) => {
      listener = told;
    },
    version: () => directory.version,
    raiseVersion,
    noteVersion: (to) => saveIdentity(() => directory.raise(to)),
    saveMembers: (members, given) => saveIdentity(() => directory.saveMembers(members, given)),
    saveGenesis: (bytes) => space.allocate("the genesis", () => directory.saveGenesis(bytes)),
    repairFiles: () => directory.repair(),
  };
}

/** For a cluster of one: slots that are neither in the state nor in the log are lost. `faults` say where it went. */
async function assertReachesBack(
  disk: Disk,
  { slot: heldUpTo, meta }: HeldState,
  faults: readonly string[],
): Promise<void> {
  // Others may have joined since.
  if (heldUpTo > 0 && decodeMeta(meta)?.periods !== undefined) return;
  const compactedUpTo = await compactedUpToOf(disk);
  if (compactedUpTo <= heldUpTo) return;
  throw new DataDirectoryError(
    `slots ${heldUpTo + 1}-${compactedUpTo} are missing from both the state and the log, and there are no peers to ` +
      "copy them from: restore the whole data directory from a backup" +
      faults.map((fault) => `\n${fault}`).join(""),
  );
}

/** Waits for disk space, except at a first start. */
function openDirectory<R>(
  disk: Disk,
  stored: StoredIdentity,
  options: OpeningOptions<R>,
): Promise<DataDirectory> {
  const { space, genesis, randomHex } = options;
  const owner = {
    ...ownerOf(options, stored),
    randomHex,
    drawRun: (): number => Number.parseInt(randomHex(6), 16),
  };
  const opened = async () => {
    const directory = await DataDirectory.open(disk, owner, stored);
    if (genesis !== undefined && directory.genesis === null) await directory.saveGenesis(genesis);
    return directory;
  };
  if (stored.identity !== null) return space.allocate("the identity", opened);
  return opened().catch((error) => {
    throw isNoSpace(error) ? noSpaceToCreate(error) : error;
  });
}

function machineSide<C, R, Q, A>(
  { machine, durable, pace, isCopying, witness }: HeldMachine<C, R, Q, A>,
  wal: Wal,
  held: HeldState,
  { identity, genesis }: DataDirectory,
  options: OpeningOptions<R> & Pick<DiskListener, "onCommitted">,
): { executor: Executor<C, R, Q, A>; committer: Committer } {
  const { id, cluster, clock, replies } = options;
  const meta: StateMeta | null =
    held.slot === 0 ? { sessions: new Sessions(), noted: null } : decodeMeta(held.meta);
  if (meta === null) throw new Error("the session table in the state machine cannot be read");
  const initial = genesis === null ? null : membershipsOf(decodeGenesis(genesis)!);
  const executor = new Executor<C, R, Q, A>({
    machine,
    sessions: meta.sessions,
    self: id,
    incarnation: identity.incarnation,
    memberships: initial === null ? null : membershipsWith(meta.periods, initial),
    roster: meta.roster ?? null,
    history: meta.history,
    knownVersion: options.knownVersion ?? PROTOCOL_VERSION,
    removed: () => new MemberRemoved(id),
    appliedUpTo: held.slot,
    noted: meta.noted,
    // A witness has no state to compare.
    digestInterval: witness === undefined ? cluster.digestInterval : 0,
    isCopying,
    sizes: options.sizes,
    replies,
    readChosen: (fromSlot, maxBytes) => wal.readChosen(fromSlot, maxBytes),
    compactedUpTo: () => wal.compactedUpTo,
    now: () => clock.now(),
  });
  options.onExecution?.(executor);
  const committer = new Committer(durable, held.slot, {
    log: wal,
    executor,
    pace,
    space: options.space,
    meta: () => executor.meta(),
    onCommitted: () => options.onCommitted(),
    onFault: (text) => options.onFault(text),
    onFailed: (error) => options.onFailed(error),
  });
  return { executor, committer };
}
