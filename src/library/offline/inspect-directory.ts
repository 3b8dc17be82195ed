// Inspects a whole data directory from outside. It is locked meanwhile, so that no process uses it, and nothing is
// changed.

import { readdir } from "node:fs/promises";
import { join, relative } from "node:path";
import { isIoError } from "../../base/io-error.js";
import { messageOf } from "../../base/thrown.js";
import { decodeGenesis } from "../../paxos/cluster/genesis.js";
import type { Slot } from "../../paxos/terms/ballot.js";
import { inWording, REPLICA, say } from "../faults/sentence.js";
import {
  assertHasReplica,
  assertWhole,
  isHalfRestored,
  UNFINISHED,
  WORKSHOP,
} from "../node/directory/whole-directory.js";
import { FENCE_NAME, readFence, untilCopied } from "../replica/health/fence-file.js";
import { OUSTED_NAME, Ousted, readOusting } from "../replica/health/ousted-file.js";
import { WitnessState } from "../replica/state/witness-state.js";
import { DataDirectoryError, REPLACE_MEMBER } from "../wal/data-directory-error.js";
import type { Disk } from "../wal/disk.js";
import {
  checkGenesis,
  checkNew,
  GENESIS_NAME,
  type IdentityFile,
  LOCK_NAME,
  readGenesis,
  readIdentity,
} from "../wal/identity.js";
import { isMemberFile } from "../wal/member-files.js";
import { compactedUpToOf, IDENTITY_NAME } from "../wal/open-log.js";
import { PROMISE_NAMES } from "../wal/promise-file.js";
import { inspectLog } from "./inspect-log.js";
import { inspectSnapshots } from "./inspect-snapshots.js";
import { type Finding, Inspection, type LogFacts, type WordingOf } from "./inspection.js";
import { NotingDisk } from "./noting-disk.js";
import type { Product } from "./product.js";
import { isOfScratch, isOfStoredFiles, notCopied } from "./state-copy.js";
import { StoppedReplica } from "./stopped-replica.js";

export interface InspectOptions {
  productOf(dataDir: string): Promise<Product>;
  readonly wordingOf: WordingOf;
  /** Also reads every frame of the snapshots, and all of the state. */
  readonly isDeep: boolean;
}

/** Rejects with `DataDirectoryError` if the directory is in use, cannot be read, or contains no data of a replica. */
export function inspectDirectory(path: string, options: InspectOptions): Promise<Inspection> {
  return inspectWithCopies(path, options).catch((error: unknown) => {
    throw isOfScratch(error) ? notCopied(error) : error;
  });
}

function inspectWithCopies(path: string, options: InspectOptions): Promise<Inspection> {
  return StoppedReplica.with(path, async ({ disk }) => {
    const product = await options.productOf(path);
    const found = await inspect(path, new NotingDisk(disk), product, options);
    for (const copy of await product.copiesIn(path))
      addCopy(found, copy.shard, relative(path, copy.path), await inspectCopy(copy.path, options));
    return found;
  });
}

/** One folder that cannot be inspected must not hide the others. */
async function inspectCopy(path: string, options: InspectOptions): Promise<Inspection> {
  try {
    return await inspectWithCopies(path, options);
  } catch (error) {
    if (!isOfStoredFiles(error)) throw error;
    const found = new Inspection(options.wordingOf);
    found.find("", null, messageOf(error));
    return found;
  }
}

function addCopy(node: Inspection, shard: number, folder: string, found: Inspection): void {
  const inFolder = (finding: Finding): Finding => ({ ...finding, file: join(folder, finding.file) });
  node.findings.push(...found.findings.map(inFolder));
  node.notes.push(...found.notes.map(inFolder));
  // After a kill, every copy has a lock file, like the node.
  node.leftOver.push(...found.leftOver.filter(({ file }) => file !== LOCK_NAME).map(inFolder));
  node.copies.push({ shard, folder, found });
}

