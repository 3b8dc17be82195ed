// The start of a replica, from the lock on its data directory until it knows who it is: read the directory, ask the
// peers if necessary, decide. Rule: a directory that has taken part is not changed here.

import { type PlatformSignal, untilCanceled } from "../../../base/cancel.js";
import { defaultConfig } from "../../../paxos/cluster/genesis.js";
import { say, type Words } from "../../faults/sentence.js";
import type { Disk } from "../../wal/disk.js";
import { checkGenesis, DataDirectory, handOver, readStored, UNASSIGNED } from "../../wal/identity.js";
import { createLog, mayHaveTakenPart } from "../../wal/open-log.js";
import { Closed } from "../calls/errors.js";
import { Ousted, readOusting } from "../health/ousted-file.js";
import type { Clock } from "../ports.js";
import type { ReplicaConfig } from "../replica-config.js";
import { keepAsking, type StartMode } from "./asking.js";
import { type Applicant, type Directory, decide, type StartSettings } from "./decide.js";
import { assertRestored } from "./restoring.js";

export interface IdentifyOptions extends ReplicaConfig {
  readonly mode?: StartMode | undefined;
  readonly shards?: number | undefined;
  readonly disk: Disk;
  /** For `Directory.nested`. Missing if the disk is not in a file system. */
  readonly findNested?: (() => Promise<string | null>) | undefined;
  readonly clock: Clock;
  readonly randomHex: (bytes: number) => string;
  readonly knownVersion?: number | undefined;
  readonly signal: PlatformSignal;
  onWaiting(reason: Words): void;
}

export interface Identified {
  readonly config: ReplicaConfig;
  readonly directory: Directory;
}

/** Rejects with the refusal of `decide`, or with `Closed` if the signal comes while it asks. */
export async function identify(options: IdentifyOptions): Promise<Identified> {
  const directory = await readDirectory(options);
  const settings = (await options.mode?.settings(directory)) ?? { ...options, kind: "numbered" };
  const { config } = decide(settings, directory, null);
  const identified = config === null ? await askPeers(settings, directory, options) : { config, directory };
  // The log comes before the machine's files, which would otherwise look like the remains of a member. As long as there
  // is no identity, the next start still counts as the first.
  if (identified.directory.identity === null) await createLog(options.disk);
  return identified;
}

async function readDirectory({ disk, knownVersion, findNested }: IdentifyOptions): Promise<Directory> {
  await assertRestored(disk);
  const ousting = await readOusting(disk);
  if (ousting !== null) throw new Ousted(ousting);
  const { identity, genesis } = await readStored(disk, knownVersion);
  if (genesis !== null) checkGenesis(genesis);
  const hasTakenPart =
    identity !== null && (identity.restored !== undefined || (await mayHaveTakenPart(disk)));
  return { identity, genesis, hasTakenPart, nested: hasTakenPart ? null : ((await findNested?.()) ?? null) };
}

async function askPeers(
  settings: StartSettings,
  found: Directory,
  options: IdentifyOptions,
): Promise<Identified> {
  const { disk, clock, signal, mode } = options;
  const discovers = settings.kind === "discover";
  let directory = discovers ? await withDiskId(settings, found, options) : found;
  const closed = () => new Closed("this replica was closed before it could join its cluster");
  const stopListening = await mode!.listen?.(directory);
  const round = async (waitedMs: number): Promise<ReplicaConfig | null> => {
    // After the signal, the replies would be incomplete.
    const replies = await untilCanceled(mode!.round(directory, waitedMs, signal), signal, closed);
    if ("reason" in replies)
      options.onWaiting(discovers ? replies.reason : say`it cannot join the cluster yet: ${replies.reason}`);
    const { config, newOwner } = decide(settings, directory, replies);
    if (newOwner === undefined) return config;
    directory = { ...directory, ...(await handOver(disk, directory.identity!, newOwner)) };
    // The other founders wait to see a pledge.
    return config ?? round(waitedMs);
  };
  const config = await keepAsking(clock, signal, round).finally(stopListening);
  if (config === null) throw closed();
  return { config, directory };
}

/** The disk gets its id before anybody hears of it, so that a restart does not look like the loss of a disk. */
async function withDiskId(
  own: Applicant,
  directory: Directory,
  { disk, randomHex }: IdentifyOptions,
): Promise<Directory> {
  if (directory.identity !== null) {
    // The last process may have died before what it wrote was durable.
    await disk.syncDirectory();
    return directory;
  }
  const cluster = defaultConfig(own.token, [
    { id: UNASSIGNED.replica, name: own.name!, address: own.address },
  ]);
  const { identity } = await DataDirectory.open(disk, { ...UNASSIGNED, cluster, randomHex }, directory);
  return { ...directory, identity };
}
