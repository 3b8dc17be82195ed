// What must hold for the page machines, whoever writes to them.
import assert from "node:assert/strict";
import { latin1OfBytes } from "../../src/base/latin1.js";
import {
  BLOCK_BYTES,
  type BlockSource,
  blockCount,
  readBytes,
  type Snapshot,
  type StateId,
} from "../../src/database/blocks/blocks.js";
import type { Entry } from "../../src/database/blocks/changes/entry.js";
import type { PageMachine } from "../../src/database/replica/pages/machine.js";
import { MARKS } from "../../src/database/replica/pages/state/snapshot-format.js";
import { StateCorrupt } from "../../src/library/machine/machine.js";
import { isBusy } from "../../src/library/replica/calls/errors.js";
import { MemoryDisk } from "../../src/library/wal/memory-disk.js";
import { openPageMachine, type PageLife } from "../../test/support/page-cluster.js";
import { FOLDER, MemoryPageDisk } from "../../test/support/page-disk.js";
import type { DatabaseCluster } from "./world/cluster.js";

export const MACHINE_SITUATIONS = [
  "an entry is skipped",
  "a transaction commits in pieces",
  "pieces are aborted",
  "pieces are discarded by another transaction",
  "a snapshot with pieces is installed",
  "execution pauses for a save",
  "damage is found and mended",
] as const;

type Reach = (situation: (typeof MACHINE_SITUATIONS)[number]) => void;

export function contentOf(source: BlockSource, snapshot: Snapshot): Uint8Array {
  const bytes = new Uint8Array(snapshot.size);
  readBytes(snapshot.size, (block) => source.readBlock(snapshot, block), 0, bytes);
  return bytes;
}

/** Checks rule 7 at each entry. */
export function watchMachine(world: DatabaseCluster, { id, machine, replica }: PageLife, reach: Reach): void {
  const { memory } = world.disk(id);
  const apply = machine.apply.bind(machine);
  const restore = machine.restore.bind(machine);
  const isBehind = (): boolean => machine.durable.uncommittedBytes() > world.sizes.mostUnsavedBytes;
  let lastSlot: number | undefined;
  machine.apply = (entry: Entry, slot?: number) => {
    if (slot !== lastSlot && replica.isReadable && isBehind())
      world.fail(new Error(`boundsMemory: replica ${id} executes slot ${slot} although too much is unsaved`));
    lastSlot = slot;
    const { writes } = memory;
    try {
      return apply(entry);
    } catch (error) {
      if (!(error instanceof StateCorrupt)) world.fail(new Error(`neverRefuses: ${error}`, { cause: error }));
      throw error;
    } finally {
      if (memory.writes !== writes)
        world.fail(new Error("appliesInMemory: an entry has written to the disk"));
      if (isBehind()) reach("execution pauses for a save");
    }
  };
  machine.restore = async (chunks, meta) => {
    await restore(chunks, meta);
    if (machine.durable.state.summary.staged !== null) reach("a snapshot with pieces is installed");
  };
}

/** Calls `onInstalled` for each state that the machine gets without its free pages (rule 10). */
export function watchOmissions({ machine }: PageLife, onInstalled: () => void): void {
  const restore = machine.restore.bind(machine);
  machine.restore = async (chunks, meta) => {
    let head = "";
    async function* watched(): AsyncGenerator<Uint8Array> {
      for await (const chunk of chunks) {
        if (head.length < MARKS.whole.length) head += latin1OfBytes(chunk.subarray(0, MARKS.whole.length));
        yield chunk;
      }
    }
    await restore(watched(), meta);
    if (head.startsWith(MARKS.withOmissions)) onInstalled();
  };
}