async function inspect(
  path: string,
  disk: NotingDisk,
  { inspectState }: Product,
  { wordingOf, isDeep }: InspectOptions,
): Promise<Inspection> {
  const files = await disk.list();
  const found = new Inspection(wordingOf);
  if (await isHalfRestored(path, disk)) {
    found.find(WORKSHOP, null, UNFINISHED);
    return found;
  }
  await assertHasReplica(path);
  if (await isBegun(path, disk, files)) {
    const text = "does not exist yet, because the first start was interrupted; the next start creates it";
    found.note(IDENTITY_NAME, null, text);
    found.log = NOTHING_LOGGED;
    found.state = { kind: "snapshots", slot: 0 };
    return found;
  }
  await inspectWorkshop(path, found);
  found.identity = await told(found, IDENTITY_NAME, () => readIdentity(disk));
  if (!files.includes(IDENTITY_NAME)) {
    found.find(IDENTITY_NAME, null, say`is missing; restore it; if it is lost, ${REPLACE_MEMBER}`);
  }
  await inspectGenesis(disk, files, found.identity, found);
  found.reachesBack = await reachesBack(disk);
  await inspectFence(disk, found);
  const ousting = await readOusting(disk);
  if (ousting !== null) found.find(OUSTED_NAME, null, inWording(new Ousted(ousting), found.wording).message);
  await inspectSnapshots(disk, found, inspectState === null, isDeep);
  if (found.identity?.isWitness === true) {
    found.state = { kind: "witness", slot: (await WitnessState.open(disk)).held().slot };
  } else if (inspectState !== null) {
    await inspectState(path, found, isDeep).catch((error: unknown) => {
      if (!isIoError(error)) throw error;
      const advice = `if you move its folder away, ${found.sourceOfState}; check the disk`;
      found.find("state", null, `the disk cannot read all of it (EIO); ${advice}`);
    });
  } else {
    const slot = found.snapshots.filter(({ isWhole }) => isWhole).at(-1)?.slot ?? 0;
    found.state = { kind: "snapshots", slot };
  }
  await inspectLog(disk, found, heldSlot(found));
  disk.tell(found);
  listForeign(files, found);
  return found;
}

const NOTHING_LOGGED: LogFacts = {
  promised: 0,
  segments: [],
  compactedUpTo: 0,
  chosenUpTo: 0,
  acceptedUpTo: 0,
  votedAt: 0,
  lastSlot: 0,
  closedInOrder: false,
};

/** Whether the directory only contains remains of an interrupted first start. */
async function isBegun(path: string, disk: Disk, files: readonly string[]): Promise<boolean> {
  if (files.includes(IDENTITY_NAME)) return false;
  try {
    await assertWhole(path, disk);
    await checkNew(disk, files);
    return true;
  } catch (error) {
    if (!(error instanceof DataDirectoryError)) throw error;
    return false;
  }
}

/** Returns null if it is unknown, because the store cannot be read. */
function heldSlot({ state }: Inspection): Slot | null {
  return state?.slot ?? null;
}

/** Reports a `DataDirectoryError` as a finding. */
async function told<T>(found: Inspection, file: string, read: () => Promise<T>): Promise<T | null> {
  try {
    return await read();
  } catch (error) {
    if (!(error instanceof DataDirectoryError)) throw error;
    found.find(file, null, inWording(error, found.wording).message);
    return null;
  }
}

async function inspectGenesis(
  disk: Disk,
  files: readonly string[],
  identity: IdentityFile | null,
  found: Inspection,
): Promise<void> {
  const bytes = await told(found, GENESIS_NAME, async () => {
    const genesis = await readGenesis(disk, files, identity?.genesisCrc ?? 0);
    if (genesis !== null) checkGenesis(genesis);
    return genesis;
  });
  if (bytes !== null) found.genesis = decodeGenesis(bytes);
}

/** Errors are ignored here, because `inspectLog` reports them. */
async function reachesBack(disk: Disk): Promise<boolean> {
  try {
    return (await compactedUpToOf(disk)) === 0;
  } catch (error) {
    if (!(error instanceof DataDirectoryError)) throw error;
    return false;
  }
}

async function inspectFence(disk: Disk, found: Inspection): Promise<void> {
  const fence = await readFence(disk);
  if (fence === null) return;
  const when =
    fence.members.length === 0 ? "cannot be read, but its existence means that" : `after slot ${fence.slot}`;
  found.find(
    FENCE_NAME,
    null,
    say`${when} the state of this ${REPLICA} differs from the majority's; ${untilCopied(fence)}`,
  );
}

/** Checks what a restore has left behind in a directory where a member was started, or can be. */
async function inspectWorkshop(path: string, found: Inspection): Promise<void> {
  const left = await readdir(join(path, WORKSHOP)).catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT" || error.code === "ENOTDIR") return null;
    throw error;
  });
  if (left === null) return;
  if (left.every((name) => (PROMISE_NAMES as readonly string[]).includes(name))) {
    const text = "left by a restore that was interrupted at its very end; you may delete it";
    found.leftOver.push({ file: WORKSHOP, offset: null, text });
    return;
  }
  found.find(
    WORKSHOP,
    null,
    "a restore was interrupted, and a member was started here anyway, without the state of the snapshot; " +
      "restore the snapshot into another directory",
  );
}

function listForeign(files: readonly string[], found: Inspection): void {
  for (const name of files) {
    if (isMemberFile(name)) continue;
    const text =
      name === LOCK_NAME
        ? "left by a process that was killed; it has no effect"
        : "not a file of Synod; it is ignored";
    found.leftOver.push({ file: name, offset: null, text });
  }
}
