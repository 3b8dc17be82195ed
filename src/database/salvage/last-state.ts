// Puts together the last state of a replica whose pages were set aside: those pages, and the commits after their save.
// Nothing in the data directory changes.
import { closeSync, fstatSync, openSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { DataDirectoryError } from "../../library/for-products/errors.js";
import type { StateMachine } from "../../library/for-products/machines.js";
import type { StoppedReplica } from "../../library/for-products/offline.js";
import { BLOCK_BYTES } from "../blocks/blocks.js";
import { decodeEntry, type Entry } from "../blocks/changes/entry.js";
import type { Block } from "../blocks/changes/patches.js";
import { Damaged, type ReadableFile, type StoredFile } from "../blocks/files/disk.js";
import { pagesFolder, readableFile } from "../blocks/files/node-disk.js";
import { type FileKind, generationOf, nameOf } from "../replica/pages/saved/generation.js";
import { type Head, readHead } from "../replica/pages/saved/head.js";
import { Journal } from "../replica/pages/saved/journal.js";
import type { MendedFile } from "./mended-file.js";

type KeptFile = ReadableFile & Pick<StoredFile, "size">;

interface Save {
  readonly head: Head;
  /** Null if the file is missing. */
  open(kind: FileKind): KeptFile | null;
}

/** Fills `copy`. Resolves with the reason why it may lack the last commits, or with null. */
export async function copyLastState(
  replica: StoppedReplica,
  pagesName: string,
  copy: MendedFile,
): Promise<string | null> {
  const folder = pagesFolder(replica.path);
  const names = readdirSync(folder);
  const descriptors: number[] = [];
  const open = (name: string): KeptFile | null => {
    if (!names.includes(name)) return null;
    const descriptor = openSync(join(folder, name), "r");
    descriptors.push(descriptor);
    return { ...readableFile(join(folder, name), descriptor), size: async () => fstatSync(descriptor).size };
  };
  try {
    const pages = open(pagesName)!;
    const save = await lastSave(names, open);
    const summary = save?.head.summary;
    copy.copy(pages, save?.open("sums") ?? null, summary?.size ?? (await pages.size()), summary?.total);
    if (save === null) return `there is no record of when ${pages.path} was saved`;
    const entries: Entry[] = [];
    const gap = await readLog(replica, save.head, entries).catch(reasonOf);
    try {
      applyEntries(entries, save, copy);
      return gap;
    } catch (error) {
      return reasonOf(error);
    }
  } finally {
    for (const descriptor of descriptors) closeSync(descriptor);
  }
}

function reasonOf(error: unknown): string {
  if (error instanceof DataDirectoryError || error instanceof Damaged) return error.message;
  throw error;
}

async function lastSave(
  names: readonly string[],
  open: (name: string) => KeptFile | null,
): Promise<Save | null> {
  const numbers = [...new Set(names.flatMap((name) => generationOf(name) ?? []))].sort((a, b) => b - a);
  // A newer intent may not be in place, but then the log still has all that follows the head.
  for (const number of numbers.filter((each) => !names.includes(nameOf(each, "pages"))))
    for (const kind of ["head", "intent"] as const) {
      const file = open(nameOf(number, kind));
      const head = file === null ? "blank" : await readHead(file);
      if (typeof head === "object") return { head, open: (wanted) => open(nameOf(number, wanted)) };
    }
  return null;
}

/** Through the replica's executor, which leaves out the commands that were chosen twice. */
async function readLog(replica: StoppedReplica, held: Head, entries: Entry[]): Promise<string | null> {
  const unused = (): never => {
    throw new Error("this machine only lists a log");
  };
  const lister: StateMachine<Entry, number, never, never> = {
    decode: (bytes) => decodeEntry(new Uint8Array(bytes)),
    apply: (entry) => entries.push(entry),
    encode: unused,
    query: unused,
    snapshot: unused,
    restore: unused,
  };
  const { slot, isComplete } = await replica.replay(lister, { held, stopsAtDamage: true });
  return isComplete ? null : `the log is damaged after slot ${slot}`;
}

/** By rules 1 and 6, as `PageState` does on sound blocks. */
function applyEntries(entries: readonly Entry[], save: Save, copy: MendedFile): void {
  const { summary } = save.head;
  let { id } = summary;
  let staged = summary.staged && {
    id: summary.staged.id,
    saved: summary.staged.pieces,
    logged: [] as Uint8Array[],
  };
  for (const entry of entries) {
    if (entry.kind === "abort" && staged?.id === entry.id) staged = null;
    if (entry.kind === "abort" || entry.base !== id) continue;
    if (entry.number === 0) staged = { id: entry.id, saved: 0, logged: [] };
    if (staged?.id !== entry.id || staged.saved + staged.logged.length !== entry.number) continue;
    staged.logged.push(entry.patches);
    if (entry.kind === "piece") continue;
    if (staged.saved > 0) {
      for (const _ of savedPieces(save)) {
        // Damage must be found before any part of the transaction is written.
      }
      for (const { number, bytes, sum } of savedPieces(save)) copy.put(number, bytes, sum);
    }
    for (const patches of staged.logged) copy.patch(patches);
    copy.resize(entry.size);
    id = entry.id;
    staged = null;
  }
}

function* savedPieces({ head, open }: Save): Generator<Block> {
  const file = open(`journal-${head.stagedIn}`);
  if (file === null) throw new DataDirectoryError("the journal of a large transaction is missing");
  const journal = Journal.load(head.stagedIn, file, head.summary.staged!);
  const buffer = new Uint8Array(BLOCK_BYTES);
  for (const number of journal.numbers)
    yield { number, sum: journal.sumOf(number), bytes: journal.read(number, buffer) };
}
