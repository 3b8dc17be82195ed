// Inspects a whole data directory from outside. It is locked meanwhile, so that no process uses it, and nothing is
// changed.

import { readdir } from "node:fs/promises";
import { join } from "node:path";
import {
  DataDirectoryError,
  inWording,
  REPLACE_MEMBER,
  REPLICA,
  say,
} from "../../library/for-products/errors.js";
import {
  assertHasReplica,
  assertWhole,
  checkGenesis,
  checkNew,
  compactedUpToOf,
  type Disk,
  FENCE_NAME,
  GENESIS_NAME,
  IDENTITY_NAME,
  type IdentityFile,
  isHalfRestored,
  isMemberFile,
  LOCK_NAME,
  lockForReading,
  NodeDisk,
  OUSTED_NAME,
  Ousted,
  PROMISE_NAMES,
  readFence,
  readGenesis,
  readIdentity,
  readOusting,
  UNFINISHED,
  untilCopied,
  WitnessState,
  WORKSHOP,
} from "../../library/for-products/storage.js";
import { decodeGenesis } from "../../paxos/cluster/genesis.js";
import type { Slot } from "../../paxos/terms/ballot.js";
import { inspectLog } from "./inspect-log.js";
import { inspectSnapshots } from "./inspect-snapshots.js";
import { hasStore, inspectStore } from "./inspect-store.js";
import { Inspection, type LogFacts } from "./inspection.js";
import { NotingDisk } from "./noting-disk.js";

export type { Finding, Inspection } from "./inspection.js";

/** Inspects a state that the server does not know, and sets `found.state`. Returns whether the directory has one. */
export type StateInspector = (path: string, found: Inspection, isDeep: boolean) => Promise<boolean>;

/**
 * With `isDeep`, also reads every frame of the snapshots and every record of the store. Rejects with
 * `DataDirectoryError` if the directory is in use, cannot be read, or contains no data of a replica.
 */
export async function inspectDirectory(
  path: string,
  isDeep: boolean,
  inspectOther?: StateInspector,
): Promise<Inspection> {
  const lock = await lockForReading(path);
  try {
    return await inspect(path, new NotingDisk(NodeDisk.forReading(path)), isDeep, inspectOther);
  } finally {
    await lock.release();
  }
}

async function inspect(
  path: string,
  disk: NotingDisk,
  isDeep: boolean,
  inspectOther?: StateInspector,
): Promise<Inspection> {
  const files = await disk.list();
  const found = new Inspection();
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
  const isStore = await hasStore(path);
  const isOther = !isStore && (await inspectOther?.(path, found, isDeep)) === true;
  await inspectSnapshots(disk, found, !isStore && !isOther, isDeep);
  if (isStore) await inspectStore(path, found, isDeep);
  else if (found.identity?.isWitness === true) {
    found.state = { kind: "witness", slot: (await WitnessState.open(disk)).held().slot };
  } else if (!isOther) {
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