/** Checks which entries were applied (rules 1 and 6), and returns the ids of all states in their order. */
export function checkLog({ log, firstId }: DatabaseCluster, reach: Reach): StateId[] {
  const states = [firstId];
  let pieces: StateId[] = [];
  for (const { entry, isApplied } of log) {
    const own = pieces.filter((id) => id === entry.id).length;
    const fits =
      entry.kind === "abort" ? own > 0 : entry.base === states.at(-1) && [0, own].includes(entry.number);
    assert.equal(
      isApplied,
      fits,
      `appliesOnBase: the ${entry.kind} of ${entry.id} has the result ${isApplied}`,
    );
    if (!fits) {
      reach("an entry is skipped");
      continue;
    }
    if (own < pieces.length) reach("pieces are discarded by another transaction");
    if (entry.kind === "abort") reach("pieces are aborted");
    if (entry.kind === "commit" && own > 0) reach("a transaction commits in pieces");
    if (entry.kind === "commit") states.push(entry.id);
    pieces = entry.kind === "piece" ? Array(entry.number + 1).fill(entry.id) : [];
  }
  return states;
}

/** Waits until all replicas are well and have the same state. A scrub must find any damage that no read has found. */
export async function untilMended(world: DatabaseCluster, reach: Reach): Promise<void> {
  const isWell = async ({ replica, machine }: PageLife): Promise<boolean> => {
    try {
      await replica.catchUp();
      replica.withState(() => machine.durable.scrub(() => false));
      const { staged } = machine.durable.state.summary;
      return replica.lackOfSpace === null && staged === null && machine.durable.uncommittedBytes() === 0;
    } catch (error) {
      if (isBusy(error)) return false;
      throw error;
    }
  };
  const deadline = world.time.now() + 60_000;
  // The first scrub may begin in the middle.
  for (let goodLooks = 0; goodLooks < 2;) {
    assert.ok(
      world.time.now() < deadline,
      "recovers: the replicas are not well a minute after the last fault",
    );
    await world.sleep(400);
    const well = (await Promise.all(world.serving.map(isWell))).filter(Boolean);
    goodLooks = well.length === world.holders.length ? goodLooks + 1 : 0;
  }
  // A program that goes on writing can have one replica a slot ahead of another.
  const digests = new Map<number, unknown>();
  for (const { replica, machine } of world.serving) {
    const { appliedUpTo, chosenUpTo } = replica.status();
    // It may have executed a part of the next slot.
    if (appliedUpTo < chosenUpTo) continue;
    const digest = machine.digest();
    assert.equal(digest, digests.get(appliedUpTo) ?? digest, "agreement: digests differ");
    digests.set(appliedUpTo, digest);
  }
  if (world.damageReports.length > 0) reach("damage is found and mended");
}

/** For a replica at rest. Checks that nothing is left over, and returns the content of its file, read from the disk. */
export function fileAtRest(world: DatabaseCluster, { id, disk, machine }: PageLife): Uint8Array {
  const { pins, current } = machine.durable.state;
  assert.ok(pins.isEmpty, `leavesNothing: replica ${id} still has a pin`);
  const names = disk.names.filter((name) => !name.startsWith("damaged"));
  const kinds = names.map((name) => name.split(".").at(-1));
  assert.deepEqual(
    kinds,
    ["head", "intent", "journal-0", "pages", "sums"],
    `leavesNothing: replica ${id} has ${names}`,
  );
  assert.equal(disk.openFiles, names.length, `leavesNothing: replica ${id} keeps removed files open`);
  const bytes = world.disk(id).memory.bytesOf(FOLDER + names[kinds.indexOf("pages")]);
  assert.equal(
    bytes.length,
    blockCount(current.size) * BLOCK_BYTES,
    "leavesNothing: the file has a wrong size",
  );
  return bytes.slice(0, current.size);
}

/** Restores a backup on a new disk, cuts the power, and returns the machine that starts from it. */
export async function restoredFrom(
  world: DatabaseCluster,
  backup: AsyncIterable<Uint8Array>,
): Promise<PageMachine> {
  const memory = new MemoryDisk();
  const first = await openPageMachine(new MemoryPageDisk(memory), world.sizes);
  await first.restore(backup);
  await first.durable.commit(1, new Uint8Array(0));
  memory.crash();
  return openPageMachine(new MemoryPageDisk(memory), world.sizes);
}
